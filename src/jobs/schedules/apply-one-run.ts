// Applies the commands that affect a single run: trigger with inputs, skip, and undo skip.

import type { ByteReader } from "../../base/bytes.ts";
import { inputsOfRun, type InputValues } from "../../definition/inputs.ts";
import { limits } from "../../limits.ts";
import { takeRef } from "../command.ts";
import { settingsOf } from "../definition.ts";
import type { SkipOrder } from "./one-run.ts";
import { refused, type Reply } from "../reply.ts";
import type { State } from "../state.ts";
import { definitionOf } from "../tables/definitionrows.ts";
import { isAhead } from "./skips.ts";
import { current, trigger } from "../apply/applychanges.ts";
import { makeExecution, origin } from "../apply/executions.ts";
import { cancelForRestart, carrySignals } from "../workflows/restarts.ts";
import { noRunRoom } from "../run-room.ts";
import { jobFlags } from "../tables/jobtable.ts";
import { CopyTimes, passSkipOn, recordedUntilMs } from "../every-node/skips.ts";
import { quoted } from "../refusals.ts";

/** Input names are validated here, against the exact definition that the run is pinned to (H12). */
export function applyTriggerWith(state: State, body: ByteReader, index: number): Reply {
  const ref = takeRef(body);
  const given = JSON.parse(body.string()) as InputValues;
  const problem = current(state, ref, "unchanged");
  if (problem) return problem;
  const definition = definitionOf(state, ref.job);
  const { inputs: declared = {} } = settingsOf(definition);
  const unknown = Object.keys(given).find((name) => !Object.hasOwn(declared, name));
  if (unknown === undefined) return trigger(state, ref, index, inputsOfRun(declared, given));
  const names = Object.keys(declared);
  const [{ jobId }, input] = [definition, JSON.stringify(unknown)];
  if (names.length === 0) return refused("no_inputs", { jobId, input });
  return refused("no_such_input", { jobId, input, known: names.join(", ") });
}

/** Like a set that changes nothing: the new run takes the job's scheduled time, so whoever waits for the job's result gets this one's. */
export function applyRestart(state: State, body: ByteReader, index: number): Reply {
  const { jobs, clockMs } = state;
  const ref = takeRef(body);
  const { job } = ref;
  const problem = current(state, ref, "unchanged");
  if (problem !== undefined) return problem;
  if (!jobs.has(job, jobFlags.oneShot) || state.everyNode.isParent(job)) return trigger(state, ref, index);
  const { jobId } = definitionOf(state, job);
  const isScheduled = jobs.dueAtMs[job] === 0 && jobs.lastAtMs[job] !== 0;
  const atMs = Math.max(clockMs, (jobs.lastAtMs[job] as number) + 1);
  const slot = makeExecution(state, job, atMs, isScheduled ? origin.scheduled : origin.trigger);
  if (slot === 0) return noRunRoom(state);
  if (isScheduled) jobs.lastAtMs[job] = atMs;
  jobs.rows.touch(job);
  if (body.left > 0) carrySignals(state, job, slot);
  cancelForRestart(state, job, jobId, slot);
  return { kind: "done", status: "triggered", jobId, sequence: state.live.sequence[slot] as number, index };
}

export function applySkip(state: State, body: ByteReader, index: number): Reply {
  const ref = takeRef(body);
  const order = JSON.parse(body.string()) as SkipOrder;
  const problem = current(state, ref, "unchanged") ?? changeSkips(state, ref.job, order);
  return problem ?? { kind: "done", status: "changed", jobId: definitionOf(state, ref.job).jobId, sequence: undefined, index };
}

function changeSkips(state: State, job: number, order: SkipOrder): Reply | undefined {
  if ("refusal" in order) {
    const { field, refusal: why } = order;
    return { kind: "refused", ...(field === undefined ? quoted("conflict", why) : quoted("unprocessable", `${field}: ${why}`, field)) };
  }
  const { skips, everyNode, clockMs } = state;
  const atMs = "add" in order ? order.add : order.remove;
  const passedMs = everyNode.isParent(job) ? new CopyTimes(state, job).passedMs : clockMs;
  if (!isAhead(atMs, passedMs)) return refused("run_time_passed");
  const ahead = skips.of(job).filter((each) => isAhead(each.atMs, Math.min(passedMs, recordedUntilMs(state, job))));
  const others = ahead.filter((each) => each.atMs !== atMs);
  const skip = "add" in order ? { atMs, by: order.by, reason: order.reason, askedAtMs: clockMs } : undefined;
  if (skip === undefined) {
    if (others.length === ahead.length) return refused("skip_gone");
  } else if (others.length >= limits.skipsPerJobMax) {
    return refused("too_many_skips", { max: limits.skipsPerJobMax });
  } else if (!skips.has(job) && skips.rows.size >= limits.jobsWithSkipsMax) {
    return refused("too_many_jobs_with_skips", { max: limits.jobsWithSkipsMax });
  }
  skips.set(job, skip === undefined ? others : [...others, skip]);
  if (everyNode.isParent(job)) passSkipOn(state, job, atMs, skip);
  return undefined;
}
