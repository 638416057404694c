// Builds a shell executor in its own folder, as a node does. Used by the worker tests and their child processes.

import path from "node:path";
import type { System } from "../../src/system.ts";
import type { Executor, RunContext } from "../../src/worker/executor.ts";
import { Journal } from "../../src/worker/journal.ts";
import { shellExecutor } from "../../src/worker/shell.ts";
import type { Cgroups } from "../../src/worker/shell/cgroups.ts";
import { Pipes } from "../../src/worker/shell/pipes.ts";
import { processTable } from "../../src/worker/shell/processes.ts";
import { contextOf } from "./fixtures.ts";

/** An id unique to this test process. Commands are tracked by execution id, so separate test runs must use different ids. */
export const ownId = `space-${process.pid}`;

export function commandContext(payload: unknown, overrides: Partial<RunContext> = {}): ReturnType<typeof contextOf> {
  return contextOf(payload, { executionId: ownId, ...overrides });
}

export function journalIn(folder: string): Journal {
  return new Journal(path.join(folder, "shell"));
}

export function shellIn(folder: string, system: System, cgroups?: Cgroups, journal = journalIn(folder)): Executor {
  return shellExecutor({ system, journal, cgroups, table: processTable(), pipes: new Pipes(path.join(folder, "pipes")) });
}
