// Routes for live statistics, past activity and the forecast, limited to the namespaces that the caller can see.
// (I1) Viewers of the same namespaces share one query to the core per second. Without viewers, nothing is polled.

import { Readable } from "node:stream";
import Type from "typebox";
import { messageOf, PawlError } from "../../base/errors.ts";
import { ownInstallation } from "../../base/installation.ts";
import { formatDuration, formatInstant } from "../../base/time.ts";
import { Rights } from "../../jobs/access.ts";
import type { HealthReport } from "../../jobs/health/facts.ts";
import { summarize, visibleFindings } from "../../jobs/health/summary.ts";
import type { ActivityView, BusyMinute, ClusterView, ForecastView } from "../../jobs/views.ts";
import type { HeldBackView } from "../../jobs/views/heldbackview.ts";
import { limits } from "../../limits.ts";
import type { System, Timer } from "../../system.ts";
import * as answers from "../answers.ts";
import type { Backend } from "../backend.ts";
import { presentHalt } from "../present.ts";
import { reads } from "../endpoint.ts";
import { FairShare } from "../http/fair-share.ts";
import { PREFIX, route, type Route } from "../registry.ts";
import { read, span } from "../reading.ts";
import { activityQuery, forecastQuery } from "../schemas.ts";
import { HOUR_MS, MINUTE_MS } from "../../base/duration.ts";
import { pawlCommand } from "../../base/values.ts";

/** Reasons are truncated to keep frames small. The cluster route returns the full text. */
const REASON_CHARS = 200;

const STALENESS = "pawl-staleness-ms";

const scope = "Counts cover the namespaces that the caller can see";

export type StatsApi = {
  readonly routes: readonly Route[];
  /** Ends every stream, so that the server can close. */
  close(): void;
};

export function insight(backend: Backend, system: System): StatsApi {
  const live = new Streams(backend, system);
  const routes = [
    route({
      ...reads("GET", `${PREFIX}/live`, "cluster:read", "list"),
      summary: `Streams the status once a second, as server-sent events named live. ${scope}; slots, members and pauses are cluster-wide`,
      answers: { 200: Type.String() },
      contentType: "text/event-stream",
      handle: ({ caller: { name, rights } }) => {
        const body = live.open(name, rights.where("cluster:read"));
        return { body, contentType: "text/event-stream", headers: { "x-accel-buffering": "no" } };
      },
    }),
    route({
      ...reads("GET", `${PREFIX}/activity`, "executions:read", "list"),
      isShared: true,
      summary: `Counts started and finished executions in steps of whole minutes, omitting empty steps. ${scope}`,
      query: activityQuery,
      answers: { 200: answers.activity },
      handle: async ({ query, origin }) => {
        const { fromMs, toMs } = spanOf(query, system.wallMs() - 8 * HOUR_MS, system.wallMs());
        const stepMs = (query.step_minutes ?? 5) * MINUTE_MS;
        const startMs = Math.floor(fromMs / stepMs) * stepMs;
        if ((toMs - startMs) / stepMs > limits.chartStepsMax) throw tooMany("step_minutes", "use longer steps or a shorter range");
        const found = await read(backend, origin, { kind: "activity", fromMs: startMs, toMs, stepMs }, "stale");
        return { body: presentActivity(found.answer.activity, startMs, toMs, stepMs), headers: found.headers };
      },
    }),
    route({
      ...reads("GET", `${PREFIX}/forecast`, "jobs:read", "list"),
      isShared: true,
      summary: `Forecasts how many jobs are due each minute, up to a week ahead, omitting empty minutes. ${scope}`,
      query: forecastQuery,
      answers: { 200: answers.forecast },
      handle: async ({ query, origin }) => {
        const { fromMs, toMs } = spanOf(query, system.wallMs(), system.wallMs() + 24 * HOUR_MS);
        const found = await read(backend, origin, { kind: "forecast", fromMs, toMs, queue: query.queue }, "stale");
        const body = await writeForecast(found.answer.forecast, toMs, system);
        const ageMs = Number(found.headers[STALENESS]) + Math.max(0, Math.round(system.wallMs() - found.answer.forecast.asOfMs));
        return { body, contentType: "application/json; charset=utf-8", headers: { ...found.headers, [STALENESS]: String(ageMs) } };
      },
    }),
  ];
  return { routes, close: () => live.close() };
}

function spanOf(query: { from?: string; to?: string }, defaultFromMs: number, defaultToMs: number): { fromMs: number; toMs: number } {
  const { fromMs = defaultFromMs, toMs = defaultToMs } = span(query.from, query.to);
  return { fromMs, toMs };
}

function tooMany(field: string, next: string): PawlError {
  return new PawlError("invalid", `${field}: the result is limited to ${limits.chartStepsMax} steps; ${next}`, { field });
}

function presentActivity({ sinceMs, steps }: ActivityView, fromMs: number, toMs: number, stepMs: number): object {
  return {
    from: formatInstant(fromMs),
    to: formatInstant(toMs),
    step_minutes: stepMs / MINUTE_MS,
    counted_since: formatInstant(sinceMs),
    steps: steps.map(({ atMs, ...counts }) => ({ at: formatInstant(atMs), ...counts })),
  };
}

function presentHeldBack({ reasons, lateMs, conditions, stranded: { count, jobs } }: HeldBackView): object {
  const named = jobs.map(({ jobId, text }) => ({ job_id: jobId, text: text.slice(0, REASON_CHARS) }));
  return {
    waiting_by_reason: reasons ?? null,
    unheld_late_p99_ms: lateMs ?? null,
    jobs_by_condition: conditions,
    ...(count > 0 && { no_node: { count, jobs: named } }),
  };
}

/** Readers share a stream, so it has only what `cluster:read` reveals. */
function presentHealth({ findings }: HealthReport, namespaces: readonly string[] = ["*"]): object {
  const rights = new Rights(namespaces.map((name) => `cluster:read@${name}`));
  const summary = summarize(findings, rights, ownInstallation());
  const all = visibleFindings(findings, rights).filter((finding) => finding.class !== "note");
  return { class: summary.class, problems: summary.problems, problem_count: all.length };
}

type LiveView = Pick<ClusterView, "figures" | "leaderId" | "halt" | "health"> & { readonly members: readonly { healthy: boolean }[] };

export function presentLive({ figures, members, leaderId, halt, health }: LiveView, namespaces: readonly string[] | undefined): object {
  return {
    running: figures.running,
    slots: figures.slots,
    queued: figures.queued,
    retrying: figures.retrying,
    sleeping: figures.heldBack?.sleeping ?? figures.sleeping,
    due_waiting: figures.dueWaiting,
    late_p99_ms: figures.lateMs ?? null,
    ...(figures.heldBack && presentHeldBack(figures.heldBack)),
    jobs: figures.jobs,
    failing: figures.failing,
    ...(figures.deadLetters !== undefined && { dead_letters: figures.deadLetters }),
    ...(figures.deadChildren !== undefined && { dead_children: figures.deadChildren }),
    members: { healthy: members.filter(({ healthy }) => healthy).length, all: members.length },
    leader_id: leaderId ?? null,
    ...(health && { health: presentHealth(health, namespaces) }),
    paused: presentHalt(halt && { ...halt, reason: halt.reason.slice(0, REASON_CHARS) }),
  };
}

class Streams {
  private readonly backend: Backend;
  private readonly system: System;
  /** Keyed by the sorted list of visible namespaces. */
  private readonly bySpaces = new Map<string, StatsPoller>();
  private readonly room = new FairShare(limits.streamsMax, `this node already has ${limits.streamsMax} open live streams`);

  constructor(backend: Backend, system: System) {
    this.backend = backend;
    this.system = system;
  }

  /** Opens a stream for the `visible` namespaces. Pass undefined to include every namespace. */
  open(caller: string, visible: ReadonlySet<string> | undefined): Readable {
    return this.room.stream(caller, () => this.join(visible));
  }

  private join(visible: ReadonlySet<string> | undefined): Readable {
    const namespaces = visible && [...visible].sort();
    const key = namespaces?.join(" ") ?? "*";
    const live = this.bySpaces.get(key) ?? new StatsPoller(this.backend, this.system, namespaces, () => this.bySpaces.delete(key));
    this.bySpaces.set(key, live);
    return live.open();
  }

  close(): void {
    for (const live of this.bySpaces.values()) live.close();
  }
}

class StatsPoller {
  private readonly backend: Backend;
  private readonly system: System;
  private readonly namespaces: readonly string[] | undefined;
  private readonly left: () => void;
  readonly readers = new Set<Readable>();
  private timer: Timer | undefined;
  /** The latest frame, sent to readers that join between polls. Until the first poll returns, it holds an SSE comment. */
  private newest = ": soon\n\n";
  private last: { readonly started: number; readonly atMs: number } | undefined;

  /** `onIdle` is called when the last reader disconnects. */
  constructor(backend: Backend, system: System, namespaces: readonly string[] | undefined, onIdle: () => void) {
    this.backend = backend;
    this.system = system;
    this.namespaces = namespaces;
    this.left = onIdle;
  }

  open(): Readable {
    const reader = new Readable({ read: () => undefined, highWaterMark: limits.streamBufferMaxBytes });
    this.readers.add(reader);
    reader.once("close", () => {
      this.readers.delete(reader);
      if (this.readers.size > 0) return;
      this.timer?.cancel();
      this.left();
    });
    if (this.timer === undefined) this.look();
    else reader.push(this.newest);
    return reader;
  }

  private look(): void {
    this.timer = this.system.after(limits.liveStepMs, () => this.look());
    read(this.backend, "itself", { kind: "cluster", namespaces: this.namespaces, withHeldBack: true, withHealth: true }, "stale").then(
      ({ answer, headers }) =>
        this.tell(`event: live\ndata: ${JSON.stringify(this.frame(answer.cluster, Number(headers[STALENESS])))}\n\n`),
      // On error, send an SSE comment instead of data, and stay connected. The dashboard then shows that its data is stale.
      (error: unknown) => this.tell(`: ${messageOf(error).replaceAll("\n", " ")}\n\n`),
    );
  }

  /** Sends a frame to the readers. Slow readers are skipped, since only the latest frame matters. */
  private tell(text: string): void {
    this.newest = text;
    for (const reader of this.readers) if (reader.readableLength < limits.streamBufferMaxBytes / 2) reader.push(text);
  }

  private frame(cluster: ClusterView, stalenessMs: number): object {
    const { figures } = cluster;
    const atMs = this.system.wallMs();
    const { last } = this;
    const passedS = last === undefined ? 0 : (atMs - last.atMs) / 1000;
    this.last = { started: figures.started, atMs };
    return {
      at: formatInstant(atMs),
      started_per_second: passedS > 0 ? Math.max(0, Math.round((10 * (figures.started - (last?.started ?? 0))) / passedS) / 10) : null,
      ...presentLive(cluster, this.namespaces),
      staleness_ms: stalenessMs,
      last_erasure_id: this.backend.lastErasureId?.(),
    };
  }

  close(): void {
    for (const reader of this.readers) reader.destroy();
  }
}

// Writes a forecast's JSON straight to a buffer, because building 10,000 objects would block the event loop. The writer also yields after
// each day of the forecast.

const TURN_STEPS = 1_440;
const DIGITS_MAX = 16;
const ZERO = 48;

const COUNT = ',"count":';
const AT = ',{"at":"';
const AFTER_MINUTES = ":00.000Z";

async function writeForecast(forecast: ForecastView, toMs: number, system: Pick<System, "soon">): Promise<Buffer> {
  const { fromMs, counts, isWhole, asOfMs, busiest, slots } = forecast;
  const endMs = Math.min(toMs, fromMs + counts.length * MINUTE_MS);
  const head = { from: formatInstant(fromMs), to: formatInstant(endMs), as_of: formatInstant(asOfMs), whole: isWhole, slots };
  const peaks = busiest.map((minute) => {
    const { atMs, count, jobs } = minute;
    const spread = suggestJitter(minute, counts, (atMs - fromMs) / MINUTE_MS);
    return {
      at: formatInstant(atMs),
      count: Math.round(count),
      jobs: jobs.map(({ jobId, count: together, followers }) => ({ job_id: jobId, count: together, followers })),
      ...(spread && { spread }),
    };
  });
  const steps = new StepWriter(counts.length);
  for (let from = 0; from < counts.length; from += TURN_STEPS) {
    if (from > 0) await new Promise<void>((resolve) => void system.soon(resolve));
    const end = Math.min(from + TURN_STEPS, counts.length);
    for (let at = from; at < end; at++) steps.add(fromMs + at * MINUTE_MS, Math.round(counts[at] as number));
  }
  const before = Buffer.from(`${JSON.stringify(head).slice(0, -1)},"steps":[`);
  return Buffer.concat([before, steps.bytes, Buffer.from(`],"busiest":${JSON.stringify(peaks)}}`)]);
}

/** Writes the forecast's time steps in ascending order, omitting any step whose count is 0. */
class StepWriter {
  private readonly room: Buffer;
  /** The JSON that precedes a step's count. The buffer is reused, so it still holds the previous step's timestamp. */
  private readonly step = Buffer.from(`${AT}${formatInstant(0)}"${COUNT}`);
  private readonly minuteAt = this.step.length - COUNT.length - 1 - AFTER_MINUTES.length - 2;
  private hour = Number.NaN;
  private end = 0;

  constructor(count: number) {
    this.room = Buffer.allocUnsafe(count * (this.step.length + DIGITS_MAX + 1));
  }

  /** The steps written so far, without the leading comma. */
  get bytes(): Buffer {
    return this.room.subarray(Math.min(1, this.end), this.end);
  }

  add(atMs: number, count: number): void {
    if (count === 0) return;
    const { room, step, minuteAt } = this;
    const minutes = Math.floor(atMs / MINUTE_MS);
    const hour = Math.floor(minutes / 60);
    if (hour !== this.hour) step.write(formatInstant(atMs), AT.length, "latin1");
    this.hour = hour;
    const minute = minutes - hour * 60;
    step[minuteAt] = ZERO + Math.floor(minute / 10);
    step[minuteAt + 1] = ZERO + (minute % 10);
    room.set(step, this.end);
    this.end += step.length;
    let digits = 1;
    for (let rest = count; rest >= 10; rest = Math.floor(rest / 10)) digits++;
    for (let at = this.end + digits - 1, rest = count; at >= this.end; at--, rest = Math.floor(rest / 10)) room[at] = ZERO + (rest % 10);
    this.end += digits;
    room[this.end++] = "}".charCodeAt(0);
  }
}

const AROUND = 30;
/** Jitter isn't suggested for a minute that has fewer runs than this. */
const SPIKE_MIN_RUNS = 10;
/** A minute is a spike if its run count is this many times the average for nearby minutes. */
const SPIKE_FACTOR = 3;
const MINUTES = [2, 5, 10, 15, 30, 60, 120];

type JitterAdvice = {
  readonly jitter: string;
  /** Estimated number of runs that would remain in the busy minute after adding the jitter. */
  readonly count: number;
  readonly commands: readonly string[];
};

/** `counts` has the runs per minute, and `at` is this minute's index. Returns undefined if there is no useful advice. */
function suggestJitter({ count, jobs }: BusyMinute, counts: Float64Array, at: number): JitterAdvice | undefined {
  const around = counts.subarray(Math.max(0, at - AROUND), at + AROUND + 1);
  const others = around.length < 2 ? 0 : (around.reduce((sum, each) => sum + each, 0) - count) / (around.length - 1);
  if (count < SPIKE_MIN_RUNS || count < SPIKE_FACTOR * others) return undefined;
  const movable = jobs.filter(({ gapMs = 0 }) => gapMs >= 2 * MINUTE_MS);
  const moved = movable.reduce((sum, each) => sum + each.count + (each.followers ?? 0), 0);
  // Jitter must not delay a run past the job's next one.
  const minGapMs = Math.min(...movable.map(({ gapMs = 0 }) => gapMs));
  const fitting = MINUTES.filter((minutes) => minutes * MINUTE_MS <= minGapMs / 2 || minutes === MINUTES[0]);
  const minutes = fitting.find((each) => moved / each <= Math.max(1, others)) ?? fitting.at(-1);
  if (moved < count / 2 || minutes === undefined) return undefined;
  const jitter = formatDuration(minutes * MINUTE_MS);
  const commands = movable.map(({ jobId }) => pawlCommand`job update ${jobId} --jitter ${jitter}`);
  return { jitter, count: Math.round(count - moved + moved / minutes), commands };
}
