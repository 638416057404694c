// The searches and scans that `--only dashboard` measures. The server can return a short page even when there are more matches. So each
// search keeps fetching pages until it has a screenful of jobs or reaches the end. The job list shows rows as they arrive.

import { ask } from "./asking.ts";
import type { BenchCluster, BenchNode } from "./cluster.ts";

/** The job list's request, without filters. */
export const JOB_LIST = "/jobs?recent=24&limit=100";

const SCREEN_JOBS = 25;
const SEARCH_MAX_MS = 900_000;
const TYPED = "zz-last";

/** `text` returns the query for an iteration. `found` is the expected match count, omitted if it varies with the job count. */
export type TextSearch = { readonly name: string; readonly text: (at: number) => string; readonly found?: number };

export const firstSearch: TextSearch = { name: "search, the first since the start", text: () => "nowhere", found: 0 };

/** A search with "again" in its name runs once as a warm-up before it is timed. */
export function laterSearches(jobs: number): readonly TextSearch[] {
  return [
    { name: "search again: none", text: () => "nowhere", found: 0 },
    { name: "search again: one, the last of all", text: () => "Z-LAST", found: 1 },
    { name: "search again: many", text: () => "ob-", found: SCREEN_JOBS },
    { name: "search again: many, far apart", text: () => "7777" },
    { name: "search, letter by letter", text: (at) => TYPED.slice(0, 1 + (at % TYPED.length)) },
    { name: "search, a new word each time: none", text: (at) => `report${(at + 370).toString(36)}`, found: 0 },
    { name: "search, a new id each time", text: (at) => `job-${Math.floor(jobs * (0.2 + ((at * 0.618) % 1) / 2))}` },
  ];
}

export async function searchText(cluster: BenchCluster, node: BenchNode, { text, found }: TextSearch, at: number): Promise<void> {
  const count = await fillScreen(cluster, node, `search=${encodeURIComponent(text(at))}`);
  if (found !== undefined && Math.min(count, SCREEN_JOBS) !== found) throw new Error(`the search for ${text(at)} found ${count} jobs`);
}

async function fillScreen(cluster: BenchCluster, node: BenchNode, query: string): Promise<number> {
  const headers = { authorization: `Bearer ${cluster.token}` };
  const sinceMs = performance.now();
  let count = 0;
  let next: string | undefined = `/api/v1${JOB_LIST}&${query}`;
  while (next !== undefined && count < SCREEN_JOBS) {
    const response: Response = await fetch(node.api + next, { headers });
    if (!response.ok) throw new Error(`${next}: ${response.status} ${await response.text()}`);
    count += ((await response.json()) as unknown[]).length;
    next = /<([^>]+)>; rel="next"/.exec(response.headers.get("link") ?? "")?.[1];
    if (performance.now() - sinceMs > SEARCH_MAX_MS) throw new Error(`${query} took more than ${SEARCH_MAX_MS} ms`);
  }
  return count;
}

type Scan = (cluster: BenchCluster, node: BenchNode) => Promise<void>;
type Part = { readonly cursor?: string; readonly total?: number; readonly values?: readonly string[] };

/** Requests that read every match. Pages send them beside their rows, or when the user asks. */
export const scans: readonly (readonly [name: string, scan: Scan])[] = [
  ["count of all jobs", survey("/counts/jobs?")],
  ["count of a search's jobs", survey("/counts/jobs?search=tick&")],
  ["count of all runs", survey("/counts/executions?")],
  ["label completion", survey("/suggestions?field=label&search=place&")],
  ["preview of pausing all jobs", survey("/operations/preview", { action: "pause", select: {} })],
  ["a search's jobs by name", sorted("search=tick&sort=name")],
  ["all jobs by next run", sorted("sort=next_run")],
  ["all jobs by name", sorted("sort=name")],
];

function survey(path: string, body?: object): Scan {
  return async (cluster, node) => {
    let part: Part = {};
    let found = 0;
    do {
      const { cursor } = part;
      if (body !== undefined) part = await ask<Part>(cluster, node, path, "POST", { ...body, cursor });
      else part = await ask<Part>(cluster, node, cursor === undefined ? path : `${path}cursor=${encodeURIComponent(cursor)}`);
      found += part.total ?? part.values?.length ?? 0;
    } while (part.cursor !== undefined);
    if (found === 0) throw new Error(`${path} found nothing`);
  };
}

function sorted(query: string): Scan {
  return async (cluster, node) => {
    if ((await fillScreen(cluster, node, query)) < SCREEN_JOBS) throw new Error(`${query} found too few jobs`);
  };
}
