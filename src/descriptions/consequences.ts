// The sentences in which a dialog says what its action will do. They are pure functions of the API's responses, so the life-cycle tests can
// hold them against what then happens.

import { triggersOverlap } from "../definition/overlap.ts";
import { cancelEffectNames, DESCENDANTS_COUNTED_MAX, type CancelEffects } from "../definition/actions.ts";
import { STEP_TOO_LARGE } from "../definition/large-values.ts";
import { count } from "./humanize.ts";
import type { DescribedJob, DescribedLetter } from "./responses.ts";

type Letter = Partial<DescribedLetter>;
type RedriveSteps = "resume" | "fresh" | undefined;

const sentences = (...parts: readonly (string | false | undefined)[]): string => parts.filter(Boolean).join(" ");

export function sumOfEffects(parts: readonly Pick<Letter, "cancel_effects">[]): CancelEffects {
  return Object.fromEntries(
    cancelEffectNames.map((name) => [name, parts.reduce((sum, part) => sum + (part.cancel_effects?.[name] ?? 0), 0)]),
  );
}

/** A job that goes with one of its ancestors is already part of that one's effects. */
export function effectsOfDeleting(jobs: readonly DescribedJob[]): CancelEffects {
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

/** Missing effects prove nothing, because an older member never reports any. */
export function cancelText(effects: CancelEffects | undefined): string {
  if (effects === undefined) return "The work that it has already done isn't undone, unless it has a hook for that.";
  return effectsText(effects) || "No hook runs, so the work that it has already done isn't undone.";
}

/** What to know before a redrive of one dead letter, or "" if it needs no question. */
export function redriveText(letter: Letter, steps: RedriveSteps): string {
  const caution = steps === "fresh" ? letter.restart_warning : letter.redrive_warning;
  const undone = caution ?? (letter.needs_force && `Its work may have been undone, because ${letter.needs_force}`);
  return sentences(
    undone && `${undone}. Check that first.`,
    steps === "fresh" && effectsText(letter.cancel_effects),
    letter.aside_warning !== undefined && "Its parent stays failed until you resume that too.",
  );
}

/** Whether a redrive of several leaves it out, unless it is forced. */
function needsForceInBulk(letter: Letter, steps: RedriveSteps): boolean {
  const warning = letter.restart_warning === STEP_TOO_LARGE ? undefined : letter.restart_warning;
  return (steps === "fresh" && letter.workflow ? (warning ?? letter.needs_force) : letter.may_be_undone) !== undefined;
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
    running.some((each) => each.workflow && each.restart_warning === STEP_TOO_LARGE) && `\n\n${STEP_TOO_LARGE}.`,
    caution && `\n\n${caution}.`,
    doubtful.length > 0 &&
      `\n\n${which} (${others.length > 0 ? "for example, " : ""}${reason})${isForced ? "" : ", and will be left out"}.`,
    stuck > 0 && `\n\n${count(stuck, "job")} will be left out, since resuming wouldn't help. Open one to see why.`,
  );
}

export function asideText(letters: readonly Letter[]): string {
  const awaited = letters.filter((each) => each.aside_warning !== undefined).length;
  const who =
    letters.length === 1 ? "This job has also failed its parent" : `${count(awaited, "job has", "jobs have")} also failed a parent`;
  return sentences(
    "This marks the failure as handled. The failed run can't be run again or resumed afterward.",
    letters.some(({ workflow }) => workflow) && "A workflow that is set aside doesn't run its own onCancel.",
    effectsText(sumOfEffects(letters), false),
    awaited > 0 && `${who}, which can then only start it over. To keep its steps, resume the parent instead.`,
    letters.some(({ expires_at: at }) => at === undefined) && "A schedule isn't affected.",
  );
}

/** The outermost workflow that would run this failed child again, if it were resumed. */
export function resumingAncestor({ ancestors = [] }: Pick<DescribedJob, "ancestors">): string | undefined {
  const end = ancestors.findIndex(({ resumes }) => !resumes);
  return ancestors[(end < 0 ? ancestors.length : end) - 1]?.job_id;
}

export function signalText(topic: string, awaited: readonly string[]): string {
  return topic === "" || awaited.includes(topic) ? "" : `Nothing waits for ${topic}, so the run keeps waiting for ${awaited.join(" or ")}.`;
}

/** What to ask before a trigger, if its run would overlap another. */
export function overlapText(job: Pick<DescribedJob, "running" | "overlap" | "max_concurrent" | "concurrency_key">): string | undefined {
  const { running, overlap, max_concurrent: maxConcurrent, concurrency_key: concurrencyKey } = job;
  if (running === 0 || !triggersOverlap({ overlap, maxConcurrent, concurrencyKey })) return undefined;
  return "Another run hasn't finished, and the new one can run beside it. To make it wait, first set the job's concurrency limit to 1.";
}
