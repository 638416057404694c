// Says what holds work back: slots, a rule, a processor or a disk. Several can at once. Those come first that make the others look full.

import { formatCount, joinWithAnd } from "../../base/values.ts";
import { loadLimits } from "../../limits/load.ts";
import { hasRoom } from "../apply/admission.ts";
import type { State } from "../state.ts";
import type { WaitReason, Waits } from "../views.ts";
import { isAvoidedBy } from "../views/unfit-nodes.ts";
import { eligibleNodes } from "../views/waiting.ts";
import type { Bottleneck, MemberLoad } from "./load.ts";
import type { SlotWait } from "./stuck-runs.ts";
import { withFreedSlots } from "../targets/unanswered.ts";

/** "leader": the run could start, but the leader hasn't got to it. "turn": an older run goes first. */
type Cause = WaitReason | "leader" | "turn" | "target";
export type HeldRuns = Readonly<Partial<Record<Cause, number>>>;

export type LoadFacts = {
  readonly leaderId: string;
  readonly voters: readonly { readonly id: string; readonly load?: MemberLoad | undefined; readonly isDiskFull?: boolean | undefined }[];
  readonly held: HeldRuns;
  readonly running: number;
  readonly isClockTrusted?: boolean;
};

type DueRuns = { readonly nowMs: number; readonly waits: Waits; readonly slotWaits: readonly SlotWait[]; readonly isInPeak: boolean };

const RULES: Readonly<Partial<Record<Cause, string>>> = {
  paused: "a pause to end",
  rate: "a rate limit",
  queue: "a queue's concurrency limit",
  key: "a concurrency key or its rate",
  self: "an earlier run of the same job",
  turn: "an older run to start",
  target: "an unreachable target",
  steps: "room for their steps",
  capacity: "room among the unfinished runs",
};

/** Counts the due runs that have waited for a while, by cause. */
export function heldRuns(state: State, due: DueRuns): HeldRuns {
  const held: Partial<Record<Cause, number>> = {};
  const add = (cause: Cause, count: number): void => void (held[cause] = (held[cause] ?? 0) + count);
  const isOld = (dueAtMs: number): boolean => due.nowMs - dueAtMs >= loadLimits.waitMinMs;
  for (const { oldestDueAtMs, reasons = {} } of Object.values(due.waits.queues)) {
    for (const [reason, count] of Object.entries(reasons)) if (reason !== "slot" && isOld(oldestDueAtMs)) add(reason as WaitReason, count);
  }
  const causes = new Map<object, Cause>();
  for (const wait of due.slotWaits.filter(({ dueAtMs = due.nowMs }) => isOld(dueAtMs))) {
    const cause = causes.get(wait.group) ?? causeOf(state, wait, due);
    causes.set(wait.group, cause);
    add(cause, wait.count);
  }
  // Runs that wait for their target, or for a node without other suspects, stand aside from the lines.
  const forTargets = [...state.targetWaits.rows].filter(([slot, { sinceMs }]) => sinceMs !== undefined && !state.occupies(slot)).length;
  const aside = Math.round((due.waits.reasons.slot ?? 0) - due.slotWaits.reduce((sum, { count }) => sum + count, 0));
  if (forTargets > 0) add("target", forTargets);
  if (aside > forTargets) add("slot", aside - forTargets);
  return held;
}

/** The planner says "slot" whenever no rule holds a run at this very instant, and a fast rate is open at most instants. */
function causeOf(state: State, { needs, throttledAtMs = 0 }: SlotWait, { nowMs, waits, isInPeak }: DueRuns): Cause {
  const { silent = [], leaving = [], unfit = [] } = waits;
  const avoided = new Set([...silent, ...leaving, ...unfit.filter((node) => isAvoidedBy(needs, node)).map(({ id }) => id)]);
  const nodes = eligibleNodes(state, needs).flatMap((node) => (avoided.has(node.id) ? [] : [withFreedSlots(state, node)]));
  const slots = nodes.reduce((sum, node) => sum + node.slots, 0);
  const free = nodes.reduce((sum, node) => sum + (hasRoom(node, needs) ? node.slots - node.running : 0), 0);
  if (free === 0) return "slot";
  if (needs.target !== undefined) return "target";
  if (nowMs - throttledAtMs < loadLimits.waitMinMs) return "rate";
  if (free <= (1 - loadLimits.fullShare) * slots || needs.resources !== undefined) return "slot";
  return isInPeak ? "leader" : "turn";
}

export function judgeBottlenecks(facts: LoadFacts): Bottleneck[] {
  if (facts.isClockTrusted === false) return [{ kind: "rule", text: "the leader starts nothing until it can trust its clock" }];
  const known = [...fullDisks(facts), ...slowDisks(facts)];
  const disks = known.length > 0 ? known : slowCommits(facts);
  const machines = [...disks, ...busyThreads(facts, disks.length > 0)];
  // While the leader is behind, runs wait with free slots and no rule.
  const held = machines.length === 0 ? facts.held : { ...facts.held, turn: 0 };
  return [...machines, ...[...slots(held), ...rules(held)].sort((a, b) => (b.waiting ?? 0) - (a.waiting ?? 0))];
}

/** Whether the leader needs to hear of this member's load. */
export function isStrained(load: MemberLoad): boolean {
  return load.apiBusy >= loadLimits.fullShare || isSlow(load);
}

function isSlow({ logBusy, writeMs }: MemberLoad): boolean {
  return logBusy >= loadLimits.fullShare / 2 && writeMs >= loadLimits.slowWriteMs;
}

function leaderLoad({ voters, leaderId }: LoadFacts): MemberLoad | undefined {
  return voters.find(({ id }) => id === leaderId)?.load;
}

function fullDisks({ voters, leaderId }: LoadFacts): Bottleneck[] {
  const full = voters.filter(({ isDiskFull }) => isDiskFull === true);
  const matters = 2 * full.length >= voters.length || full.some(({ id }) => id === leaderId);
  const effect = "so new jobs are refused and runs start in small steps; see `pawl cluster free-space`";
  return matters ? full.map(({ id }) => ({ kind: "disk", nodeId: id, text: `the disk of ${id} is nearly full, ${effect}` })) : [];
}

/** A slow disk that the majority doesn't need leaves commits quick. */
function slowDisks(facts: LoadFacts): Bottleneck[] {
  const { commitMs = 0, startsPerSecond = 0 } = leaderLoad(facts) ?? {};
  // By Little's law, this is how long a run keeps its slot.
  const slotMs = (1_000 * facts.running) / startsPerSecond;
  if ((facts.held.slot ?? 0) > 0 && !(commitMs >= loadLimits.diskShareMin * slotMs)) return [];
  return facts.voters.flatMap(({ id, load }) => {
    if (load === undefined || !isSlow(load) || commitMs < load.writeMs / 2) return [];
    return { kind: "disk", nodeId: id, text: `the disk of ${id} takes ${Math.round(load.writeMs)} ms for a log write; use a faster one` };
  });
}

/** The leader is behind although it has room, and no member has reported a slow disk. */
function slowCommits(facts: LoadFacts): Bottleneck[] {
  const { commitMs = 0, schedulerBusyNow = 1 } = leaderLoad(facts) ?? {};
  if ((facts.held.leader ?? 0) === 0 || commitMs < loadLimits.slowWriteMs || schedulerBusyNow >= loadLimits.fullShare / 2) return [];
  return [{ kind: "disk", text: `commits take ${Math.round(commitMs)} ms; check the other members' disks, and the network between them` }];
}

/** Every member answers requests, but only the leader's scheduler thread plans. */
function busyThreads(facts: LoadFacts, isDiskAtFault: boolean): Bottleneck[] {
  const { leaderId, voters, held } = facts;
  const { schedulerBusy = 0, commitsPerSecond = 0 } = leaderLoad(facts) ?? {};
  const isBehind = (held.leader ?? 0) > 0 && !isDiskAtFault;
  // A backup or a search fills a thread too, but alone it holds nothing back.
  if (commitsPerSecond < loadLimits.busyCommitsPerSecond && !(held.slot || held.leader || held.turn)) return [];
  const processor = (nodeId: string, text: string): Bottleneck => ({ kind: "processor", nodeId, text });
  const symptom = schedulerBusy >= loadLimits.fullShare ? `'s scheduler thread is ${percent(schedulerBusy)} busy` : undefined;
  const leader = symptom ?? (isBehind ? " is starting runs as fast as it can" : undefined);
  const apiAdvice = `move its jobs to workers, or ${voters.length > 1 ? "spread clients over the" : "add"} members`;
  return [
    ...(leader === undefined ? [] : [processor(leaderId, `the leader${leader}; use a faster processor, or several clusters`)]),
    ...voters.flatMap(({ id, load: { apiBusy = 0 } = {} }) =>
      apiBusy < loadLimits.fullShare ? [] : processor(id, `the API thread of ${id} is ${percent(apiBusy)} busy; ${apiAdvice}`),
    ),
  ];
}

function slots({ slot = 0, placement = 0 }: HeldRuns): Bottleneck[] {
  const parts = [
    [Math.round(slot), "a free slot; add workers"],
    [Math.round(placement), "a suitable node; `pawl job why JOB` says which node to add, start or resume"],
  ] as const;
  return parts.flatMap(([waiting, what]) => (waiting === 0 ? [] : { kind: "slots", waiting, text: `${waitFor(waiting)} ${what}` }));
}

function rules(held: HeldRuns): Bottleneck[] {
  const found = Object.entries(RULES).map(([cause, what]) => ({ what, count: Math.round(held[cause as Cause] ?? 0) }));
  const causes = found.filter(({ count }) => count > 0).sort((a, b) => b.count - a.count);
  const waiting = causes.reduce((sum, { count }) => sum + count, 0);
  const list = joinWithAnd(causes.map(({ what, count }) => (causes.length > 1 ? `${what} (${formatCount(count)})` : what)));
  return waiting === 0 ? [] : [{ kind: "rule", waiting, text: `${waitFor(waiting)} ${list}; more machines won't help` }];
}

function waitFor(count: number): string {
  return count === 1 ? "1 due run waits for" : `${formatCount(count)} due runs wait for`;
}

function percent(share: number): string {
  return `${Math.round(100 * share)}%`;
}
