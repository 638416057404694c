// What the manual says of fleets that grow and shrink, in the forms that KEDA's metrics-api scaler and the AWS command line document: a
// number at a place of a JSON answer to a GET with a bearer token, and a command that is stood in for here.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { chmodSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { face, TOKEN } from "../api/harness.ts";
import { fakeServer, ranWith } from "../cli/helpers.ts";
import { blocksOf, pageAt } from "./pages.ts";

const page = pageAt("docs/workers.md");

test("KEDA finds a number where the manual says", async () => {
  const [yaml = ""] = blocksOf(page, "yaml");
  const given = (name: string): string => new RegExp(`^ +${name}: "(.*)"$`, "m").exec(yaml)?.[1] ?? assert.fail(name);
  const { pathname, search } = new URL(given("url"));
  assert.equal(given("authMode"), "bearer");
  assert.match(yaml, /^ +- parameter: ca$/m, "the nodes' certificates come from the cluster's own authority");
  const { api, backend } = await face();
  const answer = await api.inject({ url: pathname + search, headers: { authorization: `Bearer ${TOKEN}` } });
  const value = (answer.json() as Record<string, unknown>)[given("valueLocation")];
  assert.deepEqual([answer.statusCode, value], [200, backend.demand.wanted]);
  assert.ok(Number(given("targetValue")) > 0);
});

test("a scaling group is told how many machines are wanted", async (t) => {
  const [script = ""] = blocksOf(page, "bash");
  const [, typed = ""] = /\$\(pawl (.*?)\)/.exec(script) ?? [];
  const server = await fakeServer(t, { "GET /api/v1/workers/demand": { body: { wanted: 65 } } });
  const { stdout, code } = await ranWith(typed.split(" "), { env: server.env });
  assert.deepEqual([stdout, code], ["3\n", 0]);

  const folder = mkdtempSync(join(tmpdir(), "pawl-scaling-"));
  t.after(() => rmSync(folder, { recursive: true }));
  for (const [name, text] of [["pawl", `echo ${stdout.trim()}`], ["aws", 'printf "%s|" "$@"']] as const) {
    writeFileSync(join(folder, name), `#!/bin/sh\n${text}\n`);
    chmodSync(join(folder, name), 0o755);
  }
  const asked = execFileSync("/bin/sh", ["-c", script], { env: { PATH: folder }, encoding: "utf8" });
  assert.equal(asked, "autoscaling|set-desired-capacity|--auto-scaling-group-name|pawl-gpu|--desired-capacity|3|");
});
