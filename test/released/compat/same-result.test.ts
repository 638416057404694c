// Tests which changes of a command's output the guard of the manual accepts.

import assert from "node:assert/strict";
import { test } from "node:test";
import { isSameResult } from "./same-result.ts";

const LOGS = "run 8n558kry-4, started 2026-12-26 04:28:40 CET, completed\nHello\nBye\n";

/** A command, what the page shows, an output with the same result, and outputs with another. */
const cases: readonly (readonly [string, string, string, ...string[]])[] = [
  ["pawl job add --id a -- true", "submitted a\n", "warning: it has no alert\nadded a\n"],
  ["ssh web1 sudo pawl job history a", "ID  STATUS\n1   failed\n", "STATUS  TOOK\nfailed  3 s\n", "ID  STATUS\n1   completed\n"],
  ["pawl job logs a", LOGS, "completed just now:\r\nHello\r\nBye\r\n", "completed\nBye\nHello\n", "failed\nHello\nBye\n"],
  ["pawl job get a --json | jq .result", "3\n", "3\n", "null\n"],
  ["curl -s $URL", '{"status":"submitted"}\n', '{"revision":1,"status":"submitted"}', '{"status":"exists"}', '{"state":"submitted"}'],
  ["python3 enqueue.py", "True\n...\n30\n", "warning: slow\nTrue\n30\n", "True\n31\n", ""],
];

test("wording, tables, warnings and new fields may change, but outcomes, output and fields may not", () => {
  for (const [command, printed, same, ...others] of cases) {
    assert.ok(isSameResult(command, same, printed), command);
    for (const other of others) assert.ok(!isSameResult(command, other, printed), `${command}: ${other}`);
  }
});
