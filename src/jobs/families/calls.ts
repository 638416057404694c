// Applies a workflow's `call`, which creates a child and its wait in one entry (H41).

import { supports } from "../../base/state-versions.ts";
import type { JobSpec } from "../../definition/spec.ts";
import { classText } from "../../definition/stored.ts";
import type { ChildOrder } from "../../definition/workflows.ts";
import { limits } from "../../limits.ts";
import { specOf, type Definition } from "../definition.ts";
import { classFits } from "../policies.ts";
import type { Reply } from "../reply.ts";
import { rowsForDeeper } from "../capacity.ts";
import { hasFirstChildRoom, hasRunRoomIn, noRunRoom } from "../run-room.ts";
import type { State } from "../state.ts";
import { findDefinition } from "../tables/definitionrows.ts";
import { forgetEnded } from "../tables/endedrows.ts";
import type { Family } from "./family-table.ts";
import type { OpenWait, StepLog } from "../workflows/step-logs.ts";
import type { ParentLink } from "./ties.ts";
import { childId, waitsOf } from "../workflows/rules.ts";
import { findJob } from "../apply/applychanges.ts";
import { redrive } from "../dead-letters/apply.ts";
import { addAbout } from "../chains/dependencies.ts";
import { adoptChild, resultBytesIn } from "./children.ts";
import { addExecution, origin } from "../apply/executions.ts";
import { addStartedJob } from "./hooks.ts";
import { isTaken, quotaProblem, roomFor, tableIsFull, typeProblem } from "../apply/newjob.ts";
import { endWait, setWaits } from "../workflows/waits.ts";
import { inherit } from "./inheritance.ts";
import { ancestorsFrom, findChild } from "./relatives.ts";
import { isAbandoned, mustStartOver, startOverAdvice } from "./resumes.ts";
import { callsToStartOver } from "./redrives.ts";
import { frozenText } from "../../migrations/old-refusals.ts";

type Call = { readonly jobId: string; readonly family: Family; readonly link: ParentLink; readonly deadlineMs: number | undefined };
/** A call that is blocked waits, and is repeated. A problem fails the run. One that `isResumable` counts as the call's own failure. */
type Obstacle = { readonly blocked: string } | { readonly problem: string; readonly isResumable?: true } | undefined;

/** Opens the wait, unless this returns a problem. The caller must write the log afterward. */
export function openCall(state: State, slot: number, log: StepLog, wait: OpenWait, child: ChildOrder | undefined): string | undefined {
  const { families, live, clockMs } = state;
  const { name, startAtMs, deadlineMs } = wait;
  if (child?.spec === undefined) return child?.problem ?? "expected a job in its value";
  if (child.spec.namespace !== log.namespace) return `the child must be in its parent's namespace, ${log.namespace}`;
  const { parent } = state.ties.of(live.job[slot] as number);
  const depth = (parent?.depth ?? 0) + 1;
  if (depth > limits.childDepthMax) return `children can be nested ${limits.childDepthMax} levels deep`;
  const caller = findDefinition(state, live.job[slot] as number, live.version[slot] as number) as Definition;
  const spec = inherit("child", specOf(caller), child.spec);
  if (Object.keys(spec.labels).length > limits.labelsMax) return `a child can have ${limits.labelsMax} labels, including its parent's`;
  const fresh = {
    root: log.root,
    parent: parent?.root ?? 0,
    sequence: live.sequence[slot] as number,
    children: [],
    branches: [],
    late: [],
  };
  const family: Family = log.extras?.hasFamily === true ? (families.find(log.root) as Family) : fresh;
  if (state.classOfLive(slot).hasLargeValues) family.resultBytes ??= resultBytesIn(state, log);
  const jobId = childId(state, log.root, name);
  const isOverdue = deadlineMs !== undefined && deadlineMs <= clockMs && waitsOf(log).some((each) => each.name === name && each.blocked);
  const late = families.takeLate(family, name);
  const outcome =
    late ??
    (isOverdue
      ? JSON.stringify({ status: "cancelled", job_id: jobId, error: "its deadline passed before it could be created" })
      : undefined);
  families.write(family);
  log.extras = { ...log.extras, hasFamily: true };
  const call = { jobId, family, link: { root: log.root, name, depth }, deadlineMs };
  const obstacle = outcome === undefined ? (obstacleTo(state, call, child, log.namespace) ?? beginChild(state, call, spec)) : undefined;
  if (obstacle !== undefined && "problem" in obstacle) {
    if (obstacle.isResumable) log.extras.fault = { name, attempt: live.attempt[slot] as number, attempts: 1, startAtMs, endAtMs: clockMs };
    return obstacle.problem;
  }
  const againInMs = Math.min(Math.max(limits.callRepeatMinMs, (clockMs - startAtMs) >> 2), limits.callRepeatMaxMs);
  const untilMs = Math.min(clockMs + againInMs, deadlineMs ?? Number.POSITIVE_INFINITY);
  const own = obstacle === undefined ? wait : { ...wait, ...obstacle, untilMs };
  setWaits(log, [...waitsOf(log).filter((each) => each.kind !== "call" || each.name !== name), own]);
  if (outcome !== undefined) endWait(state, log, own, outcome);
  return undefined;
}

function obstacleTo(state: State, { family }: Call, { by, denied }: ChildOrder, namespace: string): Obstacle {
  const { families, principals } = state;
  if (denied !== undefined && by !== undefined) {
    if (families.denials.size >= limits.callDenialsMax) families.denials.clear();
    const runs = [...new Set([family.sequence, ...(families.denials.get(denied)?.runs ?? [])])].slice(0, limits.callDenialsMax);
    families.denials.set(denied, { namespace, atMs: state.clockMs, by, runs });
    return { blocked: denied };
  }
  if (by?.index !== undefined && principals.indexOf(by.number) !== by.index)
    return { blocked: "its worker's permissions have just changed" };
  // An ancestor without a row has finished cancelling, so this workflow was redriven afterward.
  const isOrphaned = ancestorsFrom(state, family.root).some(({ root, sequence }) => sequence === 0 && families.find(root) !== undefined);
  return isOrphaned ? { blocked: "an ancestor has ended, and its descendants are being cancelled" } : undefined;
}

/** A call that is retried finds its child again, which may be a dead letter or already redriven. */
function beginChild(state: State, call: Call, spec: JobSpec): Obstacle {
  const { jobId, family, link, deadlineMs } = call;
  const isNamed = family.named?.includes(link.name) === true;
  const { letter } = findChild(state, link.root, link.name);
  if (letter !== undefined) {
    const retry = isNamed ? callsToStartOver(state, letter) : undefined;
    const reply = redrive(state, jobId, 0, state.appliedIndex, { steps: "resume", retry, isByParent: true });
    if (reply.kind === "refused") {
      const text = frozenText(reply, state.version);
      return reply.code === "capacity" ? { blocked: text } : { problem: text };
    }
  }
  const { job } = findChild(state, link.root, link.name);
  if (job !== 0) return void adoptChild(state, state.families.find(family.root) as Family, job, link, deadlineMs);
  if (!isNamed && mustStartOver(state, family, link.name, spec.namespace)) {
    return { problem: frozenText(startOverAdvice("the run", [link.name]), state.version), isResumable: true };
  }
  if (!(isNamed && isAbandoned(state, jobId, spec.namespace)) && isTaken(state, findJob(state, jobId), jobId) !== undefined)
    return { problem: `its child's id is taken; delete the job ${jobId}, and redrive this run` };
  const full = roomProblem(state, call, spec);
  return full?.kind === "refused" ? { blocked: frozenText(full, state.version) } : void addChild(state, call, spec);
}

/** Parents that have used up the room could never finish, so each may have one child beyond it (capacity.ts). */
function roomProblem(state: State, { family, link }: Call, spec: JobSpec): Reply | undefined {
  const text = classText(spec.class);
  const isFirst = family.children.length === 0;
  const reserve = state.capacity.liveMax - (supports(state, "childRoom") ? rowsForDeeper(state.capacity, link.depth) : 0);
  const isReserved = isFirst && state.jobs.pool.count < state.jobsMax + reserve;
  const space = state.groups.spaces.get(spec.namespace);
  return (
    (isReserved ? undefined : (quotaProblem(state, text) ?? tableIsFull(state))) ??
    typeProblem(state, spec.class) ??
    roomFor(state, classFits(state, text), true) ??
    (hasRunRoomIn(state, space) || (isFirst && hasFirstChildRoom(state, link.depth)) ? undefined : noRunRoom(state))
  );
}

/** The child gets its run at once, so it can't be missed, and cancelling that run ends it. */
function addChild(state: State, { jobId, family, link, deadlineMs }: Call, given: JobSpec): void {
  const { clockMs } = state;
  forgetEnded(state, jobId);
  const job = addStartedJob(state, jobId, { ...given, schedule: { kind: "at", atMs: clockMs } });
  adoptChild(state, family, job, link, deadlineMs);
  addAbout(state, addExecution(state, job, clockMs, origin.scheduled), { atMs: clockMs, calledBy: family.sequence });
  state.families.created++;
}
