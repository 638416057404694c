// Moves signals from a run's mailbox into its step log, and a mailbox from one owner to the next (H40).

import { stepNameProblem, utf8Length } from "../../definition/steps.ts";
import type { SignalOutcome } from "../../definition/workflows.ts";
import { limits } from "../../limits.ts";
import type { State } from "../state.ts";
import { runKind } from "../tables/livetable.ts";
import type { Mailbox, Mailboxes } from "./mailboxes.ts";
import type { LoggedStep, OpenWait, StepLog } from "./step-logs.ts";
import { waitsOf } from "./rules.ts";
import { endWait } from "./waits.ts";
import { supports } from "../../base/state-versions.ts";

const NAMED_MAX = 5;

export function signalOutcome(topic: string, value: string): string {
  return JSON.stringify({ topic, value } satisfies SignalOutcome);
}

export function waitOn(log: StepLog, topic: string): OpenWait | undefined {
  return waitsOf(log).find(({ topics }) => topics?.includes(topic));
}

export function topicProblem(log: StepLog, topics: readonly string[]): string | undefined {
  if (topics.length === 0 || topics.length > limits.topicsPerWaitMax) return `expected 1 to ${limits.topicsPerWaitMax} topics`;
  const badName = topics.map((topic) => stepNameProblem(topic, "a topic")).find((problem) => problem !== undefined);
  if (badName !== undefined) return badName;
  const topic = topics.find((each) => waitOn(log, each) !== undefined);
  if (topic === undefined) return undefined;
  const advice = "The loser of a race stays open, so use waitFor's own timeout instead of a sleep";
  return `"${waitOn(log, topic)?.name}" is already waiting on the topic ${topic}. ${advice}`;
}

/**
 * Ends a wait that has just been opened, if a signal came before it, and before the time that it asked for, which may have passed. The
 * caller must write the log afterward.
 */
export function readEarlySignal(state: State, log: StepLog, wait: OpenWait, untilMs = Number.POSITIVE_INFINITY): void {
  const { mailboxes } = state;
  const mailbox = log.extras?.mailbox === undefined ? undefined : mailboxes.find(log.extras.mailbox);
  const signal = mailbox?.unread.find(({ topic, atMs }) => atMs < untilMs && wait.topics?.includes(topic));
  if (mailbox === undefined || signal === undefined) return;
  endWait(state, log, wait, signalOutcome(signal.topic, mailboxes.valueOf(mailbox, signal)));
  mailboxes.take(mailbox, signal);
  mailboxes.write(mailbox);
}

/** The topics of the signals that no attempt has received: those in the mailbox, and those that reached the log too late. */
export function unreadTopics({ mailboxes, steps }: State, log: StepLog): string[] {
  const { mailbox, told = 0 } = log.extras ?? {};
  if (mailbox === undefined) return [];
  const late = steps.stepsFrom(log, told).filter(({ kind, value }) => kind === "signal" && value !== "");
  return [...late.map(({ value }) => JSON.parse(value) as SignalOutcome), ...mailboxes.find(mailbox).unread].map(({ topic }) => topic);
}

export function unreadNote(topics: readonly string[]): string | undefined {
  if (topics.length === 0) return undefined;
  const names = [...new Set(topics)];
  const count = topics.length === 1 ? "1 signal was" : `${topics.length} signals were`;
  return `${count} never read: ${names.slice(0, NAMED_MAX).join(", ")}${names.length > NAMED_MAX ? ", ..." : ""}`;
}

/** Takes the mailbox from a run's log, for a run that starts over. It keeps the signals that weren't read, and the newest ids. */
export function salvageMailbox(state: State, sequence: number): string | undefined {
  const { mailboxes, steps } = state;
  const log = steps.find(sequence);
  if (log?.extras?.mailbox === undefined) return undefined;
  const mailbox = mailboxes.find(log.extras.mailbox);
  putBack(mailboxes, mailbox, steps.stepsFrom(log, log.extras.told ?? 0));
  const bytes = mailbox.unread.reduce((sum, signal) => sum + signal.bytes, 0);
  const known = supports(state, "signalsOfKeys") ? mailbox.ids.slice(-limits.signalsMax) : [];
  const ids = [...mailbox.unread.flatMap(({ id }) => (id === undefined || known.includes(id) ? [] : id)), ...known];
  mailboxes.write({ ...mailbox, count: mailbox.unread.length, bytes, ids });
  steps.write(sequence, { ...log, extras: { ...log.extras, mailbox: undefined } });
  return mailbox.key;
}

/** Puts the signals among these outcomes before the unread ones. */
function putBack(mailboxes: Mailboxes, mailbox: Mailbox, outcomes: readonly LoggedStep[]): void {
  const unread = mailbox.unread.splice(0);
  for (const { kind, value, endAtMs } of outcomes) {
    if (kind !== "signal" || value === "") continue;
    const { topic, value: text } = JSON.parse(value) as SignalOutcome;
    const bytes = utf8Length(text);
    mailboxes.add(mailbox, { number: ++mailbox.last, topic, atMs: endAtMs, bytes }, text);
    mailbox.count++;
    mailbox.bytes += bytes;
  }
  mailbox.unread.push(...unread);
}

/** Called when a run is cancelled. A restart may have stopped its attempt between getting a signal and doing anything about it. */
export function passOnUnhandled({ mailboxes, steps }: State, log: StepLog): void {
  const { passedMailbox, told } = log.extras ?? {};
  if (passedMailbox === undefined || !mailboxes.has(passedMailbox)) return;
  const [stored, mailbox] = [steps.stepsOf(log), mailboxes.find(passedMailbox)];
  const calls = [...stored, ...waitsOf(log).filter(({ kind }) => kind !== "retry")];
  putBack(mailboxes, mailbox, stored.slice(Math.max(0, ...calls.map(({ after }, at) => after ?? at)), told));
  mailboxes.write(mailbox);
}

/** Called before a set cancels a run that hasn't begun. Its signals wait for the job's next run. */
export function keepSignals(state: State, slot: number): void {
  const { live, ties } = state;
  const job = live.job[slot] as number;
  if (live.attempt[slot] !== 0 || live.kindOf(slot) === runKind.plain || ties.has(job, "mailbox")) return;
  const mailbox = salvageMailbox(state, live.sequence[slot] as number);
  if (mailbox !== undefined) ties.change(job, { mailbox });
}
