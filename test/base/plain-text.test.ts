// A terminal or a log obeys nothing in what a job prints or throws.

import assert from "node:assert/strict";
import { test } from "node:test";
import { writeJobOutput } from "../../src/cli/output.ts";
import { commonSettings } from "../../src/library/settings.ts";

test("a job's colour ends with its output, but a pipe gets exactly what it wrote", () => {
  const writtenTo = (isTTY: boolean): string => {
    let written = "";
    writeJobOutput({ isTTY, write: (text) => void (written += String(text)) }, "\x1b[30;40mdark\n");
    return written;
  };
  assert.deepEqual([writtenTo(true), writtenTo(false)], ["\x1b[30;40mdark\n\x1b[0m", "\x1b[30;40mdark\n"]);
});

test("a library's warning is one line without control characters", () => {
  const warnings: string[] = [];
  commonSettings({ logger: { warn: (message) => void warnings.push(message) } }).warn("failed: a\x1b]0;T\x07\nFORGED");
  assert.deepEqual(warnings, ["pawl: failed: a^[]0;T^G FORGED"]);
});
