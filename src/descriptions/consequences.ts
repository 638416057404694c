// The sentences in which a dialog or a command says what its action will do. They are pure functions of the API's responses, so the
// life-cycle tests can hold them against what then happens.

import { cancelEffectNames, DESCENDANTS_COUNTED_MAX, type CancelEffects, type RepeatedWork } from "../definition/actions.ts";
import { STEP_NOT_STORED } from "../definition/large-values.ts";
import { count } from "./humanize.ts";
import type { DescribedJob, DescribedLetter } from "./responses.ts";

type Letter = Partial<DescribedLetter>;
type RedriveSteps = "resume" | "fresh" | undefined;

type DeletedJob = Pick<DescribedJob, "job_id" | "status" | "actions" | "ancestors" | "cancel_effects">;
/** Words an instant for a sentence, like "at 10:42". */
type TimeText = (instant: string) => string;

const NO_HOOK = "No hook runs, so the work that it has already done isn't undone.";

const sentences = (...parts: readonly (string | false | undefined)[]): string => parts.filter(Boolean).join(" ");

export function sumOfEffects(parts: readonly Pick<Letter, "cancel_effects">[]): CancelEffects {
  return Object.fromEntries(
    cancelEffectNames.map((name) => [name, parts.reduce((sum, part) => sum + (part.cancel_effects?.[name] ?? 0), 0)]),
  );
}

/** A job that goes with one of its ancestors is already part of that one's effects. */
export function effectsOfDeleting(jobs: readonly DeletedJob[]): CancelEffects {
  const ids = new Set(jobs.flatMap(({ job_id: id, cancel_effects: effects }) => (effects?.descendants ? id : [])));
  return sumOfEffects(jobs.filter(({ ancestors = [] }) => !ancestors.some(({ job_id: id }) => ids.has(id))));
}

/** What happens to other jobs, or "" if nothing does. */
export function effectsText(effects: CancelEffects = {}, isOne = true): string {
  const {
    hooks = 0,
    descendants = 0,
    descendant_hooks: below = 0,
    possible_hooks: possible = 0,
    parents = 0,
    group_items: items = 0,
  } = effects;
  const bound = descendants >= DESCENDANTS_COUNTED_MAX ? "at least " : "";
  const children = bound + count(descendants, "unfinished child", "unfinished children");
  return sentences(
    hooks > 0 && `This runs ${isOne && hooks === 1 ? "its onCancel hook" : count(hooks, "onCancel hook")}, which may undo finished work.`,
    descendants > 0 &&
      `${hooks > 0 ? "It also" : "This"} cancels ${children}${below > 0 ? `, which runs ${count(below, "onCancel hook")}` : ""}.`,
    possible > 0 && `${count(possible, "running attempt")} can still finish, and onCancel runs otherwise.`,
    parents > 0 &&
      `${isOne ? "Its parent" : `For ${count(parents, "child", "children")}, the parent`} gets JobFailed, and fails unless it catches it.`,
    items > 0 &&
      (isOne ? "Its group's summary will run without it." : `Summaries that you don't delete will run without ${count(items, "item")}.`),
  );
}

/** A run that has just ended reports no effects, which proves nothing. */
export function cancelText(effects: CancelEffects | undefined): string {
  if (effects === undefined) return "The work that it has already done isn't undone, unless it has a hook for that.";
  return effectsText(effects) || NO_HOOK;
}

/** A key that becomes free lets a repeated webhook charge a refunded order again. */
export function keyText(isFinal: boolean, isOne = true): string {
  const [keys, jobs] = isOne ? ["Its id and key", "the same job"] : ["Their ids and keys", "the same jobs"];
  return isFinal ? `${keys} stay taken, as after a success.` : `${keys} become free, so ${jobs} can be enqueued again.`;
}

/** Cancelling a run, or many jobs by a filter, frees only the keys of jobs that have done nothing. */
export const BEGUN_KEYS = "A job keeps its id and key if it has begun its steps, gets a hook or completes its attempt.";

/** What a deletion with these effects means, or "" if it concerns nothing but the jobs themselves. Without `isOne`, it is by a filter. */
export function deletionText(effects: CancelEffects, isFinal: boolean, isOne?: boolean): string {
  const hasHooks = (effects.hooks ?? 0) + (effects.descendant_hooks ?? 0) + (effects.possible_hooks ?? 0) > 0;
  return sentences(
    effectsText(effects, isOne ?? false),
    isFinal && !hasHooks && (isOne ? NO_HOOK : "No hook runs, so the work that they have already done isn't undone."),
    (isFinal || hasHooks) && (isFinal || isOne !== undefined ? keyText(isFinal, isOne ?? false) : BEGUN_KEYS),
  );
}

/** Whether deleting the job also ends its dead letter, without which the job's own fields can't tell what follows. */
export function endsDeadLetter({ status, actions }: DeletedJob): boolean {
  return hasFailed(status) && actions?.includes("put_aside") === true;
}

const hasFailed = (status: string): boolean => status === "failed" || status === "unknown";

/** `deletionText` for jobs that were named. `letters` are those of the jobs for which `endsDeadLetter` holds, if they could be read. */
export function namedDeletionText(jobs: readonly DeletedJob[], letters: readonly Letter[], isFinal: boolean, time: TimeText): string {
  const [isOne, effects] = [jobs.length === 1, effectsOfDeleting(jobs)];
  const hooks = letters.filter(({ has_on_cancel: hasHook }) => hasHook).length;
  if (!isFinal) {
    const who = isOne ? "It has failed, so its onCancel hook runs" : `The onCancel hooks of ${count(hooks, "failed workflow")} run`;
    const freed = jobs.some(({ status }) => status === "cancelled") && "A cancelled job that has kept its key can then be enqueued again.";
    return sentences(deletionText(effects, false, isOne), hooks > 0 && `${who} only if you cancel permanently.`, freed);
  }
  if (jobs.every(({ status }) => status === "cancelled")) return `${isOne ? "It is" : "They are"} already cancelled, so no hook runs.`;
  if (letters.length < jobs.filter(endsDeadLetter).length) {
    return sentences(effectsText(effects, isOne), "A failed workflow runs its onCancel hook, if it has one.", keyText(true, isOne));
  }
  const aside = jobs.filter((job) => hasFailed(job.status) && !endsDeadLetter(job)).length;
  const followed = letters.filter((letter) => letter.has_on_cancel && letter.on_failure);
  const onFailure = isOne ? onFailureText(followed[0] ?? {}, time) : `${count(followed.length, "job")} also got an onFailure hook`;
  const undone = letters.flatMap((letter) => (mayUndoTwice(letter) && !letter.on_failure ? (letter.may_be_undone ?? []) : []));
  const reason = `${undone.length > 1 ? "for example, " : ""}${undone[0]}`;
  const whose = isOne ? "Its work" : `The work of ${count(undone.length, "job")}`;
  return sentences(
    aside > 0 && (isOne ? "Its failure was set aside." : `${count(aside, "job was", "jobs were")} set aside, which rules out onCancel.`),
    deletionText({ ...effects, hooks: (effects.hooks ?? 0) + hooks }, true, isOne),
    followed.length > 0 && `${onFailure}, so check that nothing is undone twice.`,
    undone.length > 0 && `${whose} may have been undone already (${reason}), so check that nothing is undone twice.`,
  );
}

/** Whether its onCancel hook could repeat what a `catch` or an onFailure hook has done. */
export function mayUndoTwice(letter: Letter): boolean {
  return letter.has_on_cancel === true && (letter.on_failure ?? letter.may_be_undone) !== undefined;
}

/** How far the hook of a failed workflow has got, as a clause. */
export function onFailureText({ on_failure: hook }: Letter, time: TimeText): string | undefined {
  if (hook?.ended_at === undefined) return hook && `Its onFailure hook ${hook.status === "running" ? "is running" : "is waiting to run"}`;
  const verb = hook.status === "completed" ? "ran" : hook.status === "cancelled" ? "was cancelled" : "failed";
  return `Its onFailure hook ${verb} ${time(hook.ended_at)}`;
}

/** What to know before a redrive of one dead letter, or "" if it needs no question. */
export function redriveText(letter: Letter, steps: RedriveSteps, time: TimeText): string {
  const { needs_force: reason, may_be_undone: doubt = reason, final_failure: failure } = letter;
  const hook = onFailureText(letter, time);
  const lost = steps === "fresh" ? undefined : letter.needs_retry;
  const own = sentences(
    hook ? `${hook}, and may ${letter.on_failure?.ended_at ? "have undone" : "undo"} its work.` : doubt && undoneText(doubt),
    steps !== "fresh" && failure && `Resuming won't run ${failure} again, so the handler gets the error that was stored.`,
    lost &&
      `Resuming starts ${lost.join(", ")} over and repeats that work, because a job was set aside, cancelled or deleted, or has expired.`,
    letter.redrive_warning?.includes(STEP_NOT_STORED) && `${STEP_NOT_STORED}.`,
  );
  // The server's warning advises an API call for lost children, and can't say what became of the hook.
  const warning = steps === "fresh" ? letter.restart_warning : letter.redrive_warning;
  const caution = (hook ?? lost) ? own : warning ? `${warning}.` : steps !== "fresh" && reason && undoneText(reason);
  return sentences(
    caution && `${caution} Check that first.`,
    steps === "fresh" && effectsText(letter.cancel_effects),
    steps !== "fresh" && letter.held_descendants && "Its held descendants go on once its hook has ended.",
    letter.aside_warning !== undefined && "Its parent stays failed until you resume that too.",
  );
}

const undoneText = (reason: string): string => `Its work may have been undone, because ${reason}.`;

/** Whether a redrive of several leaves it out, unless it is forced. */
function needsForceInBulk(letter: Letter, steps: RedriveSteps): boolean {
  const warning = letter.restart_warning === STEP_NOT_STORED ? undefined : letter.restart_warning;
  return (steps === "fresh" ? warning : letter.may_be_undone) !== undefined;
}

/** A resume that can only fail again is left out even with force, because it would repeat the onFailure hook. */
export function runsInBulk(letter: Letter, steps: RedriveSteps, isForced: boolean): boolean {
  const isStuck = steps === "resume" && (letter.payload_changed ?? letter.needs_retry ?? letter.final_failure) !== undefined;
  return !isStuck && (isForced || !needsForceInBulk(letter, steps));
}

export function bulkRedriveText(letters: readonly Letter[], steps: RedriveSteps, isForced: boolean): string {
  const stuck = letters.filter((each) => !runsInBulk(each, steps, true)).length;
  const doubtful = letters.filter((each) => runsInBulk(each, steps, true) && needsForceInBulk(each, steps));
  const running = letters.filter((each) => runsInBulk(each, steps, isForced));
  const [reason, ...others] = new Set(doubtful.map((each) => each.may_be_undone ?? "a child has run again"));
  const caution = running.find((each) => !each.workflow && !each.may_be_undone && each.redrive_warning)?.redrive_warning;
  const which = `${count(doubtful.length, "job")} may have been undone`;
  return sentences(
    `${running.length === 0 ? "No job" : count(running.length, "job")} will run again.`,
    steps === "resume" && running.length > 0 && "Steps that have succeeded aren't repeated.",
    steps === "fresh" && effectsText(sumOfEffects(running), false),
    running.some((each) => each.workflow && each.restart_warning === STEP_NOT_STORED) && `\n\n${STEP_NOT_STORED}.`,
    caution && `\n\n${caution}.`,
    doubtful.length > 0 &&
      `\n\n${which} (${others.length > 0 ? "for example, " : ""}${reason})${isForced ? "" : ", and will be left out"}.`,
    stuck > 0 && `\n\n${count(stuck, "job")} will be left out, since resuming wouldn't help. Open one to see why.`,
  );
}

/** Sums up what setting dead letters aside means, without keeping them. */
export class AsideSummary {
  private total = 0;
  private awaited = 0;
  private effects: CancelEffects = {};
  private hasWorkflow = false;
  private hasOnCancel = false;
  private hasSchedule = false;

  add(letter: Letter): void {
    this.total++;
    this.awaited += Number(letter.aside_warning !== undefined);
    if (letter.cancel_effects) this.effects = sumOfEffects([{ cancel_effects: this.effects }, letter]);
    this.hasWorkflow ||= letter.workflow === true;
    this.hasOnCancel ||= letter.has_on_cancel === true && letter.expires_at !== undefined;
    this.hasSchedule ||= letter.expires_at === undefined;
  }

  get isEmpty(): boolean {
    return this.total === 0;
  }

  get text(): string {
    const { total, awaited } = this;
    const who = total === 1 ? "This job has also failed its parent" : `${count(awaited, "job has", "jobs have")} also failed a parent`;
    return sentences(
      "This marks the failure as handled. The failed run can't be run again or resumed afterward.",
      this.hasWorkflow && "A workflow that is set aside doesn't run its own onCancel.",
      this.hasOnCancel && "To run it, cancel permanently instead.",
      effectsText(this.effects, false),
      awaited > 0 && `${who}, which can then only start it over. To keep its steps, resume the parent instead.`,
      this.hasSchedule && "A schedule isn't affected.",
    );
  }
}

export function asideText(letters: readonly Letter[]): string {
  const summary = new AsideSummary();
  for (const letter of letters) summary.add(letter);
  return summary.text;
}

/** The outermost workflow that would run this failed child again, if it were resumed. */
export function resumingAncestor({ ancestors = [] }: Pick<DescribedJob, "ancestors">): string | undefined {
  const end = ancestors.findIndex(({ resumes }) => !resumes);
  return ancestors[(end < 0 ? ancestors.length : end) - 1]?.job_id;
}

export function signalText(topic: string, awaited: readonly string[]): string {
  return topic === "" || awaited.includes(topic) ? "" : `Nothing waits for ${topic}, so the run keeps waiting for ${awaited.join(" or ")}.`;
}

export const repeatTexts: Readonly<Record<RepeatedWork, string>> = {
  job: "This is an extra run of a one-off job, so it repeats the job. The run that it has, or is due for, still happens.",
  steps: "This adds a run, which repeats the steps that have already succeeded, with new keys. The run that stored them isn't affected.",
};

/** What triggering several jobs repeats, or "" if nothing. */
export function repeatWarning(repeated: number): string {
  if (repeated === 0) return "";
  return `This repeats the work of ${count(repeated, "job")}: a one-off job runs twice, and finished steps run again.`;
}
