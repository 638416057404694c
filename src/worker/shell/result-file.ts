// Owns: the file into which a command writes what it gives back. Where it lies is pipes.ts's business, how it is read read-job-file.ts's.

import fs from "node:fs";
import { messageOf } from "../../base/errors.ts";
import type { RunContext, RunOutcome } from "../executor.ts";
import { resultOmitted } from "../output/result.ts";
import { resultIn } from "../output/job-files.ts";
import { readOwnFile } from "./read-job-file.ts";

/** The outcome with what the file says; the file is gone then. */
export function takeResult(file: string, outcome: RunOutcome, context: RunContext, owner?: number): RunOutcome {
  try {
    return outcome.ok ? resultIn(readOwnFile(file, owner), context) : outcome;
  } catch (error) {
    const isThere = !(error instanceof Error && "code" in error && error.code === "ENOENT");
    return isThere ? resultOmitted(`$PAWL_RESULT cannot be read: ${messageOf(error)}`, context) : outcome;
  } finally {
    fs.rmSync(file, { force: true, recursive: true });
  }
}
