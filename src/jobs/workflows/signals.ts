// Applies a signal (H40). It ends the wait that is open on its topic, or stays in the run's mailbox until a wait asks for it.

import type { ByteReader } from "../../base/bytes.ts";
import { digest } from "../../base/checksum.ts";
import { utf8Length, signalSizeProblem } from "../../definition/steps.ts";
import { areLarge, USUAL_SIGNAL_SIZE, whichLimit, type RunValueSizes } from "../../migrations/large-values.ts";
import { limits } from "../../limits.ts";
import type { SignalOrder } from "../commandtypes.ts";
import { decodeDefinition, settingsOf } from "../definition.ts";
import { refused, stale, type Reply } from "../reply.ts";
import type { State } from "../state.ts";
import { logOf, valueSizes } from "./rules.ts";
import { findDeadLetter, putDeadLetter, type DeadLetterRow } from "../dead-letters/table.ts";
import { definitionOf } from "../tables/definitionrows.ts";
import { findEnded } from "../tables/endedrows.ts";
import { jobFlags } from "../tables/jobtable.ts";
import type { Mailbox } from "./mailboxes.ts";
import { emptyLog, required, stepCount, type StepLog } from "./step-logs.ts";
import { addJob, additionProblem, definitionIn, findJob } from "../apply/applychanges.ts";
import { setHold } from "../apply/holding.ts";
import { signalOutcome, waitOn } from "./mail.ts";
import { isUnwanted } from "./step-attempts.ts";
import { keepTimeline, openLog } from "./log-lifetime.ts";
import { endTimers, endWait, makeDue } from "./waits.ts";
import { escapeBytes } from "../../definition/large-values.ts";
import { parseClass } from "../../definition/stored.ts";
import { quoted } from "../refusals.ts";

const DIGEST_CHARS = 24;

/** A live run, a dead letter, or a job that has no run yet. */
type Recipient = { readonly slot: number } | { readonly letter: DeadLetterRow } | { readonly job: number };

export function applySignal(state: State, body: ByteReader, index: number): Reply {
  const order = JSON.parse(body.string()) as SignalOrder;
  const { jobId, namespace, startAtMs } = order;
  let job = findJob(state, jobId);
  const ended = job === 0 ? findEnded(state, jobId) : undefined;
  const endedSpec = ended && settingsOf(decodeDefinition(ended.definition));
  const found = endedSpec ? endedSpec.namespace : job === 0 ? undefined : state.spaceOf(job).name;
  // The sender's permissions were checked for another job.
  if (found !== undefined && found !== namespace) return stale;
  if (found === undefined) {
    if (startAtMs === undefined) {
      return namespace === "" ? (sizeProblem(valueSizes(state, undefined), order) ?? refused("no_such_job")) : stale;
    }
    const added = { jobId, nextDueMs: startAtMs, ...definitionIn(body) };
    const sizes = valueSizes(state, parseClass(added.fields.classText));
    const problem = sizeProblem(sizes, order) ?? roomProblem(state, sizes, undefined, order) ?? additionProblem(state, added, 0);
    if (problem !== undefined) return problem;
    addJob(state, added, index, (own) => void (job = own));
  }
  const recipient = recipientOf(state, job, order);
  const spec = "slot" in recipient ? state.classOfLive(recipient.slot) : job === 0 ? endedSpec?.class : state.classOf(job).spec;
  const sizes = valueSizes(state, spec);
  const problem = sizeProblem(sizes, order) ?? ("kind" in recipient ? recipient : deliver(state, recipient, order, sizes));
  if (problem !== undefined) return problem;
  if (order.hold !== undefined) setHold(state, job, order.hold);
  return { kind: "done", status: found === undefined ? "submitted" : "signalled", jobId, sequence: undefined, index };
}

function recipientOf(state: State, job: number, { jobId, sequence }: SignalOrder): Recipient | Reply {
  const { jobs } = state;
  const isOneOff = job === 0 || (jobs.has(job, jobFlags.oneShot) && !state.everyNode.isParent(job));
  if (sequence === undefined && !isOneOff) return refused("signal_needs_run", { jobId });
  const slot = runOf(state, job, sequence);
  if (slot !== 0) return isUnwanted(state, slot) ? refused("run_being_cancelled", { jobId }) : { slot };
  if (sequence === undefined && job !== 0 && hasRunAhead(state, job)) return { job };
  const letter = findDeadLetter(state, jobId);
  const isMeant = (own: number): boolean => sequence === undefined || own === sequence || isKnownAs(state.steps.find(own), sequence);
  if (letter !== undefined && letter.sequence !== 0 && isMeant(letter.sequence)) return { letter };
  return sequence === undefined ? refused("job_takes_no_signal", { jobId }) : refused("run_takes_no_signal");
}

/** The two differ if the run was resumed before state version 8. */
function isKnownAs(log: StepLog | undefined, sequence: number): boolean {
  return log?.root === sequence || log?.extras?.firstRun === sequence;
}

/** A paused job has no due time, and stays in the table even after its run has ended. */
function hasRunAhead(state: State, job: number): boolean {
  const { jobs } = state;
  if (jobs.has(job, jobFlags.held)) return false;
  if (!jobs.has(job, jobFlags.paused)) return jobs.dueAtMs[job] !== 0;
  const { schedule } = settingsOf(definitionOf(state, job));
  return schedule.kind !== "at" || schedule.atMs > (jobs.lastAtMs[job] as number);
}

/** The run with this sequence number, or the redrive that has resumed it. Without one, the job's newest run that isn't replaced. */
function runOf(state: State, job: number, sequence: number | undefined): number {
  const { jobs, live } = state;
  const own = sequence === undefined ? 0 : live.find(sequence);
  if (own !== 0) return live.job[own] === job ? own : 0;
  let slot = job && (jobs.liveHead[job] as number);
  for (let left: number = limits.repeatCheckRunsMax; slot !== 0 && left > 0; slot = live.nextOfJob[slot] as number, left--) {
    if (sequence === undefined ? !live.isReplaced(slot) : isKnownAs(logOf(state, slot), sequence)) return slot;
  }
  return 0;
}

function deliver(state: State, recipient: Recipient, order: SignalOrder, sizes: RunValueSizes): Reply | undefined {
  const { mailboxes, steps, ties, live } = state;
  const { jobId, namespace } = order;
  const before =
    "slot" in recipient ? logOf(state, recipient.slot) : "letter" in recipient ? logOfLetter(state, recipient.letter) : undefined;
  const key = "job" in recipient ? ties.of(recipient.job).mailbox : before?.extras?.mailbox;
  const mailbox = key === undefined ? mailboxes.create(namespace, state.appliedIndex) : mailboxes.find(key);
  if (order.id !== undefined && mailbox.ids.includes(shortDigest(order.id))) return undefined;
  const problem = roomProblem(state, sizes, mailbox, order);
  if (problem !== undefined) return problem;
  if (areLarge(sizes)) mailbox.bytes += escapeBytes(order.value);
  if ("job" in recipient) {
    if (key === undefined) ties.change(recipient.job, { mailbox: mailbox.key });
    return void receive(state, mailbox, undefined, order);
  }
  const sequence = "slot" in recipient ? (live.sequence[recipient.slot] as number) : recipient.letter.sequence;
  const log = before ?? ("slot" in recipient ? openLog(state, recipient.slot) : emptyLog(namespace, sequence));
  log.extras = { ...log.extras, mailbox: mailbox.key };
  const outcomes = stepCount(log);
  endTimers(state, log);
  receive(state, mailbox, log, order);
  steps.write(sequence, log);
  if ("slot" in recipient) return void (stepCount(log) > outcomes && makeDue(state, recipient.slot));
  if (before === undefined) putDeadLetter(state, jobId, { ...recipient.letter, steps: { count: 0 } }, false);
  keepTimeline(state, sequence, log);
  return undefined;
}

function logOfLetter({ steps }: State, letter: DeadLetterRow): StepLog | undefined {
  return letter.steps && required(steps.find(letter.sequence));
}

/** Comes before any other refusal. */
function sizeProblem(sizes: RunValueSizes, { value }: SignalOrder): Reply | undefined {
  const message = sizes === "before" ? undefined : signalSizeProblem(value, sizes === "usual" ? USUAL_SIGNAL_SIZE : undefined);
  return message === undefined ? undefined : { kind: "refused", ...quoted("too_large", message, "value") };
}

function roomProblem(
  state: State,
  sizes: RunValueSizes,
  mailbox: Mailbox | undefined,
  { namespace, value }: SignalOrder,
): Reply | undefined {
  const { count = 0, bytes = 0 } = mailbox ?? {};
  if (count >= limits.signalsMax) return refused("too_many_signals", { max: limits.signalsMax });
  const [maxBytes, escaped] = areLarge(sizes) ? [limits.largeValuesMaxBytes, escapeBytes(value)] : [limits.signalsMaxBytes, 0];
  if (bytes + utf8Length(value) + escaped > maxBytes) return refused("too_many_signal_bytes", { max: maxBytes, which: whichLimit[sizes] });
  const quota = state.groups.spaces.get(namespace)?.stepQuota?.stepBytes ?? Number.POSITIVE_INFINITY;
  const isFull = value !== "" && state.steps.usageOf(namespace).bytes >= quota;
  return isFull ? refused("step_quota_reached", { namespace, max: quota }) : undefined;
}

function shortDigest(id: string): string {
  return digest(id).slice(0, DIGEST_CHARS);
}

function receive(state: State, mailbox: Mailbox, log: StepLog | undefined, { topic, value, id: own }: SignalOrder): void {
  const { mailboxes, clockMs } = state;
  const [bytes, id] = [utf8Length(value), own && shortDigest(own)];
  mailbox.count++;
  mailbox.bytes += bytes;
  if (id) mailbox.ids.push(id);
  const wait = log && waitOn(log, topic);
  if (wait !== undefined) endWait(state, log as StepLog, wait, signalOutcome(topic, value));
  else mailboxes.add(mailbox, { number: ++mailbox.last, topic, atMs: clockMs, bytes, ...(id && { id }) }, value);
  mailboxes.write(mailbox);
  mailboxes.received++;
}
