// Writes the rows of the table pawl_outbox (docs/outbox.md). Where it can, it inserts before it returns, since some drivers end their
// transactions without waiting for anything.

import { andThen, both, type Eventually } from "../../base/eventually.ts";
import { outboxReceipt } from "../../base/derived-ids.ts";
import type { ReplaceParameters, WireJob } from "../batches.ts";
import { hasOpenTransaction, isBuilder, isOrmPool, sqlOn } from "./databases.ts";
import { checkLabel } from "../erasures.ts";
import { checkNames, checkNoMore, flagIn, invalid } from "../errors.ts";
import { isUnique } from "../fields.ts";
import { randomId } from "../ids.ts";
import type { ClusterLink } from "../link.ts";
import { cancelFlags, idFor, prepareJob, prepareSet } from "../prepare.ts";
import type { OutboxEraser } from "../retention-types.ts";
import { asWrittenAt, expiresFromNow } from "../schedule-fields.ts";
import { prepareSignal, type SignalBody } from "../signals.ts";
import type { EnqueueOptions, JobDefinition, JobOutbox, JobReference, OutboxTransaction } from "../types.ts";
import type { SignalSender } from "../workflow-types.ts";

/** The `pawl` object of a row. */
export type Instructions = ReplaceParameters & {
  readonly if_exists?: string;
  readonly cancel?: boolean;
  readonly running?: boolean;
  readonly final?: boolean;
  readonly signal?: boolean;
  /** Its time is only that of the row, so it runs even if the job has just run for that time (H28m). */
  readonly due_now?: boolean;
};

/** How the `job_id` of an erasure's row begins. No job's id has a slash. */
export const ERASURE_ROW = "erase/";

const UNEXECUTED = "your function returned a query builder, which inserts nothing; return the result of its .execute()";
const ENDED =
  "ended before its row could be inserted, so there is none. A synchronous transaction needs `namespace` in connect(), a schema that " +
  "doesn't wait, and a key that fits into an id of 128 characters";

/** Escapes everything but printable ASCII, so that the text can be stored whatever the column's character set is. */
export function ascii(text: string): string {
  return text.replaceAll(/[^ -~]/g, (char) => `\\u${char.charCodeAt(0).toString(16).padStart(4, "0")}`);
}

export function outboxOn(link: ClusterLink, transaction: OutboxTransaction): JobOutbox & SignalSender & OutboxEraser {
  checkTransaction(transaction);
  const write = async <T>(preparing: Eventually<T>, rowOf: (prepared: T) => readonly [WireJob, Instructions?]): Promise<JobReference> => {
    const wasOpen = hasOpenTransaction(transaction);
    return andThen(preparing, async (prepared) => {
      const [job, pawl] = rowOf(prepared);
      const { job_id: id, ...fields } = asWrittenAt(job, link.system.wallMs());
      if (wasOpen && !hasOpenTransaction(transaction)) throw invalid("transaction", ENDED);
      const receipt = pawl?.idempotency_key ?? outboxReceipt(link.system.wallMs());
      await insert(transaction, id, ascii(JSON.stringify({ ...fields, pawl })));
      return { id, receipt };
    });
  };
  const rowKey = (): string => outboxReceipt(link.system.wallMs(), randomId(link.system));
  return {
    async enqueue(job: JobDefinition, payload?: unknown, options: EnqueueOptions = {}, ...more: unknown[]) {
      checkNoMore("enqueue", more);
      return write(prepareJob(link, job, payload, options), (prepared) => {
        const mode = isUnique(job.options, options) ? { if_exists: "keep_unfinished", idempotency_key: rowKey() } : { if_exists: "keep" };
        return [prepared, { ...mode, declare_type: true }];
      });
    },
    async set(definition, payload, options, ...more: unknown[]) {
      checkNoMore("set", more);
      const preparing = prepareSet(link, definition, payload, options);
      return write(preparing, ({ job, parameters }) => {
        const isNow = expiresFromNow(job) && { due_now: true };
        return [job, { if_exists: "replace", ...parameters, ...isNow, idempotency_key: rowKey() }];
      });
    },
    async signal(...given: readonly unknown[]) {
      const { to, isRun, body } = prepareSignal(link, given);
      if (isRun) throw invalid("job", "an outbox can signal a job, but not a run");
      const started = ({ start }: SignalBody): unknown => start && asWrittenAt(start as WireJob, link.system.wallMs());
      const pawl = { signal: true, idempotency_key: randomId(link.system) };
      return { id: (await write(both(to, body), ([id, own]) => [{ job_id: id, ...own, start: started(own) }, pawl])).id };
    },
    async cancel(job, key, options, ...more: unknown[]) {
      checkNoMore("cancel", more);
      const { running, final } = cancelFlags(options);
      const pawl = { cancel: true, ...(running && { running }), ...(final && { final }), idempotency_key: randomId(link.system) };
      await write(idFor(link, job, key), (id) => [{ job_id: id }, pawl]);
    },
    async erase(jobs, options = {}, ...more: unknown[]) {
      checkNoMore("erase", more);
      checkNames(jobs, ["label"], "label");
      checkNames(options, ["cancel", "thorough"]);
      const { label } = jobs;
      checkLabel(label);
      const flags = { cancel: flagIn(options, "cancel"), thorough: flagIn(options, "thorough") };
      await write(link.namespace(), (namespace) => [{ job_id: ERASURE_ROW + randomId(link.system), label, namespace, ...flags }]);
    },
  };
}

function checkTransaction(transaction: OutboxTransaction): void {
  // The transactions of Knex and postgres.js are functions too, but calling them with a row wouldn't insert it.
  if (typeof transaction === "function" && ("raw" in transaction || "unsafe" in transaction)) {
    throw invalid("transaction", 'pass a function that inserts the row, like (row) => trx("pawl_outbox").insert(row)');
  }
  if (isOrmPool(transaction)) {
    throw invalid(
      "transaction",
      "a DataSource or its manager would insert the row outside your transaction; pass the transaction's manager",
    );
  }
}

async function insert(transaction: OutboxTransaction, id: string, job: string): Promise<void> {
  if (typeof transaction !== "function") await sqlOn(transaction)("INSERT INTO pawl_outbox (job_id, job) VALUES (?, ?)", id, job);
  else if (isBuilder(await transaction({ job_id: id, job }))) throw invalid("transaction", UNEXECUTED);
}
