// Sends the rows of the table pawl_outbox (docs/outbox.md). A row is deleted only after Pawl has confirmed it, so it may be sent again
// after a crash. Two rows for the same job are never sent in the same round, so a resent row can't undo a later row.
// A row that has a later one leaves its job on hold, so the job starts only after its last row (H28i).
// An erasure has a round to itself, so that a resent one can't take what a later row has added.

import { messageOf, PawlError } from "../../base/errors.ts";
import { isObject, orElse } from "../../base/values.ts";
import { worthRetrying } from "../../client/caller.ts";
import { eraseAll, runningIn, type EraseOutcome, type EraseSelection } from "../../client/erasures.ts";
import { isGatewayRefusal } from "../../client/failure.ts";
import { libraryLimits } from "../../limits/library.ts";
import type { JobChanges } from "../batches.ts";
import { checkDatabase, ignoreIdleErrors, withSenderLock, type RunSql, type SenderLock } from "./databases.ts";
import { checkLabel, erasedJobs } from "../erasures.ts";
import { checkNames, ErasureIncomplete, hasCode, invalid, isBeingCancelled } from "../errors.ts";
import { orderKeyOf } from "../fields.ts";
import { referenceOf } from "../ids.ts";
import type { ClusterLink } from "../link.ts";
import { ascii, ERASURE_ROW, type Instructions } from "./writer.ts";
import { COUNTED_FROM } from "../schedule-fields.ts";
import { isMailboxFull, sendSignal } from "../signals.ts";
import type { OutboxDatabase, OutboxTotals } from "../types.ts";

/** `isFollowed` means that the job has a later row. */
type Row = DeferrableRow & { isFollowed: boolean };
/** `blocked` counts the rows that a proxy has refused on their own. */
type Round = { readonly count: number; readonly sent: string[]; blocked: number; obstacle?: unknown };
/** Why each row that Pawl hasn't confirmed failed. */
type Failures = Map<Row, unknown>;

const ERROR_MAX_CHARS = 1_000;
const FAILURES_PER_WARNING = 30;
/** After so many rows that a proxy refuses on their own, it probably refuses everything. */
const BLOCKED_ROWS_MAX = 3;
// oxfmt-ignore
const INSTRUCTIONS = [
  "if_exists", "at_latest", "declare_type", "idempotency_key", "cancel", "running", "final", "restart", "keep_signals", "signal", "due_now",
];

export class OutboxSender {
  private readonly link: ClusterLink;
  private readonly changes: JobChanges;
  private readonly deferred: DeferredRows;
  private readonly totals: OutboxTotals = { sent: 0, refused: 0 };

  constructor(link: ClusterLink, changes: JobChanges) {
    this.link = link;
    this.changes = changes;
    this.deferred = new DeferredRows(link);
  }

  async run(database: OutboxDatabase, once: boolean, stop: AbortSignal): Promise<OutboxTotals> {
    checkDatabase(database);
    ignoreIdleErrors(database);
    for (let failures = 0; !stop.aborted;) {
      try {
        if (!once) this.deferred.releaseIfDue();
        const { count, obstacle } = await withSenderLock(database, this.link.system, stop, (lock) => this.round(lock));
        if (hasCode(obstacle, "capacity")) await this.finishHeldJobs(database, stop);
        if (obstacle !== undefined) throw obstacle;
        failures = 0;
        if (count > 0) continue;
        if (once && this.deferred.reason !== undefined) throw this.deferred.reason;
        if (once) break;
        await this.link.sleep(libraryLimits.outboxPollMs, stop);
      } catch (error) {
        if (once) throw error;
        if (stop.aborted) break;
        if (failures++ % FAILURES_PER_WARNING === 0)
          this.link.options.warn(`can't send the outbox, and will keep trying: ${messageOf(error)}`);
        await this.link.sleep(libraryLimits.outboxRetryMs, stop);
      }
    }
    return this.totals;
  }

  /** Jobs on hold may fill the very quota that the next row waits for, so their remaining rows go ahead of it. */
  private async finishHeldJobs(database: OutboxDatabase, stop: AbortSignal): Promise<void> {
    const jobIds = (await this.changes.jobsOnHold(libraryLimits.outboxRowsMax)) ?? [];
    while (jobIds.length > 0 && !stop.aborted) {
      const { count, obstacle } = await withSenderLock(database, this.link.system, stop, (lock) => this.round(lock, jobIds));
      if (count === 0 || obstacle !== undefined) return;
    }
  }

  /**
   * Sends one batch of rows. An error that stops the batch is returned as `obstacle` instead of being thrown, so that the rows that were
   * already sent are still deleted.
   */
  private async round(lock: SenderLock, jobIds?: readonly string[]): Promise<Round> {
    const rows = await nextRows(lock.sql, [...this.deferred.jobIds], jobIds);
    const canHold = rows.some((row) => row.isFollowed) && (await lock.whileHeld(() => this.changes.jobsOnHold(1))) !== undefined;
    const holding = canHold ? this.changes.holding() : this.changes;
    const round: Round = { count: rows.length, sent: [], blocked: 0 };
    for (const group of concurrentGroups(rows)) {
      const free = group.filter((row) => !this.deferred.holdsBack(row));
      if (free[0]?.jobId.startsWith(ERASURE_ROW) === true) await this.sendErasure(lock, free[0], round);
      else if (free.length > 0 && round.obstacle === undefined) await this.sendGroup(lock, free, holding, round);
    }
    if (this.deferred.isFull) round.obstacle ??= this.deferred.reason;
    if (round.sent.length > 0) await lock.sql(`DELETE FROM pawl_outbox WHERE id IN (${placeholders(round.sent)})`, ...round.sent);
    this.totals.sent += round.sent.length;
    return round;
  }

  /** A proxy refuses a whole batch for one row that it dislikes, so each row of such a batch then gets a request of its own. */
  private async sendGroup({ sql, whileHeld }: SenderLock, group: readonly Row[], holding: JobChanges, round: Round): Promise<void> {
    const failures = await whileHeld(() => this.sendAll(group, holding));
    for (const row of group) {
      const isRetried = isBlocked(failures.get(row)) && round.blocked < BLOCKED_ROWS_MAX && round.obstacle === undefined;
      if (isRetried && this.deferred.holdsBack(row)) continue;
      const own = isRetried ? await whileHeld(() => this.sendAll([row], holding)) : failures;
      const failure = own.get(row);
      if (!own.has(row)) round.sent.push(row.id);
      else if (isRowsFault(failure) || (isRetried && hasCode(failure, "too_large"))) await this.refuse(sql, row, failure);
      else if (isBeingCancelled(failure)) this.deferred.add(row, failure);
      else if (isRetried && isBlocked(failure)) this.deferred.add(row, failure);
      else round.obstacle ??= failure;
      if (isRetried && isBlocked(failure) && failure.code !== "too_large") round.blocked++;
    }
  }

  private async sendErasure(lock: SenderLock, row: Row, round: Round): Promise<void> {
    const subjects = new Set<string>();
    try {
      const obstacle = await this.tryErasure(lock, row, subjects);
      if (obstacle === undefined) round.sent.push(row.id);
      else this.deferred.add(row, new PawlError("conflict", obstacle), subjects);
    } catch (error) {
      // Any other conflict means that its jobs kept changing.
      const isFinal = error instanceof ErasureIncomplete || (isRowsFault(error) && !hasCode(error, "conflict"));
      if (isFinal) await this.refuse(lock.sql, row, error);
      else if (isBlocked(error)) this.deferred.add(row, error, subjects);
      else throw error;
    }
  }

  /** Returns what it has to wait for, if anything. `subjects` gets its label and its jobs' ids, since a `set` needn't repeat a label. */
  private async tryErasure({ sql, whileHeld }: SenderLock, { id, text }: Row, subjects: Set<string>): Promise<string | undefined> {
    const { job_id: _, ...selection } = parseRow(text ?? "");
    checkNames(selection, ["label", "namespace", "cancel", "thorough"]);
    checkLabel(selection["label"]);
    subjects.add(selection["label"]);
    const pass = async (more: EraseSelection): Promise<EraseOutcome> => {
      const outcome = await whileHeld(() => eraseAll((call) => this.link.json(call), { ...selection, ...more }));
      for (const jobId of [...outcome.erased, ...outcome.refused.map((each) => each.job_id)]) subjects.add(jobId);
      return outcome;
    };
    const { outboxRowsMax } = libraryLimits;
    const earlier = await sql(`SELECT job_id, job FROM pawl_outbox WHERE error IS NULL AND id < ? LIMIT ${outboxRowsMax}`, id);
    if (earlier.length > 0) await pass({ dry_run: true });
    const theirs = earlier.flatMap(({ job_id: jobId, job }) => subjectsOf({ jobId: String(jobId), text: columnText(job) }));
    if (earlier.length === outboxRowsMax || theirs.some((each) => subjects.has(each as string))) return "it follows a row that waits";
    const outcome = await pass({});
    await deleteRefused(sql, id, selection["namespace"], subjects);
    const running = selection["cancel"] === true ? runningIn(outcome) : undefined;
    return running === undefined ? void erasedJobs(outcome) : `its erasure needs ${running} to end`;
  }

  private async sendAll(rows: readonly Row[], holding: JobChanges): Promise<Failures> {
    const replies = await Promise.allSettled(rows.map((row) => (row.isFollowed ? this.send(row, holding) : this.sendLast(row))));
    return new Map(replies.flatMap((reply, at) => (reply.status === "rejected" ? [[rows[at] as Row, reply.reason]] : [])));
  }

  private async refuse(sql: RunSql, { id, jobId }: Row, error: unknown): Promise<void> {
    const reason = ascii(messageOf(error).slice(0, ERROR_MAX_CHARS));
    this.link.options.warn(`outbox row ${id}, for the job ${ascii(jobId)}, was refused: ${reason}`);
    await sql("UPDATE pawl_outbox SET error = ? WHERE id = ?", reason, id);
    this.totals.refused++;
  }

  /** A job's last row ends its hold. If that row is refused, the job goes on as the earlier rows left it. */
  private async sendLast(row: Row): Promise<void> {
    const { id } = referenceOf(row.jobId);
    try {
      await this.send(row, this.changes);
    } catch (error) {
      if (isRowsFault(error)) await this.changes.release(id);
      throw error;
    }
  }

  private async send({ jobId, text, isFollowed }: Row, changes: JobChanges): Promise<unknown> {
    const { id } = referenceOf(jobId);
    if (text === null) return changes.remove(id, "?dependants=cancel");
    const { pawl = {}, ...fields } = parseRow(text);
    checkNames(pawl, INSTRUCTIONS, "pawl");
    const { if_exists: mode, cancel, running, final, declare_type: declaresType, idempotency_key: key } = pawl as Instructions;
    const isSignal = (pawl as Instructions).signal === true;
    const needsKey = key !== undefined || mode === "replace" || mode === "keep_unfinished" || isSignal;
    if (needsKey && !(typeof key === "string" && /^[ -~]+$/.test(key))) {
      throw invalid("pawl.idempotency_key", "expected a unique ASCII text");
    }
    if (isSignal) {
      const { job_id: _, ...signal } = fields;
      return sendSignal(this.link, id, false, signal, key, `?hold=${changes !== this.changes}`);
    }
    const job = { ...fields, job_id: id };
    if (cancel === true) return changes.cancel(id, { running: running === true, final: final === true }, key);
    // A plain create doesn't touch a job that exists, not even its hold.
    if (mode === undefined) return (await changes.create(job)).status === "kept" && !isFollowed ? changes.release(id) : undefined;
    if (mode === "keep") return changes.keep(job, { declaresType: declaresType === true });
    const clock = (pawl as Instructions).due_now === true && { [COUNTED_FROM]: this.link.system.wallMs() };
    if (mode === "replace") return changes.replace({ ...job, ...clock }, pawl as Instructions);
    if (mode === "keep_unfinished") return changes.keepUnfinished(job, pawl as Instructions);
    throw invalid("pawl.if_exists", 'expected "keep" or "replace", or "keep_unfinished"');
  }
}

/** Deletes the rows before an erasure that have that person's data, and stayed because Pawl refused them. */
async function deleteRefused(sql: RunSql, erasureId: string, namespace: unknown, subjects: ReadonlySet<unknown>): Promise<void> {
  const query = `SELECT id, job_id, job FROM pawl_outbox WHERE error IS NOT NULL AND id < ? ORDER BY id DESC`;
  const before = (id: string): ReturnType<RunSql> => sql(`${query} LIMIT ${libraryLimits.outboxRowsMax}`, id);
  for (let rows = await before(erasureId); rows.length > 0; rows = await before(String(rows.at(-1)?.["id"]))) {
    for (const { id, job_id: jobId, job } of rows) {
      const text = columnText(job);
      const own = orElse(() => parseRow(text ?? "")["namespace"], undefined) ?? namespace;
      const isTheirs = own === (namespace ?? own) && subjectsOf({ jobId: String(jobId), text }).some((each) => subjects.has(each));
      if (isTheirs) await sql("DELETE FROM pawl_outbox WHERE id = ?", String(id));
    }
  }
}

function isBlocked(error: unknown): error is PawlError {
  return isGatewayRefusal(error) && !worthRetrying.has(error.code);
}

function placeholders(values: readonly string[]): string {
  return values.map(() => "?").join(", ");
}

/** Returns the oldest rows, up to an erasure or the first job that appears twice. With `jobIds`, it leaves out the other jobs. */
async function nextRows(sql: RunSql, deferred: readonly string[], jobIds: readonly string[] = []): Promise<Row[]> {
  const { outboxRowsMax } = libraryLimits;
  const pending = (ids: readonly string[], or = ""): string =>
    `FROM pawl_outbox WHERE error IS NULL${ids.length === 0 ? "" : ` AND (job_id IN (${placeholders(ids)})${or})`}`;
  const from = pending(jobIds, ` OR job_id LIKE '${ERASURE_ROW}%'`);
  const others = deferred.length === 0 ? "" : ` AND job_id NOT IN (${placeholders(deferred)})`;
  const page = await sql(`SELECT id, job_id, job ${from}${others} ORDER BY id LIMIT ${outboxRowsMax}`, ...jobIds, ...deferred);
  const rows = new Map<string, Row>();
  for (const { id, job_id: jobId, job } of page) {
    const isErasure = String(jobId).startsWith(ERASURE_ROW);
    if (rows.has(String(jobId)) || (isErasure && rows.size > 0)) break;
    const text = columnText(job);
    const order = { keys: orderKeysIn(text ?? ""), hasUpstreams: text?.includes('"depends_on"') === true };
    rows.set(String(jobId), { id: String(id), jobId: String(jobId), text, isFollowed: false, ...order });
    if (isErasure) return [...rows.values()];
  }
  const markFollowed = (later: typeof page): void => {
    for (const row of later.map(({ job_id: jobId }) => rows.get(String(jobId)))) if (row !== undefined) row.isFollowed = true;
  };
  markFollowed(page.slice(rows.size));
  const unsure = page.length < outboxRowsMax ? [] : [...rows.values()].filter((row) => !row.isFollowed).map((row) => row.jobId);
  if (unsure.length > 0) markFollowed(await sql(`SELECT job_id ${pending(unsure)} AND id > ?`, ...unsure, String(page.at(-1)?.["id"])));
  return [...rows.values()];
}

/** Returns a column's value as text. If the column's type is JSON, the driver has already parsed the value. */
function columnText(value: unknown): string | null {
  if (value === null || typeof value === "string") return value;
  return value instanceof Uint8Array ? new TextDecoder().decode(value) : JSON.stringify(value);
}

/**
 * Groups rows that can be sent concurrently. A cancellation or a job with dependencies gets its own group, because its order matters. Rows
 * with one concurrency key share a group only if they go through the same batches, which keep their order.
 */
function concurrentGroups(rows: readonly Row[]): Row[][] {
  const groups: Row[][] = [[]];
  const lastWithKey = new Map<string, { readonly group: number; readonly isBatched: boolean }>();
  for (const row of rows) {
    if (row.text === null || row.hasUpstreams || row.text.includes('"cancel"')) {
      groups.push([row], []);
      continue;
    }
    const { keys } = row;
    const isBatched = !row.isFollowed && !row.text.includes('"idempotency_key"');
    const earlier = keys.map((key) => lastWithKey.get(key));
    if (earlier.some((last) => last?.group === groups.length && !(isBatched && last.isBatched))) groups.push([]);
    groups.at(-1)?.push(row);
    for (const key of keys) lastWithKey.set(key, { group: groups.length, isBatched });
  }
  return groups;
}

/** A signal's row has its job in `start`. A row that can't be read is refused later. */
function orderKeysIn(text: string): string[] {
  const row: unknown = text.includes('"concurrency_key"') && orElse(() => JSON.parse(text), undefined);
  return isObject(row) ? [row, row["start"]].filter(isObject).flatMap((job) => orderKeyOf(job) ?? []) : [];
}

function parseRow(text: string): Readonly<Record<string, unknown>> {
  try {
    const value: unknown = JSON.parse(text);
    if (!isObject(value)) throw new Error("expected a JSON object");
    // Reject numbers that JavaScript would round. A program in another language may have written a very large integer to the row.
    const numbers = text.replaceAll(/"[^"\\]*(?:\\.[^"\\]*)*"/g, "").match(/\d[\d.eE+-]*/g) ?? [];
    const changed = numbers.find((each) => (/^\d+$/.test(each) ? String(Number(each)) !== each : !Number.isFinite(Number(each))));
    if (changed !== undefined) throw new Error(`${changed} has too many digits for a JSON number; store it as a string`);
    return value;
  } catch (error) {
    throw invalid("job", messageOf(error));
  }
}

function isRowsFault(error: unknown): boolean {
  if (isGatewayRefusal(error) || isBeingCancelled(error)) return false;
  if (!(error instanceof PawlError) || error.outcome === "unknown" || worthRetrying.has(error.code)) return false;
  return isMailboxFull(error) || !hasCode(error, "capacity", "disk_full", "upgrade_pending", "unauthorized", "config", "io");
}

// The outbox rows that must wait while others go on: a proxy refuses them, or a cancelled attempt hasn't ended. Rows that have to follow
// one wait with it. After a few seconds, all are tried again in their order.

/** `text` is null in a row that cancels a job and its dependants. */
type DeferrableRow = {
  readonly id: string;
  readonly jobId: string;
  readonly text: string | null;
  readonly keys: readonly string[];
  readonly hasUpstreams: boolean;
};

/** What an erasure may share with the row: its job's id, and its labels as in "user=42". A signal's row has its job in `start`. */
function subjectsOf({ jobId, text }: Pick<DeferrableRow, "jobId" | "text">): unknown[] {
  const row: unknown = orElse(() => JSON.parse(text ?? ""), undefined);
  if (!isObject(row)) return [jobId];
  const labels = [row, row["start"]].filter(isObject).flatMap((job) => Object.entries(job["labels"] ?? {}));
  return [jobId, row["label"], ...labels.map((pair) => pair.join("="))];
}

class DeferredRows {
  readonly jobIds = new Set<string>();
  /** Why the first of them waits. */
  reason: PawlError | undefined;
  private readonly link: ClusterLink;
  private readonly keys = new Set<string>();
  /** The labels and job ids of the erasures that wait. */
  private readonly erasing = new Set<unknown>();
  private sinceMs = 0;
  private warnedAtMs = Number.NEGATIVE_INFINITY;

  constructor(link: ClusterLink) {
    this.link = link;
  }

  get isFull(): boolean {
    return this.jobIds.size >= libraryLimits.outboxRowsMax;
  }

  add(row: DeferrableRow, { code, message, reason }: PawlError, erasing: Iterable<string> = []): void {
    this.include(row);
    for (const subject of erasing) this.erasing.add(subject);
    this.sinceMs = this.link.system.monotonicMs();
    this.reason ??= new PawlError(code, `row ${row.id} waits: ${message}`, { reason });
    if (this.sinceMs - this.warnedAtMs < libraryLimits.outboxWarnMs) return;
    this.warnedAtMs = this.sinceMs;
    this.link.options.warn(`outbox ${this.reason.message}`);
  }

  /** Defers the row if it has to follow a deferred one. */
  holdsBack(row: DeferrableRow): boolean {
    if (this.reason === undefined) return false;
    const isErased = this.erasing.size > 0 && subjectsOf(row).some((subject) => this.erasing.has(subject));
    const mustFollow = isErased || row.hasUpstreams || row.keys.some((key) => this.keys.has(key));
    if (mustFollow) this.include(row);
    return mustFollow;
  }

  releaseIfDue(): void {
    if (!this.isFull && this.link.system.monotonicMs() - this.sinceMs < libraryLimits.outboxDeferMs) return;
    this.jobIds.clear();
    this.keys.clear();
    this.erasing.clear();
    this.reason = undefined;
  }

  private include({ jobId, keys }: DeferrableRow): void {
    this.jobIds.add(jobId);
    for (const key of keys) this.keys.add(key);
  }
}
