// Owns: the list of jobs behind the filters of the address. The node filters and tells where a list goes on; a page of it may be short,
// even empty, before its end. What an id holds elsewhere than at its beginning is looked for here, among as many jobs as can be looked at
// quickly.

import { useEffect, useState } from "preact/hooks";
import { ask, isSilence, sharing, textOf } from "./api.ts";
import { returns } from "./live.ts";
import type { Filters } from "./operating.ts";
import type { Execution, Job, ListedJob } from "./types.ts";

export type Found = { readonly jobs: readonly ListedJob[]; readonly next: string | undefined };

const PAGE = 100;
const PAGES_MAX = 50;
const RUNS = 24;
const HELD_MAX = 25;
const LOOK_MAX = 5_000;
/** More than that nobody wants to select at once, and the browser would hold them all. */
export const SELECT_MAX = 10_000;
const EVERY_MS = 10_000;
/** To look through thousands of jobs is work for the node: seldomer than the rest. */
const HELD_EVERY_MS = 60_000;
const SEARCHED = /^[\w.:-]{0,128}$/;
const due: Readonly<Record<string, number>> = { hour: 3_600_000, day: 86_400_000, week: 604_800_000 };

function queryOf({ status, last, type, label, queue, owner, due: within }: Filters): URLSearchParams {
  const query = new URLSearchParams();
  if (status !== "") query.set("status", status);
  if (last !== "") query.set("last_status", last);
  if (type !== "") query.set("job_type", type);
  if (label !== "") query.set("label", label);
  if (queue !== "") query.set("queue", queue);
  if (owner !== "") query.set("owner", owner);
  const nowMs = Date.now();
  if (due[within] !== undefined)
    query.set("start_time", `${new Date(nowMs).toISOString()}/${new Date(nowMs + due[within]).toISOString()}`);
  return query;
}

type Walk = {
  readonly query: URLSearchParams;
  readonly cursor?: string | undefined;
  readonly most: number;
  readonly signal?: AbortSignal;
  /** An answer that others got so many seconds ago will do. */
  readonly maxAgeS?: number;
};

/** Goes on from page to page until there are enough, or no more. */
async function walk({ query, cursor, most, signal, maxAgeS = 0 }: Walk): Promise<Found> {
  const jobs: ListedJob[] = [];
  let next = cursor;
  for (let page = 0; page < PAGES_MAX && jobs.length < most; page++) {
    if (next !== undefined) query.set("cursor", next);
    const answer = await ask<ListedJob[]>(`/jobs?${query.toString()}`, { ...sharing(maxAgeS), ...(signal && { signal }) });
    jobs.push(...answer.body);
    next = answer.next;
    if (next === undefined) break;
  }
  return { jobs, next };
}

export async function findJobs(
  filters: Filters,
  cursor: string | undefined,
  signal: AbortSignal,
  maxAgeS = 0,
): Promise<Found> {
  const { search } = filters;
  if (!SEARCHED.test(search)) return { jobs: [], next: undefined };
  const query = queryOf(filters);
  query.set("limit", String(PAGE));
  query.set("recent", String(RUNS));
  if (search !== "") query.set("prefix", search);
  return walk({ query, cursor, most: PAGE, signal, maxAgeS });
}

/** Jobs whose ids have the words somewhere behind their beginning. */
async function holding(filters: Filters, signal: AbortSignal, maxAgeS: number): Promise<readonly ListedJob[]> {
  if (filters.search === "" || !SEARCHED.test(filters.search)) return [];
  const words = filters.search.toLowerCase();
  const query = queryOf(filters);
  query.set("limit", "1000");
  const { jobs } = await walk({ query, most: LOOK_MAX, signal, maxAgeS });
  const held = jobs.filter(({ job_id: id }) => id.toLowerCase().includes(words) && !id.startsWith(filters.search)).slice(0, HELD_MAX);
  return Promise.all(held.map((job) => withRuns(job, signal)));
}

async function withRuns(job: ListedJob, signal: AbortSignal): Promise<ListedJob> {
  const { body } = await ask<Execution[]>(`/jobs/${encodeURIComponent(job.job_id)}/executions?limit=${RUNS}`, { signal });
  const recent = body.map(({ execution_id, scheduled_at, status, start_time: start, end_time: end }) => {
    return { execution_id, scheduled_at, status, took_ms: start === null || end === null ? null : Date.parse(end) - Date.parse(start) };
  });
  return { ...job, recent };
}

/** The ids of all jobs that match, SELECT_MAX at most. */
export async function idsOf(filters: Filters): Promise<readonly string[]> {
  const query = queryOf(filters);
  query.set("limit", "1000");
  const { jobs } = await walk({ query, most: SELECT_MAX });
  const words = filters.search.toLowerCase();
  return jobs
    .map(({ job_id: id }) => id)
    .filter((id) => id.toLowerCase().includes(words))
    .slice(0, SELECT_MAX);
}

/** The ids of all jobs with the schedule of this one, SELECT_MAX at most: they are due next when it is. */
export async function idsWithSchedule(id: string): Promise<readonly string[]> {
  const { schedule, next_run: next } = (await ask<Job>(`/jobs/${encodeURIComponent(id)}`)).body;
  if (next === null) return [id];
  const end = new Date(Date.parse(next) + 1_000).toISOString();
  const { jobs } = await walk({ query: new URLSearchParams({ start_time: `${next}/${end}`, limit: "1000" }), most: SELECT_MAX });
  const own = JSON.stringify(schedule);
  return jobs.filter((job) => JSON.stringify(job.schedule) === own).map(({ job_id: each }) => each);
}

export type Listing = Partial<Found> & {
  /** Another one when somebody asked for something else or more, or did something: the list may change then. */
  readonly turn: string;
  readonly error: string | undefined;
  readonly more: () => void;
  readonly again: () => void;
};

/** The first page is asked again while it is all there is. */
export function useJobs(filters: Filters): Listing {
  const key = JSON.stringify(filters);
  const [found, find] = useState<Found & { readonly key: string; readonly turn: string; readonly hasMore?: boolean }>();
  const [error, fail] = useState<string>();
  const [pulse, again] = useState(0);
  const isMore = found !== undefined && found.key === key && found.hasMore === true;
  useEffect(() => {
    const stop = new AbortController();
    let held: readonly ListedJob[] = [];
    let heldAtMs = 0;
    const look = async (maxAgeS = 0): Promise<void> => {
      try {
        const begun = await findJobs(filters, undefined, stop.signal, maxAgeS);
        if (Date.now() - heldAtMs >= HELD_EVERY_MS) {
          held = await holding(filters, stop.signal, maxAgeS);
          heldAtMs = Date.now();
        }
        const page = { ...begun, jobs: [...begun.jobs, ...held] };
        if (stop.signal.aborted) return;
        find({ ...page, key, turn: `${key} ${pulse}` });
        fail(undefined);
      } catch (failure) {
        // Of a node that is silent the bar at the top tells.
        if (!stop.signal.aborted && !isSilence(failure)) fail(textOf(failure));
      }
    };
    // Letters come quickly one after the other.
    const first = setTimeout(() => void look(), found === undefined ? 0 : 150);
    const timer = setInterval(() => document.hidden || isMore || void look(8), EVERY_MS);
    return () => {
      stop.abort();
      clearTimeout(first);
      clearInterval(timer);
    };
  }, [key, pulse, isMore, returns.value]);
  const more = (): void => {
    if (found === undefined) return;
    findJobs(filters, found.next, new AbortController().signal).then(
      (page) => {
        const jobs = [...found.jobs, ...page.jobs];
        find({ key, jobs, next: page.next, turn: `${key} ${pulse} ${jobs.length}`, hasMore: true });
      },
      (failure: unknown) => fail(textOf(failure)),
    );
  };
  return { turn: "", ...found, error, more, again: () => again((n) => n + 1) };
}
