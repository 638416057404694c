// Formats audit records as sentences, and builds the API query from the page's filters.

import { typeable, joinWithAnd } from "../../base/values.ts";
import { auditLabels } from "../../protocol/audit-labels.ts";
import { describeGrant } from "./permissions.ts";
import type { AuditRecord } from "../app/types.ts";

export const BOOKS = { access: "access and cluster", work: "jobs and runs" } as const;
export const PAGE = 100;

const grantsOf = (value: unknown): readonly string[] => (Array.isArray(value) ? value.map(String) : []);
const describeGrants = (grants: readonly string[]): string =>
  grants.length === 0 ? "may not do anything" : joinWithAnd(grants.map(describeGrant));

/** Describes a record's action, like "changed the grants of carla; now: ...; before: ...". */
export function describeAction({ action, target = "", namespace, count = 1, until, change = {} }: AuditRecord): string {
  const [before, after] = (change["grants"] ?? []).map(grantsOf);
  if (action === "group.update")
    return `updated the group ${target}${after === undefined ? "" : `, whose members ${describeGrants(after)}`}`;
  if (/^(user|token)\.update$/.test(action)) {
    if (before?.join() === after?.join()) return `updated ${target}, whose grants stayed the same`;
    return `changed the grants of ${target}; now: ${describeGrants(after ?? [])}; before: ${describeGrants(before ?? [])}`;
  }
  if (action.startsWith("jobs.")) {
    const label = auditLabels[action.replace(".dry_run", "")] ?? action;
    const jobs = `${target === "all jobs" ? "" : "jobs with "}${target}${count > 1 ? `, and ${count - 1} more like it` : ""}`;
    return `${action.endsWith(".dry_run") ? label.replace("started", "previewed") : label} ${jobs}`;
  }
  const done = `${auditLabels[action] ?? action} ${target}`.trim();
  if (action === "group.create") return `${done}, whose members ${describeGrants(after ?? [])}`;
  if (action.endsWith(".create") && after !== undefined)
    return `${done}, who ${describeGrants(after)}`.replace(/^created the token (.*), who /, "created the token $1, which ");
  // For users and tokens, the namespace only controls who can read the record, so it isn't shown.
  const where = namespace === undefined || /^(user|token)\./.test(action) ? "" : ` in ${namespace}`;
  return count > 1 ? `${done} and ${(count - 1).toLocaleString("en")} more${where}, ending with ${until}` : `${done}${where}`;
}

type LinkedText = {
  readonly before: string;
  readonly after: string;
  readonly path: readonly string[];
  readonly query: Readonly<Record<string, string>>;
};

function targetPath(action: string, target: string): readonly string[] | undefined {
  const [kind = ""] = action.split(".");
  if (kind === "job" || kind === "alert") return ["jobs", target];
  if (kind === "execution") return ["executions", target];
  if (kind === "drain") return ["nodes", target];
  if (action.endsWith(".delete") && kind !== "queue") return undefined;
  const page = { user: "people", token: "people", group: "people", secret: "secrets", queue: "queues", member: "cluster" }[kind];
  return page === undefined ? undefined : [page];
}

/** Splits the description so that its target can be a link. Returns undefined for a target with no page, like "500 jobs". */
export function linkedDescription(record: AuditRecord): LinkedText | undefined {
  const { action, target = "", namespace } = record;
  const path = target === "" || /^\d+ jobs$/.test(target) ? undefined : targetPath(action, target);
  // Use a placeholder, since the target's name could also appear elsewhere in the sentence.
  const [before = "", after] = describeAction({ ...record, target: "\0" }).split("\0");
  if (path === undefined || after === undefined) return undefined;
  return { before, after, path, query: path[0] === "secrets" && namespace !== undefined ? { namespace } : {} };
}

/** Like "login from 10.0.0.9 on node-b". */
export function describeOrigin({ via, from, node }: AuditRecord): string {
  return [via ?? "admin token", from === undefined ? "" : `from ${from}`, node === undefined ? "" : `on ${node}`]
    .filter((part) => part !== "")
    .join(" ");
}

export type BookPage = { readonly body: readonly AuditRecord[] | undefined; readonly next: string | undefined };

/**
 * Merges the logs into one page, newest first. Each must supply a full page, or all it has left. `next` joins their cursors with a dot.
 * Records are taken in each log's own order, because its cursor is a record number and its times are only roughly sorted.
 */
export function mergeBooks(books: readonly BookPage[]): BookPage {
  if (books.some(({ body }) => body === undefined)) return { body: undefined, next: undefined };
  const left = books.map(({ body = [] }) => [...body]);
  const body: AuditRecord[] = [];
  while (body.length < PAGE) {
    const record = left.reduce((a, b) => ((b[0]?.at ?? "") > (a[0]?.at ?? "") ? b : a)).shift();
    if (record === undefined) break;
    body.push(record);
  }
  body.sort((a, b) => Date.parse(b.at) - Date.parse(a.at));
  const cursors = left.map(([first], i) => (first === undefined ? (books[i]?.next ?? "0") : String(first.number + 1)));
  return { body, next: cursors.every((cursor) => cursor === "0") ? undefined : cursors.join(".") };
}

/** Splits the page's query into one for each log that it shows. */
export function bookQueries(query: URLSearchParams): readonly URLSearchParams[] {
  if (query.get("book")) return [query];
  const cursors = query.get("cursor")?.split(".") ?? [];
  return Object.keys(BOOKS).map((book, i) => new URLSearchParams({ ...Object.fromEntries(query), book, cursor: cursors[i] ?? "" }));
}

export function auditQuery(query: URLSearchParams, cursor = query.get("cursor") ?? "", limit = PAGE): URLSearchParams {
  const params = new URLSearchParams({ limit: String(limit) });
  const fields = {
    book: query.get("book"),
    principal: query.get("who"),
    search: query.get("q"),
    from: query.get("from"),
    to: query.get("to"),
    cursor,
  };
  for (const [name, value] of Object.entries(fields)) if (value !== null && value !== "") params.set(name, value);
  return params;
}

export function auditCommand(query: URLSearchParams): string {
  const options = { book: "--book", who: "--by", q: "--search", from: "--from", to: "--to" } as const;
  const given = Object.entries(options).flatMap(([name, option]) => {
    const value = query.get(name) ?? "";
    return value === "" ? [] : [option, value];
  });
  return typeable(["pawl", "audit", "ls", ...given]);
}
