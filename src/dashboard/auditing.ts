// Owns: audit records in plain words, and the question that the filters of the page ask. Pure.

import { offsetMinutes } from "./instants.ts";
import { grantWords, listed } from "./rights.ts";
import type { AuditRecord } from "./types.ts";
import { typeable } from "./words.ts";

export const BOOKS = { access: "access", work: "jobs" } as const;
export const PAGE = 100;

/** What was done to what is named after it. */
const ACTIONS: Readonly<Record<string, string>> = {
  "user.create": "added the user",
  "user.delete": "deleted the user",
  "user.password": "set a new password for",
  "user.code": "created a login code for",
  "user.logout": "ended a session of",
  "dashboard.code": "created a dashboard login link",
  "token.logout": "ended a dashboard session of the token",
  "token.create": "created the token",
  "token.delete": "deleted the token",
  "group.create": "mapped the group",
  "group.delete": "removed the grants of the group",
  "secret.put": "set the secret",
  "secret.delete": "deleted the secret",
  "secret.reseal": "re-encrypted the secret",
  "queue.set": "updated the queue",
  "queue.delete": "reset the queue",
  "drain.set": "drained",
  "drain.delete": "resumed the node",
  "pause.set": "paused the cluster",
  "pause.delete": "resumed the cluster",
  "namespace.set": "changed the limits of",
  "namespace.delete": "removed the limits of",
  "member.add": "added the member",
  "member.remove": "removed the member",
  "member.promote": "promoted the member",
  "member.demote": "demoted the member",
  "cluster.transfer": "transferred leadership to",
  "cluster.clock": "set the cluster's clock",
  "cluster.grow": "raised the job limit to",
  "cluster.backup": "created a backup",
  "cluster.key": "changed the cluster's key",
  "cluster.admin_file": "replaced the admin token on",
  "job.create": "created",
  "job.update": "updated",
  "job.cancel": "deleted",
  "job.pause": "paused",
  "job.resume": "resumed",
  "job.trigger": "ran",
  "job.skip": "skipped a run of",
  "job.backfill": "backfilled",
  "job.redrive": "redrove",
  "job.put_aside": "set aside the failure of",
  "alert.mute": "muted or unmuted",
  "execution.cancel": "cancelled the run",
};

const grantsOf = (value: unknown): readonly string[] => (Array.isArray(value) ? value.map(String) : []);
const mays = (grants: readonly string[]): string => (grants.length === 0 ? "may not do anything" : listed(grants.map(grantWords)));

/** "changed what carla may do: may look at jobs in reports, before: may do nothing". */
export function whatWords({ action, target = "", namespace, count = 1, until, change = {} }: AuditRecord): string {
  const [before, after] = (change["grants"] ?? []).map(grantsOf);
  if (action === "group.update") return `updated the group ${target}${after === undefined ? "" : `, whose members ${mays(after)}`}`;
  if (/^(user|token)\.update$/.test(action)) {
    if (before?.join() === after?.join()) return `changed how ${target} logs in`;
    return `changed the grants of ${target}; now: ${mays(after ?? [])}; before: ${mays(before ?? [])}`;
  }
  const done = `${ACTIONS[action] ?? action} ${target}`.trim();
  if (action === "group.create") return `${done}, whose members ${mays(after ?? [])}`;
  if (action.endsWith(".create") && after !== undefined)
    return `${done}, who ${mays(after)}`.replace(/^created the token (.*), who /, "created the token $1, which ");
  // Of people it says only who may read the record.
  const where = namespace === undefined || /^(user|token)\./.test(action) ? "" : ` in ${namespace}`;
  return count > 1 ? `${done} to ${until} (${count.toLocaleString("en")} in total)${where}` : `${done}${where}`;
}

type LinkedWords = {
  readonly before: string;
  readonly after: string;
  readonly path: readonly string[];
  readonly query: Readonly<Record<string, string>>;
};

function pathOf(action: string, target: string): readonly string[] | undefined {
  const [sort = ""] = action.split(".");
  if (sort === "job" || sort === "alert") return ["jobs", target];
  if (sort === "execution") return ["executions", target];
  if (sort === "drain") return ["nodes", target];
  if (action.endsWith(".delete") && sort !== "queue") return undefined;
  const page = { user: "people", token: "people", group: "people", secret: "secrets", queue: "queues", member: "cluster" }[sort];
  return page === undefined ? undefined : [page];
}

/** A record's words around its target, and the page that shows the target. Undefined if none does, as for "500 jobs" of an import. */
export function linkedWords(record: AuditRecord): LinkedWords | undefined {
  const { action, target = "", namespace } = record;
  const path = target === "" || /^\d+ jobs$/.test(target) ? undefined : pathOf(action, target);
  // A name can also be a word of the sentence, so a mark finds its place.
  const [before = "", after] = whatWords({ ...record, target: "\0" }).split("\0");
  if (path === undefined || after === undefined) return undefined;
  return { before, after, path, query: path[0] === "secrets" && namespace !== undefined ? { namespace } : {} };
}

/** "by login, from 10.0.0.9 at node-b" */
export function wayWords({ via, from, node }: AuditRecord): string {
  return [via ?? "admin token", from === undefined ? "" : `from ${from}`, node === undefined ? "" : `on ${node}`]
    .filter((part) => part !== "")
    .join(" ");
}

/** What the address asks for; `cursor` for older ones. */
export function auditQuery(query: URLSearchParams, cursor = query.get("cursor") ?? "", limit = PAGE): URLSearchParams {
  const asked = new URLSearchParams({ limit: String(limit) });
  const fields = { book: query.get("book"), principal: query.get("who"), from: query.get("from"), to: query.get("to"), cursor };
  for (const [name, value] of Object.entries(fields)) if (value !== null && value !== "") asked.set(name, value);
  return asked;
}

export function auditCommand(query: URLSearchParams): string {
  const options = { book: "--book", who: "--by", from: "--from", to: "--to" } as const;
  const given = Object.entries(options).flatMap(([name, option]) => {
    const value = query.get(name) ?? "";
    return value === "" ? [] : [option, value];
  });
  return typeable(["pawl", "audit", "ls", ...given]);
}

/** An instant as a field for day and time has it; "" for none. */
export function fieldOf(instant: string | null, zone: string): string {
  const atMs = Date.parse(instant ?? "");
  return Number.isNaN(atMs) ? "" : new Date(atMs + offsetMinutes(atMs, zone) * 60_000).toISOString().slice(0, 16);
}
