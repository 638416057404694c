// Checks how the manual's tests compare a command's output with its page.

import assert from "node:assert/strict";
import { test } from "node:test";
import { matchesOutput } from "./console.ts";
import { pages } from "./typed-pages.ts";

test("output comparison ignores times and ids, but nothing else", () => {
  assert.ok(pages.length >= 6);
  assert.ok(matchesOutput("a\r\nb\r\nrun 9g64nd2p-1  took 3 ms\r\n", "...\nrun k3x9a2bq-7f took 1.2 s\n"));
  for (const text of ["", "submitted 3\n", "submitted 2\nwarning\n"]) assert.ok(!matchesOutput(text, "submitted 2\n"), text);
  assert.ok(!matchesOutput("warning\n", ""));
  assert.ok(matchesOutput("token pawl_x7Yq\n", "token pawl_…\n") && !matchesOutput("token pawl_x\nmore\n", "token pawl_…\n"));
});
