// Runs an action: checks that it is allowed, asks for confirmation, and reports the result.

import { signal } from "@preact/signals";
import type { Action, Done } from "./actions.ts";
import { textOf } from "../app/api.ts";
import { lostSinceMs, standing } from "../app/live-stats.ts";
import type { Typed } from "../cluster/queues.ts";
import { EVERY, lacking, type Spaces } from "../access/permissions.ts";
import { rights } from "../app/session.ts";
import { count } from "../format/humanize.ts";

const ABREAST = 4;
/** A repeat within this time is treated as a double click and ignored. */
const DOUBLE_MS = 600;
const SHOWN_ERRORS = 5;

export type Question = { readonly action: Action; readonly ids: readonly string[]; readonly after: () => void };
export type Notice = Done & { readonly isBad?: boolean };

export const question = signal<Question | undefined>(undefined);
export const notice = signal<Notice | undefined>(undefined);
export const progress = signal<{ readonly done: number; readonly of: number } | undefined>(undefined);

/** Returns why an action is disabled, or undefined if it is available. `spaces` are the targets' namespaces. */
export function obstacle({ permission, isOfAll }: Pick<Action, "permission" | "isOfAll">, spaces?: Spaces): string | undefined {
  const lack = permission && lacking(rights.value, permission, isOfAll === true ? EVERY : spaces);
  if (lack !== undefined) return lack;
  if (lostSinceMs.value !== undefined) return "There is no connection to the node";
  if (standing.value?.leaderId === null) return "The cluster has no majority, so you can't make changes right now";
  return undefined;
}

let last = { name: "", atMs: 0 };

/** Runs the action, or opens its dialog first. `after` is called once the action has run. */
export function start(action: Action, ids: readonly string[], after: () => void = () => undefined): void {
  if (obstacle(action) !== undefined || progress.value !== undefined || ids.length === 0) return;
  // Opening a dialog twice does no harm.
  if (action.warning !== undefined || action.asks !== undefined) return void (question.value = { action, ids, after });
  const name = `${action.name} ${ids.join(" ")}`;
  if (name === last.name && Date.now() - last.atMs < DOUBLE_MS) return;
  last = { name, atMs: Date.now() };
  void run({ action, ids, after });
}

/** Runs the action with the dialog's values. Returns an error message for the dialog to show, or undefined on success. */
export async function submit(asked: Question, typed: Typed): Promise<string | undefined> {
  const { action, ids, after } = asked;
  const isOpen = (): boolean => question.value === asked;
  const missing = action.asks?.find(({ name, isNeeded }) => isNeeded === true && (typed[name] ?? "").trim() === "");
  if (missing !== undefined) return `${missing.label}: this field is required`;
  if (ids.length > 1) {
    await run(asked, typed);
    return undefined;
  }
  try {
    notice.value = await action.call(ids[0] ?? "", typed);
  } catch (error) {
    if (!isOpen()) notice.value = { text: `${action.label}: ${textOf(error)}`, isBad: true };
    return textOf(error);
  }
  if (isOpen()) question.value = undefined;
  after();
  return undefined;
}

export async function run({ action, ids, after }: Question, typed?: Typed): Promise<void> {
  question.value = undefined;
  notice.value = undefined;
  const errors: string[] = [];
  let last: Done | undefined;
  const many = ids.length > 1 ? action.callMany : undefined;
  const left = many === undefined ? [...ids] : [];
  progress.value = { done: 0, of: ids.length };
  if (many !== undefined) errors.push(...(await many(ids, (done) => (progress.value = { done, of: ids.length }))));
  const work = async (): Promise<void> => {
    for (let id = left.shift(); id !== undefined; id = left.shift()) {
      try {
        last = await action.call(id, typed);
      } catch (error) {
        errors.push(ids.length === 1 ? textOf(error) : `${id}: ${textOf(error)}`);
      }
      progress.value = { done: ids.length - left.length, of: ids.length };
    }
  };
  await Promise.all(Array.from({ length: ABREAST }, work));
  progress.value = undefined;
  notice.value = told(action, ids.length, errors, last);
  after();
}

function told({ label }: Action, asked: number, errors: readonly string[], last: Done | undefined): Notice {
  if (errors.length === 0 && asked === 1 && last !== undefined) return last;
  const shown = `${errors.slice(0, SHOWN_ERRORS).join("; ")}${errors.length > SHOWN_ERRORS ? "; and more" : ""}`;
  if (asked === 1) return { text: `${label}: ${shown}`, isBad: true };
  const done = `${label}: done for ${count(asked - errors.length, "job")}.`;
  return errors.length === 0 ? { text: done } : { text: `${done} ${errors.length} rejected: ${shown}`, isBad: true };
}
