// Checks the manual's KEDA example. The metrics-api scaler sends a GET with a bearer token and reads a number from the JSON response.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { face, TOKEN } from "../api/harness.ts";

test("KEDA finds a number where the manual says", async () => {
  const yaml = readFileSync(new URL("../../docs/install/keda.yaml", import.meta.url), "utf8");
  const setting = (name: string): string => new RegExp(`^ +${name}: "(.*)"$`, "m").exec(yaml)?.[1] ?? assert.fail(name);
  const { pathname, search } = new URL(setting("url"));
  assert.equal(setting("authMode"), "bearer");
  assert.match(yaml, /^ +- parameter: ca$/m, "the nodes' certificates come from the cluster's own authority");
  const { api, backend } = await face();
  const response = await api.inject({ url: pathname + search, headers: { authorization: `Bearer ${TOKEN}` } });
  const value = (response.json() as Record<string, unknown>)[setting("valueLocation")];
  assert.deepEqual([response.statusCode, value], [200, backend.demand.wanted]);
  assert.ok(Number(setting("targetValue")) > 0);
});
