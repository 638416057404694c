// The leader's commands for workflows. The permission to call a child is checked here, where changes are ordered (H19).

import { parseExecutionId } from "../base/token.ts";
import type { JobSpec } from "../definition/spec.ts";
import type { StepWrite } from "../definition/steps.ts";
import { findJob } from "../jobs/apply/applychanges.ts";
import type { Tending } from "../jobs/families/descendants.ts";
import type { Command, DefinitionFields, KeyUse } from "../jobs/command.ts";
import { decodeDefinition, settingsOf } from "../jobs/definition.ts";
import type { State } from "../jobs/state.ts";
import { findEnded } from "../jobs/tables/endedrows.ts";
import type { SignalChange } from "../jobs/views/runchanges.ts";
import { limits } from "../limits.ts";
import type { WaitRequest } from "../definition/workflows.ts";

/** `create` gives the fields and due time of the job that the signal starts. */
export function signalCommand(
  state: State,
  { jobId, executionId, topic, value, id, start, hold }: SignalChange,
  key: KeyUse | undefined,
  create: (spec: JobSpec) => DefinitionFields & { readonly nextDueMs: number },
): Command {
  const job = findJob(state, jobId);
  const ended = job === 0 ? findEnded(state, jobId) : undefined;
  const found = ended ? settingsOf(decodeDefinition(ended.definition)).namespace : job === 0 ? undefined : state.spaceOf(job).name;
  const sequence = executionId === undefined ? undefined : (parseExecutionId(state.idSpace, executionId) ?? 0);
  const fields = found === undefined && start !== undefined ? create(start) : undefined;
  const namespace = found ?? start?.namespace ?? "";
  return { kind: "signal", key, order: { jobId, namespace, sequence, topic, value, id, hold, startAtMs: fields?.nextDueMs }, fields };
}

/** A worker needs the right to enqueue the children that its workflows call. Without it, a call waits. */
export function withCallsJudged({ principals }: State, writes: readonly StepWrite[]): readonly StepWrite[] {
  return writes.map((write) => {
    const { step } = write;
    const { by, spec } = (step?.kind === "call" && step.child) || {};
    if (step?.kind !== "call" || by === undefined || spec === undefined) return write;
    const isAllowed = principals.rightsOf(by.number)?.may("jobs:write", spec.namespace) === true;
    const who = principals.rows.get(by.number)?.name ?? "a revoked token";
    const denied = isAllowed ? undefined : `its worker's token, ${who}, lacks the grant jobs:write@${spec.namespace}`;
    return { ...write, step: { ...step, child: { spec, denied, by: { ...by, index: principals.indexOf(by.number) } } } };
  });
}

/**
 * Reorders the waits for signals that an attempt opens together, so that they take early signals in their order of arrival (H40b). A signal
 * that the leader hasn't applied yet isn't confirmed, so nobody can count on its order.
 */
export function withOldestSignalsFirst(state: State, writes: readonly StepWrite[]): readonly StepWrite[] {
  const places = [...writes.keys()].filter((at) => writes[at]?.step?.kind === "signal");
  if (places.length < 2) return writes;
  const ordered = [...writes];
  for (const [sequence, own] of Map.groupBy(places, (at) => writes[at]?.sequence ?? 0)) {
    const key = own.length < 2 ? undefined : state.steps.find(sequence)?.extras?.mailbox;
    if (key === undefined) continue;
    const { unread } = state.mailboxes.find(key);
    const rankOf = (at: number): number => {
      const { name, topics = [name] } = (writes[at] as StepWrite).step as WaitRequest;
      const rank = unread.findIndex(({ topic }) => topics.includes(topic));
      return rank === -1 ? unread.length : rank;
    };
    const ranked = own.map((at) => ({ at, rank: rankOf(at) })).sort((one, other) => one.rank - other.rank);
    for (const [index, { at }] of ranked.entries()) ordered[own[index] as number] = writes[at] as StepWrite;
  }
  return ordered;
}

/** When children next have to be cancelled, by the cluster's clock. */
export function nextTendingMs({ families, ties }: State): number {
  return families.unattended.size > 0 ? 0 : ties.earliestDeadlineMs;
}

export function tendCommand({ families, ties }: State, nowMs: number): Command {
  const roots: number[] = [];
  for (const root of families.unattended) if (roots.push(root) === limits.childrenPerEntryMax) break;
  return { kind: "tend", text: JSON.stringify({ jobs: ties.overdue(nowMs, limits.childrenPerEntryMax / 2), roots } satisfies Tending) };
}
