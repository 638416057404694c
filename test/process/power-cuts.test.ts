// Three members lose their power at once, on a real kernel and file system, while an application enqueues and works over its streams.

import assert from "node:assert/strict";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { SmallMachine } from "../../bench/smallmachine.ts";
import { executable } from "../../bench/smallnode.ts";
import { until } from "../support/processes.ts";
import { installed, requires } from "../support/requires.ts";

const MEMORY_MIB = 1_536;
/** How many results are confirmed before the cut. The library has opened its streams long before. */
const RESULTS = 150;
const needs = [...["linux.uml", "mkfs.ext4", "ip"].map(installed), { name: "`npm run build:binary`", isMet: existsSync(executable) }];
const APPLICATION = `'${process.execPath}' '${join(import.meta.dirname, "power-cuts-application.mjs")}'`;

async function powerOn(machine: SmallMachine): Promise<void> {
  await machine.boot(MEMORY_MIB);
  await machine.run(`
    ./pawl dev --data-dir cluster --port 7500 --no-shell > "$SHARED/log" 2>&1 &
    until grep -q 'http://127.0.0.1:7500' "$SHARED/log"; do kill -0 $! || { cat "$SHARED/log"; exit 1; }; sleep 0.25; done
    # The settings and the token are not what this tests.
    sync`);
}

test("after a power cut, every confirmed job and result is there, and no job runs twice", async (t) => {
  if (!requires(t, ...needs)) return;
  const machine = new SmallMachine(executable);
  t.after(() => machine.remove());
  const noted = (name: string): string[] =>
    existsSync(join(machine.shared, name)) ? readFileSync(join(machine.shared, name), "utf8").split("\n").slice(0, -1) : [];
  await powerOn(machine);
  await machine.run(`${APPLICATION} load > "$SHARED/application" 2>&1 &`);
  await until("results are confirmed", 600_000, () => noted("completed").length >= RESULTS);
  await machine.cutPower();
  await powerOn(machine);
  const statuses = JSON.parse(await machine.run(`${APPLICATION} check`)) as Record<string, string>;
  t.diagnostic(`${noted("enqueued").length} jobs and ${noted("completed").length} results were confirmed`);
  assert.deepEqual(
    noted("enqueued").filter((key) => statuses[key] === "missing"),
    [],
  );
  for (const key of noted("completed")) assert.equal(statuses[key], "completed", key);
  assert.equal(new Set(noted("started")).size, noted("started").length);
});
