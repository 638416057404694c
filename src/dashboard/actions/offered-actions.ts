// Turns the actions that the API offers for a job into buttons. The first one moves the run that the job has, if there is such an action.

import type { WaitKind } from "../../definition/actions.ts";
import type { DeadLetter, Execution, ListedJob, RecentRun } from "../app/types.ts";
import { jobActions, wakeActions, type Action } from "./actions.ts";
import { endsDeadLetter } from "../../descriptions/consequences.ts";
import { deadLetterActions, giveUpActions, redriveChoices } from "./dead-letter-actions.ts";
import { runWith } from "./trigger-skip.ts";

/** A job that was fetched with `actions=true`. `recent` tells what a recurring job's runs are waiting for. */
export type OfferingJob = Omit<ListedJob, "recent"> & { readonly recent?: readonly Pick<RecentRun, "detail">[] };

/** Whether the job runs only once. That includes a job that follows one-off jobs, like a group's summary. */
export function isOneOff({ schedule, alert, copies, depends_on: upstreams, status, trigger_repeats: repeats }: OfferingJob): boolean {
  if (schedule !== null || (alert ?? copies) !== undefined) return false;
  return upstreams === undefined || repeats === "job" || !["scheduled", "waiting", "paused"].includes(status);
}

/** The wait that waking the job would end. */
export function waitOf(job: OfferingJob): WaitKind | undefined {
  if (!job.actions?.includes("wake")) return undefined;
  const details = [job, ...(job.recent ?? [])].map(({ detail }) => detail);
  return (["retrying", "sleeping"] as const).find((kind) => details.includes(kind)) ?? (isOneOff(job) ? "scheduled" : undefined);
}

export const addRun: Action = { ...jobActions.trigger, label: "Add a run", title: "Add a run of" };

/** Starts an extra run, with the inputs of an `earlier` one if they are given. */
export function triggerAction(job: OfferingJob, earlier?: ListedJob["inputs"]): Action {
  const isRepeat = isOneOff(job) && job.trigger_repeats !== undefined;
  return (earlier && runWith(job, earlier)) ?? (isRepeat ? addRun : jobActions.trigger);
}

/** These name the failed run, so the server refuses them if the job has run since. A run can't resume once its payload has changed. */
export function redrivesOf(letter: DeadLetter, run?: Execution): readonly Action[] {
  const step = run?.execution_id === letter.execution_id ? run.failed_step : undefined;
  return redriveChoices(new Map([[letter.job_id, { ...letter, isPinned: true }]]), step?.replayed ? step.name : undefined).slice(
    letter.payload_changed ? -1 : 0,
  );
}

/** A resume isn't the main button if it would only fail again, or if a hook has already dealt with the failure. */
export function isWorthResuming({ final_failure: failure, on_failure: hook }: DeadLetter): boolean {
  return failure === undefined && hook?.status !== "completed";
}

/** A redrive is offered only if the job's dead letter is given. */
export function actionsOf(job: OfferingJob, letter?: DeadLetter, run?: Execution): readonly Action[] {
  const wait = waitOf(job);
  const { pause, resume, delete: cancel } = jobActions;
  const seen = letter && new Map([[letter.job_id, letter]]);
  const buttons: Readonly<Record<string, Action | readonly Action[] | undefined>> = {
    wake: wakeActions[wait ?? "other"],
    redrive: letter && redrivesOf(letter, run),
    // Beside a dead letter, "Resume" would mean two things.
    resume: (letter?.steps ?? letter?.workflow) ? { ...resume, label: "Unpause" } : resume,
    put_aside: seen && [deadLetterActions(seen).putAside, ...giveUpActions(seen)],
    trigger: triggerAction(job),
    pause,
    // A dead letter has buttons of its own for giving up.
    cancel: endsDeadLetter(job) ? undefined : { ...cancel, canBeFinal: isOneOff(job) },
  };
  const rank = (name: string): number => Number(name !== "put_aside" || letter === undefined || isWorthResuming(letter));
  return (job.actions ?? []).toSorted((one, other) => rank(one) - rank(other)).flatMap((name) => buttons[name] ?? []);
}
