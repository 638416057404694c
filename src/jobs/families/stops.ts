// Stops what a workflow has begun (H45). A stop is a sleep without a deadline, which ends once the run has no unfinished descendant. Its
// value lists the stopped calls, so that no later attempt begins them again.

import { stepLabel } from "../../definition/steps.ts";
import type { StoppedCall } from "../../definition/workflows.ts";
import { limits } from "../../limits.ts";
import { endWait, makeDue, setWaits } from "../workflows/waits.ts";
import type { State } from "../state.ts";
import type { LoggedStep, OpenWait, StepLog } from "../workflows/step-logs.ts";
import { waitsOf } from "../workflows/rules.ts";
import { hasDescendants, type Family } from "./family-table.ts";
import { familyOf, findChild } from "./relatives.ts";
import { isCancelledCall, isWork } from "./resumes.ts";

/** Opens the stop, unless this returns a problem. The caller must write the log afterward. */
export function openStop(state: State, slot: number, log: StepLog, wait: OpenWait, stops: readonly StoppedCall[]): string | undefined {
  if (waitsOf(log).some(isStop)) return "another stop is still under way";
  const earlier = state.steps.stepsOf(log).filter(isStop);
  const chars = earlier.reduce((sum, { value }) => sum + value.length, JSON.stringify(stops).length);
  if (chars > limits.stepsMaxBytes) return `a run's stops can list ${limits.stepsMaxBytes} bytes of calls`;
  const labels = [...stoppedByAttempt(state, slot, log), ...stops.map(({ kind, name }) => stepLabel(kind, name))];
  log.extras = { ...log.extras, stopped: { token: state.live.token[slot] as number, labels } };
  const children = waitsOf(log).filter(({ kind, blocked }) => kind === "call" && blocked === undefined);
  setWaits(log, [...children, { ...wait, stops }]);
  stopDescendants(state, log.root);
  endStopIfQuiet(state, log);
  return undefined;
}

/** An attempt's writes can overtake each other, so the request for a wait may arrive after the stop that ended it. */
export function stoppedByAttempt({ live }: State, slot: number, { extras }: StepLog): readonly string[] {
  return extras?.stopped !== undefined && extras.stopped.token === live.token[slot] ? extras.stopped.labels : [];
}

/** Cancels the descendants of a run or dead letter. The job `hook` waits until they have ended. */
export function stopDescendants({ families, ties }: State, root: number, hook?: number): void {
  const family = families.find(root);
  if (family === undefined || family.sequence === 0 || !hasDescendants(family)) return;
  const hooks = [...(family.stopping?.hooks ?? []), ...(hook === undefined ? [] : [hook])];
  families.doom({ ...family, doomed: undefined, stopping: { hooks } });
  if (hook !== undefined) ties.change(hook, { awaitedRoot: root });
}

/** Called when the last descendant of a stopping family has ended. */
export function finishStopping(state: State, family: Family): void {
  const { families, steps, live } = state;
  families.write({ ...family, doomed: undefined, stopping: undefined });
  const log = family.sequence === 0 ? undefined : steps.find(family.sequence);
  if (log === undefined || !endStopIfQuiet(state, log)) return;
  steps.write(family.sequence, log);
  makeDue(state, live.find(family.sequence));
}

/** A stop comes after the outcomes of all its calls, so every attempt reports the same ones. The caller must write the log afterward. */
export function endStopIfQuiet(state: State, log: StepLog): boolean {
  const wait = waitsOf(log).find(isStop);
  if (wait === undefined || waitsOf(log).some(({ kind }) => kind === "call") || state.families.find(log.root)?.stopping) return false;
  endWait(state, log, wait, JSON.stringify(wait.stops));
  return true;
}

function isStop(entry: LoggedStep | OpenWait): boolean {
  return entry.kind === "sleep" && ("value" in entry ? entry.value !== "" : entry.stops !== undefined);
}

/** A resume that tries a failure again also forgets the stops that it led to, so that the stopped calls can go on. */
export function stopsCausedBy(log: StepLog, stored: readonly LoggedStep[], failures: ReadonlySet<LoggedStep>): Set<LoggedStep | OpenWait> {
  const fault = stored.findIndex((step) => failures.has(step) && step.name === log.extras?.fault?.name);
  const isCaused = (after: number): boolean => failures.has(stored[after - 1] as LoggedStep) || (fault !== -1 && fault < after);
  return new Set([...stored, ...waitsOf(log)].filter((entry, at) => isStop(entry) && isCaused(entry.after ?? at)));
}

/** The other calls whose children were cancelled because the run failed. A resume that retries these failures gets them as cancelled. */
export function callsStoppedBy(log: StepLog, stored: readonly LoggedStep[], failures: ReadonlySet<LoggedStep>): string[] {
  const listed = [...stopsCausedBy(log, stored, failures)].flatMap((stop) =>
    "value" in stop ? (JSON.parse(stop.value) as StoppedCall[]) : (stop.stops ?? []),
  );
  const names = new Set(listed.flatMap(({ kind, name }) => (kind === "call" ? name : [])));
  const { stopsOnFailure = false, told = stored.length } = log.extras ?? {};
  return stored
    .filter((step, at) => isCancelledCall(step) && !failures.has(step) && (names.has(step.name) || (stopsOnFailure && at >= told)))
    .map(({ name }) => name);
}

/** The warning of a run that completes without a stop. It cancels its descendants, but an attempt that is running can still succeed. */
export function overtakenChildWarning(state: State, log: StepLog): string | undefined {
  const calls = waitsOf(log).filter(({ kind }) => kind === "call");
  if (calls.length === 0) return undefined;
  const work = state.steps.stepsOf(log).flatMap(({ kind, after }, at) => (isWork(kind) ? (after ?? at) : []));
  const newest = Math.max(0, ...work);
  const jobs = calls.flatMap(({ name, after }) => (after < newest ? { name, job: findChild(state, log.root, name).job } : []));
  for (const { name, job } of jobs) {
    const slot = state.jobs.liveHead[job] as number;
    if (slot === 0) continue;
    if (state.occupies(slot)) return `call "${name}" was still running after later work, and may yet succeed; stop it before you go on`;
    const below = jobs.length < limits.stepsMax ? familyOf(state, state.live.sequence[slot] as number) : undefined;
    for (const child of below?.children ?? []) jobs.push({ name, job: child });
  }
  return undefined;
}
