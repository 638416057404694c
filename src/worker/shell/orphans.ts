// Owns: ending what an earlier process of this node left running, by what its journal says (H6h).
// (L1) Only what is surely ours is killed. The session that a record names is, while its first process has the recorded start time or, that
//      gone, a member carries the recorded ids in its environment. A number that was given to strangers meanwhile is left alone.

import path from "node:path";
import type { System } from "../../system.ts";
import type { RunLogFields } from "../executor.ts";
import type { CommandRecord, Journal } from "../journal.ts";
import { killCgroup, removeCgroup } from "./cgroups.ts";
import { Endings, type Endable } from "./kill.ts";
import { Families } from "./process-tree.ts";
import type { ProcessTable } from "./processes.ts";

/** The runs that were killed, and those that could not be. */
export type Leftovers = { readonly killed: readonly RunLogFields[]; readonly living: readonly RunLogFields[] };

/** Kills what the journal names, and forgets what has ended. */
export function killLeftovers(journal: Journal, table: ProcessTable, system: System): Leftovers {
  const records = journal.records();
  if (records.length === 0) return { killed: [], living: [] };
  const sessions = Map.groupBy(table.list(), (pid) => table.read(pid)?.session);
  const runs = records.map((record) => ({ record, run: runOf(record, sessions.get(record.group) ?? [], table) }));
  const families = new Families(table, system, "everywhere");
  for (const { run } of runs) families.add(run);
  families.look(new Set(runs.map(({ run }) => run)));
  const found = runs.filter(({ record, run }) => {
    const wasInGroup = record.cgroup !== undefined && killCgroup(record.cgroup) === "killed";
    return wasInGroup || families.of(run).length > 0;
  });
  const living = new Set(new Endings(families, system).endAtOnce(runs.map(({ run }) => run)));
  for (const { record } of runs.filter(({ run }) => !living.has(run))) {
    journal.remove(record.group);
    // Its own, then the one that the ended process had for all.
    if (record.cgroup !== undefined) removeCgroup(path.dirname(record.cgroup));
  }
  const idsOf = (isLiving: boolean): RunLogFields[] =>
    found.filter(({ run }) => living.has(run) === isLiving).map(({ record: { jobId, executionId } }) => ({ jobId, executionId }));
  return { killed: idsOf(false), living: idsOf(true) };
}

/** What is known of a recorded command now (L1). `members` are the processes of the session that has its number. */
function runOf(record: CommandRecord, members: readonly number[], table: ProcessTable): Endable {
  const { group, executionId, startedAt } = record;
  const tokens = members
    .map((pid) => table.idsOf(pid))
    .flatMap((ids) => {
      return typeof ids === "object" && ids.executionId === executionId ? [ids.token] : [];
    });
  const token = record.token === "" ? (tokens[0] ?? "") : record.token;
  const first = table.read(group);
  const isOurs = first === undefined ? tokens.includes(token) : first.startedAt === startedAt;
  // Its control group is killed too, but may have been left: it says nothing here about the end.
  return { session: isOurs ? group : undefined, startedAt, executionId, token, cgroup: undefined };
}
