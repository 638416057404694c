// Tells a workflow how its children end, in the entry that ends them (H41).

import { executionId } from "../../base/token.ts";
import type { CallOutcome } from "../../definition/workflows.ts";
import { decodeAbout } from "../about.ts";
import { endings } from "../history.ts";
import type { State } from "../state.ts";
import { coldKeys } from "../tables/cold.ts";
import { findDeadLetter, putDeadLetter } from "../dead-letters/table.ts";
import { definitionOf } from "../tables/definitionrows.ts";
import { hasDescendants, type Family } from "./family-table.ts";
import { jobFlags } from "../tables/jobtable.ts";
import type { ParentLink } from "./ties.ts";
import { childId, waitsOf } from "../workflows/rules.ts";
import { omissionIn } from "../warnings.ts";
import { endTimers, endWait, makeDue } from "../workflows/waits.ts";
import { supports } from "../../base/state-versions.ts";
import type { OpenWait, StepLog } from "../workflows/step-logs.ts";
import { endStopIfQuiet, stopDescendants } from "./stops.ts";
import { escapeBytes } from "../../definition/large-values.ts";
import { enlargedBytes } from "../results.ts";
import { limits } from "../../limits.ts";
import { utf8Length } from "../../definition/steps.ts";
import { awaitRest, endHook, wakeRested } from "./holds.ts";

const BEYOND_CHILDREN = `a run gets ${limits.largeValuesMaxBytes} bytes of children's results`;

/** Makes a job the child of this family. */
export function adoptChild(state: State, family: Family, job: number, parent: ParentLink, deadlineMs?: number): void {
  state.ties.change(job, { parent, deadlineMs });
  if (!family.children.includes(job)) state.families.changeMembers(family, ({ children }) => children.push(job));
}

/** Called when the child's run has its history record. A dead letter remembers the parent, for its redrive. */
export function reportChildRun(state: State, job: number, ownRoot = 0): void {
  const { record, idSpace, cold } = state;
  const { sequence, note } = record;
  const status = endings[record.ending] as string;
  const about = status === "completed" ? cold.get(coldKeys.about(sequence)) : undefined;
  const own = status === "completed" ? { result: about && decodeAbout(about).result, result_omitted: omissionIn(note) } : { error: note };
  const jobId = definitionOf(state, job).jobId;
  const letter = state.jobs.has(job, jobFlags.dead) ? findDeadLetter(state, jobId) : undefined;
  if (letter?.sequence === sequence) putDeadLetter(state, jobId, { ...letter, parent: state.ties.of(job).parent }, false);
  const below = status === "cancelled" && supports(state, "families") ? state.families.find(ownRoot) : undefined;
  reportChild(state, job, { status, execution_id: executionId(idSpace, sequence), ...own }, below);
}

/**
 * Ends the parent's wait. If it isn't waiting, the outcome is kept for a retry of the call, or for its onCancel. The outcome waits for the
 * family `below`, or the parent could refund while a grandchild still ships (H44).
 */
export function reportChild(state: State, job: number, { status, ...details }: Omit<CallOutcome, "job_id">, below?: Family): void {
  const { ties, families } = state;
  const { root, name } = ties.of(job).parent as ParentLink;
  ties.change(job, { parent: undefined, deadlineMs: undefined, heldBy: undefined });
  const family = families.find(root) as Family;
  const omission = takesResult(state, family, details.result) ? undefined : { result: undefined, result_omitted: beyondChildren(state) };
  const outcome = JSON.stringify({ status, job_id: childId(state, root, name), ...details, ...omission } satisfies CallOutcome);
  const isWanted = status === "completed" && (family.sequence !== 0 || family.hook !== undefined);
  if (below !== undefined && callWait(state, family, name) !== undefined) families.write({ ...below, report: { name, outcome } });
  else if (!endCall(state, family, name, outcome) && isWanted) families.addLate(family, name, outcome);
  const hasWaitingHook = family.stopping?.hooks.length || family.holding?.hooks.some((hook) => ties.has(hook, "awaitedRoot"));
  if (status === "completed" && hasWaitingHook) families.addLate(family, name, outcome);
  families.changeMembers(family, (own) => {
    own.children = own.children.filter((each) => each !== job);
    own.doomed &&= own.doomed.filter((each) => each !== job);
  });
  wakeRested(state, root);
}

function beyondChildren(state: State): string {
  return `${BEYOND_CHILDREN}${supports(state, "oneSizeLimit") ? "" : " with large_values"}; read this one by its id`;
}

/** Counts a child's result, unless the parent has no room for it (H47). The caller must write the family afterward. */
function takesResult(state: State, family: Family, result: string | undefined): boolean {
  if (result === undefined || !supports(state, "largeValues")) return true;
  if (family.resultBytes === undefined && enlargedBytes(result) === 0) return true;
  family.resultBytes ??= resultBytesIn(state, state.steps.find(family.sequence));
  const bytes = family.resultBytes + utf8Length(result) + escapeBytes(result);
  if (bytes > limits.largeValuesMaxBytes) return false;
  family.resultBytes = bytes;
  return true;
}

export function resultBytesIn({ steps }: State, log: StepLog | undefined): number {
  return (log ? steps.stepsOf(log) : []).reduce((sum, { kind, value }) => sum + (kind === "call" ? utf8Length(value) : 0), 0);
}

function callWait({ steps }: State, { sequence }: Family, name: string): { log: StepLog; wait: OpenWait } | undefined {
  const log = sequence === 0 ? undefined : steps.find(sequence);
  const wait = log && waitsOf(log).find((each) => each.kind === "call" && each.name === name);
  return log && wait && { log, wait };
}

/** Returns false if the parent isn't waiting for this call. */
export function endCall(state: State, family: Family, name: string, outcome: string): boolean {
  const { log, wait } = callWait(state, family, name) ?? {};
  if (log === undefined || wait === undefined) return false;
  endTimers(state, log);
  endWait(state, log, wait, outcome);
  endStopIfQuiet(state, log);
  state.steps.write(family.sequence, log);
  makeDue(state, state.live.find(family.sequence));
  return true;
}

/** Called when a job with a tie leaves the table. */
export function untie(state: State, job: number): void {
  const { ties, jobs } = state;
  const { parent, mailbox, heldRoot } = ties.of(job);
  const last = endings[jobs.lastEnding(job)];
  const status = jobs.has(job, jobFlags.deleted) || last === undefined || last === "completed" ? "cancelled" : last;
  if (parent !== undefined) reportChild(state, job, { status, error: `${status} before it ran` });
  if (mailbox !== undefined) state.mailboxes.drop(mailbox);
  ties.drop(job);
  if (heldRoot !== undefined) endHook(state, heldRoot, job);
}

/** Called when a workflow has ended. If its descendants are cancelled with it, its hook starts only once they have ended. */
export function awaitDescendants(state: State, { root, extras }: StepLog, hook: number | undefined): void {
  const { families, ties } = state;
  if (extras?.stopsOnFailure === true) stopDescendants(state, root, hook);
  const family = families.find(root);
  const isDeadLetter = family !== undefined && family.sequence !== 0 && extras?.stopsOnFailure !== true;
  if (hook !== undefined && isDeadLetter && supports(state, "heldDescendants")) return awaitRest(state, family, hook);
  if (hook === undefined || family?.sequence !== 0 || !hasDescendants(family)) return;
  families.write({ ...family, hook });
  ties.change(hook, { awaitedRoot: root });
}
