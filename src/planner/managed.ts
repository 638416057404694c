// Authorizes `pawl apply` changes and turns them into commands. A step wraps an ordinary change, which is authorized and planned as usual.

import type { Permission, Rights } from "../jobs/access.ts";
import type { AuditTold, Command, KeyUse } from "../jobs/command.ts";
import { EVERYWHERE, ownCommit } from "../jobs/managed/types.ts";
import type { State } from "../jobs/state.ts";
import { findSet } from "../jobs/managed/table.ts";
import type { Change, StepChange } from "../jobs/views.ts";
import { splitScheduleSet } from "../definition/managers.ts";

export type ManageChange = Extract<Change, { kind: "manage_begin" | "manage_step" }>;
type PlannedStep = { readonly settle: Uint8Array | undefined; readonly command: Command };

export function planManaging(
  change: ManageChange,
  key: KeyUse | undefined,
  plan: (inner: Change & StepChange) => PlannedStep,
): PlannedStep {
  if (change.kind === "manage_begin") {
    return { settle: undefined, command: { kind: "manageBegin", key, text: JSON.stringify(change.begin) } };
  }
  const inner = change.change && plan({ ...change.change, by: change.by });
  const command = { kind: "manageStep", key, text: JSON.stringify(change.step) } as const;
  return inner === undefined ? { settle: undefined, command } : { settle: inner.settle, command: { ...command, command: inner.command } };
}

type AccessChecks = { readonly need: (permission: Permission, namespace: string) => void; readonly of: (inner: StepChange) => AuditTold };

const permissions = { job: "jobs:write", queue: "settings:write", calendar: "settings:write", namespace: "access:admin" } as const;

/** Requires write access to every job in the managed set. Otherwise anyone could add jobs to the set or interrupt an apply. */
export function authorizeManage(state: State, change: ManageChange, rights: Rights, { need, of }: AccessChecks): AuditTold {
  const { set } = change.kind === "manage_begin" ? change.begin : change.step;
  const owner = splitScheduleSet(set)?.namespace;
  const held = owner === undefined ? (findSet(state, set)?.counts ?? []).map(([namespace]) => namespace) : [owner];
  const spaces = held.filter((namespace) => namespace !== EVERYWHERE);
  for (const namespace of spaces) need("jobs:write", namespace);
  if (held.includes(EVERYWHERE)) need("jobs:read", EVERYWHERE);
  if (spaces.length === 0 && (held.length > 0 || !rights.mayAnywhere("jobs:write"))) need("jobs:write", EVERYWHERE);
  if (change.kind === "manage_begin") {
    const { commit, isOutdated } = change.begin;
    const action = isOutdated === true ? "apply.outdated" : "apply.begin";
    const target = commit === undefined ? set : `${set} at ${commit.id}`;
    return { book: "work", action, target, ...(spaces.length === 1 && { namespace: spaces[0] }) };
  }
  const { kind, id, namespace, row } = change.step;
  need(permissions[kind], namespace);
  if (change.change?.kind === "create" || change.change?.kind === "replace") {
    return { ...of(change.change), change: originOf(state, set) };
  }
  if (change.change !== undefined) return of(change.change);
  const action = row === "drop" ? "apply.release" : "apply.record";
  return { book: "work", action, target: `${kind} ${id}`, ...(namespace !== EVERYWHERE && { namespace }) };
}

/** Describes which `pawl apply` created a job. The audit log needs this because a new job doesn't record who created it. */
function originOf(state: State, set: string): AuditTold["change"] {
  const row = findSet(state, set);
  const commit = row && ownCommit(row);
  return { apply: [null, set], ...(commit !== undefined && { commit: [null, commit] }) };
}
