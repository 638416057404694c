// Collects the result that a command wrote to $PAWL_RESULT.

import fs from "node:fs";
import { messageOf } from "../../base/errors.ts";
import type { RunContext, RunOutcome } from "../executor.ts";
import { resultOmitted, RESULT_SOURCE_MAX_BYTES } from "../../handler/values.ts";
import { resultIn } from "../output/job-files.ts";
import { readJobFile } from "./read-job-file.ts";

/** Adds the file's contents to a successful outcome, and deletes the file. */
export function takeResult(file: string, outcome: RunOutcome, context: RunContext, owner?: number): RunOutcome {
  try {
    return outcome.ok ? resultIn(readJobFile(file, owner, RESULT_SOURCE_MAX_BYTES), context) : outcome;
  } catch (error) {
    const exists = !(error instanceof Error && "code" in error && error.code === "ENOENT");
    return exists ? resultOmitted(`$PAWL_RESULT cannot be read: ${messageOf(error)}`, context) : outcome;
  } finally {
    fs.rmSync(file, { force: true, recursive: true });
  }
}
