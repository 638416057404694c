// The Audit page: the audit log, newest first, with filters and a download button.

import { useMemo, useState } from "preact/hooks";
import { askPages, errorMessage } from "../app/api.ts";
import { BOOKS, PAGE, auditCommand, auditQuery, bookQueries, mergeBooks } from "../access/audit-records.ts";
import { linkedDescription, describeOrigin, describeAction } from "../access/audit-records.ts";
import { notice } from "../actions/run-action.ts";
import { useStableList } from "../app/stable-list.ts";
import { SEARCH_MAX_CHARS } from "../jobs/search.ts";
import { Instant } from "../editor/text-field.tsx";
import { DataTable } from "../ui/data-table.tsx";
import { Command } from "../ui/copy-command.tsx";
import { Filter } from "../ui/filter.tsx";
import { Empty, Head, QueryStatus } from "../ui/page-layout.tsx";
import { Time } from "../ui/timestamp.tsx";
import { currentRoute, updateQuery, to } from "../app/router.ts";
import type { AuditRecord } from "../app/types.ts";
import { count } from "../../descriptions/humanize.ts";
import { useLoader } from "../app/use-query.ts";

/** Downloads use the largest page size that the API allows. */
const DOWNLOAD_PAGE = 1_000;
const recordKey = ({ number, book }: AuditRecord): string => `${book} ${number}`;

const useBook = (path: string | undefined) => useLoader(path, (options) => askPages<AuditRecord>(path ?? "", { ...options, most: PAGE }));

export function Audit() {
  const { query } = currentRoute.value;
  const paths = bookQueries(query).map((each) => `/audit?${auditQuery(each).toString()}`);
  const [first, second] = [useBook(paths[0]), useBook(paths[1])];
  const merged = useMemo(() => mergeBooks([first, second].slice(0, paths.length)), [first.body, second.body, paths.length]);
  const result = { ...(second.error === undefined ? first : second), ...merged };
  const { rows } = useStableList(result.body, recordKey, { key: paths.join(), lasts: () => true });
  return (
    <>
      <Head small title="Audit" trail="Audit log" actions={result.status === 403 ? undefined : <DownloadButton query={query} />}>
        {headline(result.body, query)}
      </Head>
      {result.status === 403 ? null : <Filters query={query} />}
      <QueryStatus asked={result} what="The audit log" />
      {rows?.length === 0 ? <Empty>{query.size === 0 ? "Every change is recorded here." : <None />}</Empty> : null}
      {rows === undefined || rows.length === 0 ? null : <Table records={rows} />}
      {result.next === undefined ? null : (
        <p class="more">
          <a href={to(["audit"], { ...Object.fromEntries(query), cursor: result.next })}>Older records</a>
        </p>
      )}
      <details class="commands">
        <summary>CLI commands</summary>
        {bookQueries(query)
          .map(auditCommand)
          .map((text) => (
            <Command key={text} text={text} />
          ))}
      </details>
    </>
  );
}

function None() {
  return (
    <>
      No records match. <a href={to(["audit"])}>Show all</a>
    </>
  );
}

function headline(records: readonly AuditRecord[] | undefined, query: URLSearchParams) {
  if (query.size > 0) return query.has("cursor") ? "Older changes" : "Matching changes";
  const newest = records?.find(({ action }) => !action.endsWith(".dry_run"));
  if (newest === undefined) return records?.length === 0 ? "No changes recorded." : "Audit";
  return (
    <>
      {newest.principal} {describeAction(newest).replace(/(?:; now|, wh|, ending).*/, "")}{" "}
      <span>
        <Time at={newest.at} relative />.
      </span>
    </>
  );
}

function Filters({ query }: { readonly query: URLSearchParams }) {
  const when = (name: string, label: string) => (
    <Instant label={label} value={query.get(name) ?? ""} set={(instant) => updateQuery({ [name]: instant, cursor: undefined })} />
  );
  // In a form, a typed time would count as unsaved input.
  return (
    <div class="filters" role="search">
      <input
        type="search"
        id="find"
        aria-label="Search"
        placeholder="Name or action"
        maxLength={SEARCH_MAX_CHARS}
        value={query.get("q") ?? ""}
        onInput={(event) => updateQuery({ q: event.currentTarget.value, cursor: undefined })}
      />
      {query.has("who") ? <Filter label="By" name="who" value={query.get("who") ?? ""} words={[]} any="anyone" /> : null}
      <Filter label="Changes to" name="book" value={query.get("book") ?? ""} words={BOOKS} any="everything" />
      {when("from", "From")}
      {when("to", "To")}
    </div>
  );
}

/** Downloads all matching records in the format of `pawl audit ls --json`. Each log gets a file, so that its chain can be verified. */
function DownloadButton({ query }: { readonly query: URLSearchParams }) {
  const [done, setDone] = useState<number>();
  const save = async (book: URLSearchParams): Promise<string> => {
    setDone(0);
    const path = `/audit?${auditQuery(book, "", DOWNLOAD_PAGE).toString()}`;
    const { body: records } = await askPages<AuditRecord>(path, { onProgress: ({ length }) => setDone(length) });
    const link = document.createElement("a");
    link.href = URL.createObjectURL(new Blob([`${JSON.stringify(records, null, 2)}\n`], { type: "application/json" }));
    link.download = `audit-${book.get("book")}.json`;
    link.click();
    URL.revokeObjectURL(link.href);
    return `${count(records.length, "record")} saved as ${link.download}.`;
  };
  const press = (): void => {
    if (done !== undefined) return;
    Promise.all(bookQueries(query).map(save))
      .then((texts) => (notice.value = { text: texts.join(" ") }))
      .catch((error: unknown) => (notice.value = { text: `Download: ${errorMessage(error)}`, isBad: true }))
      .finally(() => setDone(undefined));
  };
  return (
    <button type="button" class="first" aria-disabled={done !== undefined} onClick={press}>
      {done === undefined ? "Download" : `${done.toLocaleString("en")} loaded…`}
    </button>
  );
}

function Table({ records }: { readonly records: readonly AuditRecord[] }) {
  return (
    <section>
      <DataTable class="stack audit" descending="When" names={["When", "Who", "What", "How", "Record"]} numbers={["Record"]}>
        {records.map((record) => (
          <tr key={recordKey(record)}>
            <td class="fit when">
              <Time at={record.at} seconds />
            </td>
            <td class="name" title={record.principal}>
              <a href={to(["audit"], { ...Object.fromEntries(currentRoute.value.query), who: record.principal, cursor: undefined })}>
                <b>{record.principal}</b>
              </a>
            </td>
            <td class="cut" title={describeAction(record)}>
              <What record={record} />
            </td>
            <td class="fit soft later">{describeOrigin(record)}</td>
            <td class="fit num soft later">{recordKey(record)}</td>
          </tr>
        ))}
      </DataTable>
    </section>
  );
}

function What({ record }: { readonly record: AuditRecord }) {
  const link = linkedDescription(record);
  if (link === undefined) return <>{describeAction(record)}</>;
  return (
    <>
      {link.before}
      <a href={to(link.path, link.query)}>{record.target}</a>
      {link.after}
    </>
  );
}
