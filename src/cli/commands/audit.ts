// `pawl audit`: lists audit records and verifies their hash chain.

import type { Command } from "commander";
import { readNamedText } from "../../base/named-file.ts";
import { isObject } from "../../base/values.ts";
import { PawlError } from "../../base/errors.ts";
import { auditLabels } from "../../protocol/audit-labels.ts";
import type { AuditRecord, Client } from "../../client/index.ts";
import { hashRecord } from "../../jobs/access/audit-log.ts";
import { limits } from "../../limits.ts";
import type { Context, GlobalOptions } from "../context.ts";
import { exitCodes } from "../exitcodes.ts";
import { plain, type Display } from "../output.ts";
import type { TableView } from "../views.ts";
import { addLimit, limitOf, pageSize, showFirst, type LimitOptions } from "./paging.ts";
import { nowFor, pastInstant } from "../flags/job-filter.ts";

type Book = AuditRecord["book"];
type Listing = BookOptions & LimitOptions & Readonly<Partial<Record<"by" | "search" | "from" | "to", string>>>;
type BookOptions = GlobalOptions & { readonly book?: string };

const BOOK = "which audit log: access (permissions, settings and members; the default) or work (jobs)";

const OTHER_BOOK = "changes to jobs and runs are listed separately; to see them, add --book work\n";
const MISSING = "is missing";
const FILTERED = "gaps are expected if the list was filtered, or exported without audit:read@*";

function expandDate(text: string | undefined): string | undefined {
  return text !== undefined && /^\d{4}-\d\d-\d\d$/.test(text) ? `${text}T00:00:00Z` : text;
}

export function addAudit(program: Command, context: Context): void {
  const audit = program.command("audit").description("show who changed what, and when");
  addLimit(audit.command("ls"))
    .description("list changes, newest first")
    .option("--book <book>", BOOK)
    .option("--by <name>", "only changes by this user or token")
    .option("--search <words>", "only changes with these words in who made them, the action or its target")
    .option("--from <time>", "only changes at or after this time, or this long ago, like 1h; a date alone means 00:00 UTC")
    .option("--to <time>", "only changes before this time")
    .action(async (options: Listing) => {
      const limit = limitOf(options);
      const nowMs = await nowFor(options, context);
      const [from, to] = (["from", "to"] as const).map((name) => options[name] && pastInstant(options[name], `--${name}`, nowMs));
      const filter = {
        book: bookOf(options),
        principal: options.by,
        search: options.search,
        from: expandDate(from),
        to: expandDate(to),
        limit: pageSize(limit),
      };
      await showFirst(context.connect(options).audit.list(filter), limit, options, context, (records) => tableOf(records, context.out));
      if (options.book === undefined && !options.json) context.io.stderr.write(OTHER_BOOK);
    });
  audit
    .command("verify")
    .argument("[file]", "the output of `pawl audit ls --json`; by default, check the cluster's records")
    .description("check for missing or changed records; exits with 1 if there are any")
    .option("--book <book>", BOOK)
    .option("--head <number:hash>", "the head that an earlier check printed; verifies that nothing up to it was rewritten")
    .action(async (file: string | undefined, options: BookOptions & { readonly head?: string }) => {
      const book = bookOf(options);
      const head = parseHead(options.head);
      const found =
        file === undefined ? await verifyCluster(context.connect(options), book, head) : await verifyChain(recordsIn(file), head);
      if (options.json) context.out.json({ book: found.book ?? book, ...found });
      else context.out.line(`${found.book ?? book}: ${found.text}`);
      if (!found.whole) context.exit(exitCodes.refused);
      if (file !== undefined && found.text.endsWith(MISSING)) context.io.stderr.write(`${FILTERED}\n`);
    });
}

function bookOf({ book = "access" }: BookOptions): Book {
  if (book === "access" || book === "work") return book;
  throw new PawlError("invalid", `--book: expected access or work, got ${JSON.stringify(book)}`);
}

type Head = { readonly number: number; readonly hash: string };

function parseHead(text: string | undefined): Head | undefined {
  if (text === undefined) return undefined;
  const [, number, hash = ""] = /^(\d{1,15}):([0-9a-f]{64})$/.exec(text) ?? [];
  if (number !== undefined) return { number: Number(number), hash };
  throw new PawlError("invalid", "--head: expected number:hash, as printed by `pawl audit verify`");
}

/** `partial` means that only some namespaces' records were checked. */
type Verdict = {
  readonly whole: boolean;
  readonly text: string;
  readonly book?: Book | undefined;
  readonly head?: string;
  readonly partial?: true;
};

async function verifyCluster({ auth, audit }: Client, book: Book, head: Head | undefined): Promise<Verdict> {
  const { may_everywhere: everywhere } = await auth.me();
  const seesAll = everywhere.includes("audit:read");
  const found = await verifyChain(audit.list({ book, limit: limits.pageMax }), head, !seesAll);
  return seesAll ? found : { ...found, partial: true };
}

/** Verifies the hash chain, newest record first. Set `hasGaps` if some namespaces are filtered out, to allow missing records. */
export async function verifyChain(
  records: AsyncIterable<AuditRecord> | Iterable<AuditRecord>,
  head: Head | undefined,
  hasGaps = false,
): Promise<Verdict> {
  let newest: AuditRecord | undefined;
  let newer: AuditRecord | undefined;
  let hasHead = head === undefined;
  for await (const record of records) {
    const { number, hash, book } = record;
    const wrong = (text: string): Verdict => ({ whole: false, text, book });
    const next = newer?.number === number + 1 ? newer : undefined;
    if (newer !== next && newer !== undefined && !hasGaps) return wrong(`record ${newer.number - 1} ${MISSING}`);
    const isIntact = hashRecord(record) === hash;
    if (!isIntact || (next !== undefined && next.previous !== hash)) return wrong(`record ${number} was changed`);
    if (number === head?.number) {
      if (hash !== head.hash) return wrong(`record ${number} doesn't match --head`);
      hasHead = true;
    }
    newest ??= record;
    newer = record;
  }
  if (hasGaps) return partVerdict(newest, hasHead ? undefined : head);
  if (newest === undefined || newer === undefined) return { whole: hasHead, text: hasHead ? "no records yet" : "all records are gone" };
  const { book } = newest;
  if (!hasHead) return { whole: false, text: `record ${head?.number} is missing`, book };
  const at = `${newest.number}:${newest.hash}`;
  return { whole: true, text: `records ${newer.number} to ${newest.number} are intact, head ${at}`, book, head: at };
}

function partVerdict(newest: AuditRecord | undefined, lostHead: Head | undefined): Verdict {
  if (lostHead !== undefined) return { whole: false, text: `record ${lostHead.number} is not among those you can read` };
  const limit = "detecting missing records requires audit:read@*";
  if (newest === undefined) return { whole: true, text: `your namespaces have no records; ${limit}` };
  const head = `${newest.number}:${newest.hash}`;
  return { whole: true, text: `the records in your namespaces match their hashes, head ${head}; ${limit}`, book: newest.book, head };
}

/** Reads the JSON array that `pawl audit ls --json` prints. */
async function* recordsIn(file: string): AsyncGenerator<AuditRecord, void, undefined> {
  try {
    yield* JSON.parse(readNamedText(file, limits.savedFileMaxBytes)) as AuditRecord[];
  } catch (error) {
    if (error instanceof PawlError) throw error;
    throw new PawlError("config", `${file}: expected the output of \`pawl audit ls --json\``, { cause: error });
  }
}

function tableOf(records: readonly AuditRecord[], { time }: Display): TableView {
  const rows = records.map(({ at, book, principal, via, from, action, target, count, until, namespace, change }) => {
    const what = count === undefined ? (target ?? "") : `${count}, ${target ?? ""} to ${until ?? ""}`;
    const changed = Object.entries(change ?? {}).flatMap(([name, [before, after]]) => changeTexts(action, name, before, after));
    // Only records in the "access" audit log get a description. Actions in the "work" log are named after commands, so they need none.
    const words = book === "access" && Object.hasOwn(auditLabels, action) ? `${auditLabels[action]} ${what}`.trim() : "";
    return [
      time(at),
      plain(principal),
      plain(via ?? ""),
      plain(from ?? ""),
      plain(action),
      plain(what),
      plain(namespace ?? ""),
      plain(changed.join("; ") || words),
    ];
  });
  return { head: ["TIME", "BY", "VIA", "FROM", "ACTION", "TARGET", "NAMESPACE", "CHANGE"], rows };
}

/** Formats a change. For a setting, shows only the new value, because its audit record doesn't store the old value. */
function changeTexts(action: string, name: string, before: unknown, after: unknown): string[] {
  if (before !== null || !/\.(?:set|delete)$/.test(action)) return [`${name} ${formatValue(before)} -> ${formatValue(after)}`];
  if (after === null) return [];
  if (!isObject(after)) return [`${name} ${formatValue(after)}`];
  // The table has its own columns for who and when.
  return Object.entries(after).flatMap(([key, value]) => (key === "by" || key === "atMs" ? [] : `${key} ${formatValue(value)}`));
}

function formatValue(value: unknown): string {
  if (Array.isArray(value)) return value.join(",") || "none";
  return value === null || value === undefined ? "none" : JSON.stringify(value);
}
