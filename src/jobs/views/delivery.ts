// An alert's delivery status: which events are stuck and why, and whether a recent message was late.

import { limits } from "../../limits.ts";
import { countEvents, type News } from "../about.ts";
import { lastErrorOf } from "../alerts/messages.ts";
import type { AlertView } from "../followups.ts";
import { messageOf } from "../alerts/retries.ts";
import type { State } from "../state.ts";
import type { AlertRow } from "../alerts/table.ts";
import { findDeadLetter } from "../dead-letters/table.ts";
import { definitionOf } from "../tables/definitionrows.ts";
import { jobFlags } from "../tables/jobtable.ts";
import { executionWaitsFor, jobWaitsFor, eligibleNodes } from "./waiting.ts";

type Delivery = Pick<AlertView, "error" | "undelivered" | "late">;
type Message = { readonly slot: number; readonly news: News };

export function deliveryOf(state: State, job: number, alert: AlertRow): Delivery {
  const messages = liveMessages(state, job);
  const unsent = [...messages.map(({ news }) => news), ...(alert.events.length === 0 ? [] : [alert])];
  const error = attemptError(state, messages) ?? alert.undelivered?.error ?? letterError(state, job) ?? obstacle(state, job, messages);
  const { late } = alert;
  const recent = late !== undefined && state.clockMs - late.atMs < limits.alertLateShownMs ? { late } : {};
  if (error === undefined) return recent;
  if (unsent.length === 0) return { ...recent, error };
  const count = unsent.reduce((sum, news) => sum + countEvents(news), 0);
  const sinceMs = Math.min(...unsent.map(({ events }) => events[0]?.atMs ?? state.clockMs));
  const attemptsAtMs = messages.map(({ slot }) => (state.occupies(slot) ? state.clockMs : (state.live.timerAtMs[slot] as number)));
  const nextAttemptAtMs = attemptsAtMs.length > 0 ? Math.min(...attemptsAtMs) : (state.jobs.dueAtMs[job] as number) || state.clockMs;
  return { ...recent, error, undelivered: { count, sinceMs, nextAttemptAtMs } };
}

/** Newest first. */
function liveMessages(state: State, job: number): Message[] {
  const { jobs, live } = state;
  const messages: Message[] = [];
  let slot = jobs.liveHead[job] as number;
  for (let looked = 0; slot !== 0 && looked < limits.alertMessagesShownMax; looked++) {
    const news = messageOf(state, live.sequence[slot] as number);
    if (news !== undefined) messages.push({ slot, news });
    slot = live.nextOfJob[slot] as number;
  }
  return messages;
}

function attemptError(state: State, messages: readonly Message[]): string | undefined {
  const errors = messages.map(({ slot, news }) => lastErrorOf(state, state.live.sequence[slot] as number) ?? news.undelivered?.error);
  return errors.find((error) => error !== undefined);
}

function letterError(state: State, job: number): string | undefined {
  return state.jobs.has(job, jobFlags.dead) ? findDeadLetter(state, definitionOf(state, job).jobId)?.error : undefined;
}

/** Explains why the alert can't start sending its message. A short wait for a slot isn't reported. */
function obstacle(state: State, job: number, messages: readonly Message[]): string | undefined {
  const oldest = messages.at(-1)?.slot;
  const dueMs = (oldest === undefined ? state.jobs.dueAtMs[job] : state.live.scheduledAtMs[oldest]) as number;
  if (dueMs === 0 || (oldest !== undefined && state.occupies(oldest))) return undefined;
  if (eligibleNodes(state, state.classOf(job).spec).length === 0) return "no available node can send it";
  if (state.clockMs - dueMs < limits.alertLateMs) return undefined;
  return (oldest === undefined ? jobWaitsFor(state, job) : executionWaitsFor(state, oldest))?.text;
}
