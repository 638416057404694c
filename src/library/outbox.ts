// Writes and sends the rows of the table pawl_outbox (docs/outbox.md). A row is deleted only after Pawl has confirmed it, so it may be sent
// again after a crash. Two rows for the same job are never sent in the same round, so a resent row can't undo a later row.
// A row that has a later one leaves its job on hold, so the job starts only after its last row (H28i).

import { asksForDryRun } from "../base/dry-run.ts";
import { PawlError, messageOf } from "../base/errors.ts";
import { outboxReceipt } from "../base/outbox-receipts.ts";
import { isObject, orElse } from "../base/values.ts";
import { worthRetrying } from "../client/caller.ts";
import { libraryLimits } from "../limits/library.ts";
import { orderKeyOf } from "./fields.ts";
import type { JobChanges, ReplaceParameters, WireJob } from "./changes.ts";
import { checkDatabase, isOrmPool, isBuilder, sqlOn, withSenderLock, type RunSql } from "./databases.ts";
import { checkNames, hasCode, invalid } from "./errors.ts";
import { randomId, referenceOf } from "./ids.ts";
import type { ClusterLink } from "./link.ts";
import { idOf, isFinal, prepareJob, prepareSet, stopsRunning } from "./prepare.ts";
import type { EnqueueOptions, JobDefinition, JobOutbox, JobReference, OutboxDatabase, OutboxTotals, OutboxTransaction } from "./types.ts";
import { isUnique } from "./fields.ts";
import { isMailboxFull, prepareSignal, sendSignal } from "./signals.ts";
import type { SignalSender } from "./workflow-types.ts";

type Instructions = ReplaceParameters & {
  readonly if_exists?: string;
  readonly cancel?: boolean;
  readonly running?: boolean;
  readonly signal?: boolean;
};
/** `text` is null in a row that cancels a job and its dependants. `isFollowed` means that the job has a later row. */
type Row = { readonly id: string; readonly jobId: string; readonly text: string | null; isFollowed: boolean };

const UNEXECUTED = "your function returned a query builder, which inserts nothing unless you add .execute()";
const ERROR_MAX_CHARS = 1_000;
const FAILURES_PER_WARNING = 30;

/** Escapes everything but printable ASCII, so that the text can be stored whatever the column's character set is. */
function ascii(text: string): string {
  return text.replaceAll(/[^ -~]/g, (char) => `\\u${char.charCodeAt(0).toString(16).padStart(4, "0")}`);
}

export function outboxOn(link: ClusterLink, transaction: OutboxTransaction): JobOutbox & SignalSender {
  // The transactions of Knex and postgres.js are functions too, but calling them with a row wouldn't insert it.
  if (typeof transaction === "function" && ("raw" in transaction || "unsafe" in transaction)) {
    throw invalid("transaction", 'pass a function that inserts the row, like (row) => trx("pawl_outbox").insert(row)');
  }
  if (isOrmPool(transaction)) {
    link.warnOnce(
      "pool",
      "outbox() got a DataSource or its manager, so its rows survive a rollback; pass your transaction's EntityManager",
    );
  }
  const write = async ({ job_id: id, ...fields }: WireJob, pawl: Instructions): Promise<JobReference> => {
    const job = ascii(JSON.stringify({ ...fields, pawl }));
    const receipt = pawl.idempotency_key ?? outboxReceipt(link.system.wallMs());
    if (typeof transaction !== "function") await sqlOn(transaction)("INSERT INTO pawl_outbox (job_id, job) VALUES (?, ?)", id, job);
    else {
      const returned = transaction({ job_id: id, job });
      // A builder doesn't show whether it has run. Refuse it only if the function neither waited for anything nor called `execute`.
      if (isBuilder(returned) && !String(transaction).includes(".execute")) throw invalid("transaction", UNEXECUTED);
      if (isBuilder(await returned)) link.warnOnce("builder", `outbox(): ${UNEXECUTED}`);
    }
    return { id, receipt };
  };
  const rowKey = (): string => outboxReceipt(link.system.wallMs(), randomId(link.system));
  return {
    async enqueue(job: JobDefinition, payload?: unknown, options: EnqueueOptions = {}) {
      const prepared = await prepareJob(link, job, payload, options);
      const mode = isUnique(job.options, options) ? { if_exists: "keep_unfinished", idempotency_key: rowKey() } : { if_exists: "keep" };
      return write(prepared, { ...mode, declare_type: true });
    },
    async set(definition, payload, options) {
      const { job, parameters } = await prepareSet(link, definition, payload, options);
      return write(job, { if_exists: "replace", ...parameters, idempotency_key: rowKey() });
    },
    async signal(...given: readonly unknown[]) {
      const { to, isRun, body } = prepareSignal(link, given);
      const [id, own] = await Promise.all([to, body]);
      if (isRun) throw invalid("job", "an outbox can signal a job, but not a run");
      await write({ job_id: id, ...own }, { signal: true, idempotency_key: randomId(link.system) });
      return { id };
    },
    async cancel(job, key, options) {
      if (asksForDryRun(options)) return link.warnOnce("dry outbox", "an outbox has no dry run, so cancel() wrote no row");
      if (isFinal(options)) link.warnOnce("final", "an outbox ignores `final`; for that, call pawl.cancel() after the transaction");
      const running = stopsRunning(options) && { running: true };
      await write({ job_id: await idOf(link, job, key) }, { cancel: true, ...running, idempotency_key: randomId(link.system) });
    },
  };
}

export class OutboxSender {
  private readonly link: ClusterLink;
  private readonly changes: JobChanges;
  private readonly totals: OutboxTotals = { sent: 0, refused: 0 };

  constructor(link: ClusterLink, changes: JobChanges) {
    this.link = link;
    this.changes = changes;
  }

  async run(database: OutboxDatabase, once: boolean, stop: AbortSignal): Promise<OutboxTotals> {
    checkDatabase(database);
    for (let failures = 0; !stop.aborted;) {
      try {
        const { count, obstacle } = await withSenderLock(database, (sql) => this.round(sql));
        if (hasCode(obstacle, "capacity")) await this.finishHeldJobs(database, stop);
        if (obstacle !== undefined) throw obstacle;
        failures = 0;
        if (count > 0) continue;
        if (once) break;
        await this.link.sleep(libraryLimits.outboxPollMs, stop);
      } catch (error) {
        if (once) throw error;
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
      const { count, obstacle } = await withSenderLock(database, (sql) => this.round(sql, jobIds));
      if (count === 0 || obstacle !== undefined) return;
    }
  }

  /**
   * Sends one batch of rows. An error that stops the batch is returned as `obstacle` instead of being thrown, so that the rows that were
   * already sent are still deleted.
   */
  private async round(sql: RunSql, jobIds?: readonly string[]): Promise<{ count: number; obstacle: unknown }> {
    const rows = await nextRows(sql, jobIds);
    const canHold = rows.some((row) => row.isFollowed) && (await this.changes.jobsOnHold(1)) !== undefined;
    const holding = canHold ? this.changes.holding() : this.changes;
    const sent: string[] = [];
    let obstacle: unknown;
    for (const group of concurrentGroups(rows)) {
      const replies = await Promise.allSettled(group.map((row) => (row.isFollowed ? this.send(row, holding) : this.sendLast(row))));
      for (const [at, reply] of replies.entries()) {
        const row = group[at] as Row;
        if (reply.status === "fulfilled") sent.push(row.id);
        else if (isRowsFault(reply.reason)) await this.refuse(sql, row, reply.reason);
        else obstacle ??= reply.reason;
      }
      if (obstacle !== undefined) break;
    }
    if (sent.length > 0) await sql(`DELETE FROM pawl_outbox WHERE id IN (${placeholders(sent)})`, ...sent);
    this.totals.sent += sent.length;
    return { count: rows.length, obstacle };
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
    const names = ["if_exists", "at_latest", "declare_type", "idempotency_key", "cancel", "running", "restart", "keep_signals", "signal"];
    checkNames(pawl, names, "pawl");
    const { if_exists: mode, cancel, running, declare_type: declaresType, idempotency_key: key } = pawl as Instructions;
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
    if (cancel === true) return changes.cancel(id, key, running === true);
    // A plain create doesn't touch a job that exists, not even its hold.
    if (mode === undefined) return (await changes.create(job)).status === "kept" && !isFollowed ? changes.release(id) : undefined;
    if (mode === "keep") return changes.keep(job, declaresType === true);
    if (mode === "replace") return changes.replace(job, pawl as Instructions);
    if (mode === "keep_unfinished") return changes.keepUnfinished(job, pawl as Instructions);
    throw invalid("pawl.if_exists", 'expected "keep" or "replace", or "keep_unfinished"');
  }
}

function placeholders(values: readonly string[]): string {
  return values.map(() => "?").join(", ");
}

/** Returns the oldest rows, up to the first job that appears twice. With `jobIds`, it looks only at those jobs. */
async function nextRows(sql: RunSql, jobIds: readonly string[] = []): Promise<Row[]> {
  const { outboxRowsMax } = libraryLimits;
  const pending = (ids: readonly string[]): string =>
    `FROM pawl_outbox WHERE error IS NULL${ids.length === 0 ? "" : ` AND job_id IN (${placeholders(ids)})`}`;
  const page = await sql(`SELECT id, job_id, job ${pending(jobIds)} ORDER BY id LIMIT ${outboxRowsMax}`, ...jobIds);
  const rows = new Map<string, Row>();
  for (const { id, job_id: jobId, job } of page) {
    if (rows.has(String(jobId))) break;
    rows.set(String(jobId), { id: String(id), jobId: String(jobId), text: columnText(job), isFollowed: false });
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
    if (row.text === null || /"(?:depends_on|cancel)"/.test(row.text)) {
      groups.push([row], []);
      continue;
    }
    const keys = orderKeysIn(row.text);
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
  if (!(error instanceof PawlError) || error.outcome === "unknown" || worthRetrying.has(error.code)) return false;
  return isMailboxFull(error) || !hasCode(error, "capacity", "disk_full", "upgrade_pending", "unauthorized", "config", "io");
}
