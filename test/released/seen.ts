// Takes a snapshot of a node through its API: jobs, executions, members, and the responses to repeated idempotency keys.

import type { DatedNode } from "./dated.ts";
import { keyed } from "./fill.ts";

export type Row = Readonly<Record<string, unknown>>;
export type Rows = Readonly<Record<string, Row>>;
export type ApiSnapshot = { readonly jobs: Rows; readonly executions: Rows; readonly cluster: Row };

/** An upper bound on the time it takes to start a node and query it. */
export const OPENING_MS = 400_000;

/** Follows every link, because a busy node may return a short or empty page. */
export async function fetchRows(node: DatedNode, path: string): Promise<readonly Row[]> {
  const found: Row[] = [];
  for (let next: string | undefined = path; next !== undefined;) {
    const { body, headers } = await node.ask({ method: "GET", path: next });
    found.push(...(body as readonly Row[]));
    next = /<([^>]+)>; rel="next"/.exec(headers.get("link") ?? "")?.[1];
  }
  return found;
}

/** Returns an execution's id. Missed and skipped runs have no id, so they are identified by job, time and status. */
function nameOf({ execution_id: id, job_id: job, scheduled_at: at, status }: Row): string {
  return typeof id === "string" ? id : `${job} ${at} ${status}`;
}

export async function takeSnapshot(node: DatedNode): Promise<ApiSnapshot> {
  const one = async (path: string): Promise<Row> => (await node.ask({ method: "GET", path: `/api/v1/${path}` })).body as Row;
  const ids = (await fetchRows(node, "/api/v1/jobs?limit=1000")).map((job) => String(job["job_id"])).sort();
  // One at a time, because a busy node takes hundreds of new connections for a flood.
  const jobs: [string, Row][] = [];
  for (const id of ids) jobs.push([id, await one(`jobs/${id}`)]);
  const executions = (await fetchRows(node, "/api/v1/executions?limit=1000")).map((row) => [nameOf(row), row] as const);
  return { jobs: Object.fromEntries(jobs), executions: Object.fromEntries(executions), cluster: await one("cluster") };
}

/** Strips what varies between node startups: tokens, log positions, addresses, and anything based on a recent timestamp. */
export function stableSnapshot({ jobs, executions, cluster }: ApiSnapshot, startedAtMs: number): ApiSnapshot {
  const isNew = (value: unknown): boolean => {
    const sinceMs = typeof value === "string" && /^\d{4}-\d\d-\d\dT/.test(value) ? Date.parse(value) - startedAtMs : -1;
    return sinceMs >= 0 && sinceMs < OPENING_MS;
  };
  const strip = (row: Row): Row => {
    const fields = Object.entries(row).map(([name, value]) => [name, isNew(value) ? "since the start" : value] as const);
    const isStarted = isNew(row["start_time"]);
    return Object.fromEntries(fields.filter(([name]) => !isStarted || (name !== "fencing_token" && name !== "lateness_ms")));
  };
  const all = (table: Rows): Rows => Object.fromEntries(Object.entries(table).map(([name, row]) => [name, strip(row)]));
  const members = (cluster["members"] as readonly Row[]).map(({ id, role, healthy }) => ({ id, role, healthy }));
  return { jobs: all(jobs), executions: all(executions), cluster: { cluster_id: cluster["cluster_id"], name: cluster["name"], members } };
}

export async function resendKeyed(node: DatedNode): Promise<Readonly<Record<string, unknown>>> {
  const responses: Record<string, unknown> = {};
  for (const { key, path, body } of keyed) {
    const { status, body: responseBody } = await node.ask({ method: "POST", path, body, headers: { "idempotency-key": key } });
    responses[key] = { status, body: responseBody };
  }
  return responses;
}
