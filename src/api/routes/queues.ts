// Routes to inspect, configure and pause queues.
// (Q1) A queue exists if it has a job or a setting. Pausing a queue that doesn't exist is rejected as a likely typo.

import { nearest } from "../../base/didyoumean.ts";
import { PawlError } from "../../base/errors.ts";
import { parseDuration } from "../../base/time.ts";
import type { QueueSettings, Rate } from "../../jobs/tables/groups.ts";
import { settingNames } from "../../jobs/tables/settings.ts";
import type { Change, ChangeOrigin, QueueView } from "../../jobs/views.ts";
import { limits } from "../../limits.ts";
import type { System } from "../../system.ts";
import * as answers from "../answers.ts";
import type { Backend } from "../backend.ts";
import { presentQueue } from "../present.ts";
import { nextLink, pageLimit, pagesSummary, read, type Reader } from "../reading.ts";
import { changes, reads } from "../endpoint.ts";
import { PREFIX, route, type Result, type Route } from "../registry.ts";
import { halting, queueChange, queuesQuery, readQuery, type QueueChangeBody } from "../schemas.ts";

const ofSome = "Callers limited to some namespaces see only the queues of their jobs, and counts of only those jobs";

export function queueRoutes(backend: Backend, system: System): readonly Route[] {
  const path = `${PREFIX}/queues`;
  const one = `${path}/{queue}`;
  return [
    route({
      ...reads("GET", path, "cluster:read", "list"),
      isShared: true,
      summary: `Lists queues by name. ${ofSome}. ${pagesSummary}`,
      query: queuesQuery,
      answers: { 200: answers.queues },
      handle: async ({ query, url, origin }) => {
        const asked = { kind: "queues", limit: pageLimit(query.limit), cursor: query.cursor } as const;
        const { answer, headers } = await read(backend, origin, asked, query.consistency);
        return { body: answer.page.items.map(presentQueue), headers: { ...headers, ...nextLink(url, answer.page.cursor) } };
      },
    }),
    route({
      ...reads("GET", one, "cluster:read", "list"),
      summary: `Returns a queue. ${ofSome}`,
      query: readQuery,
      answers: { 200: answers.queue },
      handle: async ({ param, query, origin }) => {
        const name = param("queue");
        const { answer, headers } = await read(backend, origin, { kind: "queues", name, limit: 1 }, query.consistency);
        return { body: presentQueue(answer.page.items[0] ?? (await unknown(backend, name, origin))), headers };
      },
    }),
    route({
      ...changes("PUT", one, "settings:write", "cluster"),
      summary: "Creates a queue or updates the given settings; null resets a setting",
      body: queueChange,
      answers: { 200: answers.queue },
      handle: async ({ param, body, origin }) => {
        const name = param("queue");
        await changeQueue(backend, name, body, origin);
        return { body: presentQueue(await known(backend, name)) };
      },
    }),
    route({
      ...changes("DELETE", one, "settings:write", "cluster"),
      summary: "Resets a queue's settings. Its jobs stay in it, and a paused queue stays paused",
      answers: { 200: answers.queueDeleted },
      handle: async ({ param, origin }) => {
        const { name } = await known(backend, param("queue"));
        await set(backend, { name: settingNames.queue(name), value: undefined, what: "queue" }, origin);
        return { body: { status: "deleted", queue: name } };
      },
    }),
    ...pauseRoutes(backend, system, one),
  ];
}

function pauseRoutes(backend: Backend, system: System, one: string): readonly Route[] {
  return [
    route({
      ...changes("POST", `${one}/pause`, "settings:write", "cluster"),
      summary: "Pauses a queue. Running attempts continue, and due runs wait",
      body: halting,
      revised: (body) => body ?? {},
      answers: { 200: answers.queuePaused },
      handle: async ({ param, body: { reason = "" }, origin }) => {
        const { name } = await known(backend, param("queue"));
        const value = { reason, by: origin.principal, atMs: system.wallMs() };
        await set(backend, { name: settingNames.queueHalt(name), value, what: "queue" }, origin);
        return { body: { status: "paused", queue: name } };
      },
    }),
    route({
      ...changes("POST", `${one}/resume`, "settings:write", "cluster"),
      summary: "Resumes a queue",
      answers: { 200: answers.queueResumed },
      handle: async ({ param, origin }): Promise<Result> => {
        const { name } = await known(backend, param("queue"));
        await set(backend, { name: settingNames.queueHalt(name), value: undefined, what: "queue" }, origin);
        return { body: { status: "resumed", queue: name } };
      },
    }),
  ];
}

async function changeQueue(backend: Backend, name: string, body: QueueChangeBody, origin: ChangeOrigin): Promise<void> {
  for (let left: number = limits.changeMergesMax; ; left--) {
    const present = (await found(backend, name, "itself"))?.settings;
    const from = present === undefined ? "" : JSON.stringify(present);
    try {
      return await set(backend, { name: settingNames.queue(name), value: changedSettings(present, body), what: "queue", from }, origin);
    } catch (error) {
      if (left === 0 || !(error instanceof PawlError) || error.code !== "conflict") throw error;
    }
  }
}

async function set(backend: Backend, change: Omit<Extract<Change, { kind: "set" }>, "kind">, origin: ChangeOrigin): Promise<void> {
  await backend.change({ kind: "set", ...change }, origin);
}

async function found(backend: Backend, name: string, reader: Reader): Promise<QueueView | undefined> {
  return (await read(backend, reader, { kind: "queues", name, limit: 1 })).answer.page.items[0];
}

/** Throws "not_found" if the queue doesn't exist (Q1). */
async function known(backend: Backend, name: string, reader: Reader = "itself"): Promise<QueueView> {
  return (await found(backend, name, reader)) ?? unknown(backend, name, reader);
}

async function unknown(backend: Backend, name: string, reader: Reader): Promise<never> {
  const { answer } = await read(backend, reader, { kind: "queues", limit: limits.pageMax }, "stale");
  const near = nearest(
    name,
    answer.page.items.map((each) => each.name),
  );
  const way = near === undefined ? "create it with `pawl queue set`, or by using it in a job" : `did you mean ${near}?`;
  throw new PawlError("not_found", `there is no queue ${name}; ${way}`, { field: "queue" });
}

const PER_DEFAULT_MS = 60_000;

export function changedSettings(present: QueueSettings | undefined, body: QueueChangeBody): QueueSettings {
  const { weight = present?.weight, max_concurrent: most = present?.maxConcurrent, rate_limit: rate } = body;
  const changed = rate === undefined ? present?.rate : rate === null ? undefined : changedRate(present?.rate, rate);
  return { weight: weight ?? 1, ...(most == null ? {} : { maxConcurrent: most }), ...(changed === undefined ? {} : { rate: changed }) };
}

function changedRate(present: Rate | undefined, { count, per, burst }: NonNullable<QueueChangeBody["rate_limit"]>): Rate {
  const field = "rate_limit.count";
  const starts = count === undefined ? present?.count : (count ?? undefined);
  if (starts === undefined) throw new PawlError("invalid", `${field}: is required, like {"count": 100, "per": "PT1M"}`, { field });
  const usualMs = per === undefined ? (present?.perMs ?? PER_DEFAULT_MS) : PER_DEFAULT_MS;
  const perMs = typeof per === "string" ? parseDuration(per, "rate_limit.per") : usualMs;
  if (perMs < 1_000 || perMs > limits.timeoutMaxMs) {
    throw new PawlError("unprocessable", "rate_limit.per: must be between 1 second and 30 days", { field: "rate_limit.per" });
  }
  return { count: starts, perMs, burst: burst === undefined ? (present?.burst ?? 0) : (burst ?? 0) };
}
