// Every benchmark runs at its smallest size against the real program, so that none of them falls out of repair, and gives figures
// that can be read. How large the figures are is not judged here.

import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { nameOf } from "../../bench/figure.ts";
import { hasPython } from "../../bench/python.ts";
import { runs } from "./smoke-runs.ts";

const chosen = process.env["PAWL_BENCHMARKS"]?.split(",");

describe("each benchmark runs in small", () => {
  for (const { name, nodes, run } of runs.filter(({ name }) => chosen?.includes(name) ?? true)) {
    test(name, { skip: name === "python" && !hasPython() && "not tried: needs Python 3.9 or later" }, async () => {
      const figures = await run("smoke", nodes === undefined ? {} : { nodes });
      assert.ok(figures.length > 0, "it gives figures");
      for (const { figure, value, unit } of figures) {
        assert.ok(figure !== "" && unit !== "", "a figure has a name and a unit");
        assert.ok(Number.isFinite(value) && value >= 0, `${figure} is ${value}`);
      }
      const names = figures.map(nameOf);
      assert.deepEqual(names, [...new Set(names)], "no two figures share a name");
    });
  }
});
