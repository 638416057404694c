// Runs an action: checks that it is allowed, asks for confirmation, and reports the result.

import { computed, signal } from "@preact/signals";
import type { Action, ActionResult } from "./actions.ts";
import { errorMessage } from "../app/api.ts";
import { lostSinceMs, leaderStatus } from "../app/live-stats.ts";
import type { DialogValues } from "../cluster/queues.ts";
import { ALL_NAMESPACES, missingPermission, type Spaces } from "../access/permissions.ts";
import { me, rights } from "../app/session.ts";
import { count } from "../../descriptions/humanize.ts";
import { fetchJobs, nameOf } from "../app/job-names.ts";
import { repeatTexts, repeatWarning } from "../../descriptions/consequences.ts";

const CONCURRENCY = 4;
/** A repeat within this time is treated as a double click and ignored. */
const DOUBLE_CLICK_MS = 600;
const SHOWN_ERRORS = 5;
/** The actions that run a job even if it is paused. */
const STARTS_RUN = ["trigger", "run-with", "redrive"];

export type PendingAction = {
  readonly action: Action;
  readonly ids: readonly string[];
  readonly after: () => void;
  /** The paused jobs that the action would run, or "unknown" if the node couldn't tell. */
  readonly paused?: readonly string[] | "unknown";
  /** The work that an extra run would repeat or overlap, in words. */
  readonly repeats?: string;
};
type Findings = Required<Pick<PendingAction, "paused" | "repeats">>;
export type Notice = ActionResult;

export const pendingAction = signal<PendingAction | undefined>(undefined);
export const notice = signal<Notice | undefined>(undefined);
export const progress = signal<{ readonly done: number; readonly of: number } | undefined>(undefined);

// Whoever logs in next must not see the previous user's question, or a new token.
computed(() => me.value?.name).subscribe(() => {
  pendingAction.value = undefined;
  notice.value = undefined;
});

/** Returns why an action is disabled, or undefined if it is available. `spaces` are the targets' namespaces. */
export function disabledReason({ permission, isOfAll }: Pick<Action, "permission" | "isOfAll">, spaces?: Spaces): string | undefined {
  const denial = permission && missingPermission(rights.value, permission, isOfAll === true ? ALL_NAMESPACES : spaces);
  if (denial !== undefined) return denial;
  if (lostSinceMs.value !== undefined) return "There is no connection to the node";
  if (leaderStatus.value?.leaderId === null)
    return `The cluster has no ${leaderStatus.value.hasMajority ? "leader" : "majority"}, so you can't make changes right now`;
  return undefined;
}

let last = { name: "", atMs: 0 };

/** Runs the action, or opens its dialog first. `after` is called once the action has run. */
export function start(action: Action, ids: readonly string[], after: () => void = () => undefined): void {
  if (disabledReason(action) !== undefined || progress.value !== undefined || ids.length === 0) return;
  const hasDialog = action.warning !== undefined || action.asks !== undefined || ids.length > 1;
  const name = `${action.name} ${ids.join(" ")}`;
  if (name === last.name && Date.now() - last.atMs < DOUBLE_CLICK_MS) return;
  const atMs = Date.now();
  const proceed = ({ paused, repeats }: Findings): void => {
    progress.value = undefined;
    const mustAsk = hasDialog || paused === "unknown" || paused.length > 0 || repeats !== "";
    // Dialogs need no double-click guard, because opening one twice does no harm.
    if (mustAsk) return void (pendingAction.value = { action, ids, after, paused, repeats });
    last = { name, atMs };
    void run({ action, ids, after });
  };
  if (!STARTS_RUN.includes(action.name)) return proceed({ paused: [], repeats: "" });
  progress.value = { done: 0, of: 1 };
  void lookAt(action, ids).then(proceed);
}

/** Returns false, and updates the question, if a job was paused or has begun a run while the dialog was open. */
export async function stillHolds(asked: PendingAction): Promise<boolean> {
  if (!STARTS_RUN.includes(asked.action.name) || asked.paused === "unknown") return true;
  const known = new Set(asked.paused);
  const { paused, repeats } = await lookAt(asked.action, asked.ids);
  if (pendingAction.value !== asked) return false;
  const hasNews = paused === "unknown" || paused.some((id) => !known.has(id)) || (repeats !== "" && repeats !== asked.repeats);
  if (hasNews) pendingAction.value = { ...asked, paused, repeats };
  return !hasNews;
}

/** Asks the node, because someone may have paused or started a job since the page loaded. */
async function lookAt({ name }: Action, ids: readonly string[]): Promise<Findings> {
  const isExtraRun = name !== "redrive";
  try {
    const jobs = await fetchJobs(ids, { isDecisive: true }, isExtraRun ? { actions: "true" } : { counted_as: "paused" });
    const repeated = jobs.flatMap(({ trigger_repeats: repeats }) => repeats ?? []);
    const busy = isExtraRun ? jobs.filter(({ running }) => running > 0).length : 0;
    const overlap =
      busy === 0 ? "" : `${ids.length === 1 ? "It has" : count(busy, "of them has", "of them have")} an unfinished run already.`;
    const repeats = (ids.length === 1 && repeated[0] ? repeatTexts[repeated[0]] : repeatWarning(repeated.length)) || overlap;
    return { paused: jobs.filter(({ paused }) => paused).map(({ job_id: id }) => id), repeats };
  } catch {
    return { paused: "unknown", repeats: "" };
  }
}

/** Runs the action with the dialog's values. Returns an error message for the dialog to show, or undefined on success. */
export async function submit(requested: PendingAction, values: DialogValues): Promise<string | undefined> {
  const { action, ids, after } = requested;
  const isOpen = (): boolean => pendingAction.value === requested;
  const missing = action.asks?.find(({ name, isNeeded }) => isNeeded === true && (values[name] ?? "").trim() === "");
  if (missing !== undefined) return `${missing.label}: this field is required`;
  if (ids.length > 1 || action.isBulk) {
    await run(requested, values);
    return undefined;
  }
  try {
    notice.value = await action.call(ids[0] ?? "", values);
  } catch (error) {
    if (!isOpen()) notice.value = { text: `${action.label}: ${errorMessage(error)}`, isBad: true };
    else if (action.showFailure) pendingAction.value = undefined;
    await action.showFailure?.(error);
    return errorMessage(error);
  }
  if (isOpen()) pendingAction.value = undefined;
  after();
  return undefined;
}

export async function run({ action, ids, after }: PendingAction, values?: DialogValues): Promise<void> {
  pendingAction.value = undefined;
  notice.value = undefined;
  const errors: string[] = [];
  let last: ActionResult | undefined;
  const many = ids.length > 1 || action.isBulk ? action.callMany : undefined;
  const left = many === undefined ? [...ids] : [];
  progress.value = { done: 0, of: ids.length };
  if (many !== undefined) errors.push(...(await many(ids, (done) => (progress.value = { done, of: ids.length }), values)));
  const work = async (): Promise<void> => {
    for (let id = left.shift(); id !== undefined; id = left.shift()) {
      try {
        last = await action.call(id, values);
      } catch (error) {
        errors.push(ids.length === 1 ? errorMessage(error) : `${nameOf(id)}: ${errorMessage(error)}`);
      }
      progress.value = { done: ids.length - left.length, of: ids.length };
    }
  };
  await Promise.all(Array.from({ length: CONCURRENCY }, work));
  progress.value = undefined;
  notice.value = resultNotice(action, ids.length, errors, last);
  after();
}

function resultNotice({ label }: Action, requested: number, errors: readonly string[], last: ActionResult | undefined): Notice {
  if (errors.length === 0 && requested === 1 && last !== undefined) return last;
  const shown = `${errors.slice(0, SHOWN_ERRORS).join("; ")}${errors.length > SHOWN_ERRORS ? "; and more" : ""}`;
  if (requested === 1 && errors.length > 0) return { text: `${label}: ${shown}`, isBad: true };
  const done = `${label}: done for ${count(requested - errors.length, "job")}.`;
  return errors.length === 0 ? { text: done } : { text: `${done} ${errors.length} rejected: ${shown}`, isBad: true };
}
