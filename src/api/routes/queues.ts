// Routes to inspect, configure and pause queues.
// (Q1) A queue exists if it has a job or a setting. An operator's pause of a queue that doesn't exist is rejected as a likely typo, unless
//      finished jobs were in it: a queue of short jobs is empty most of the time.
// (Q2) Operators and the namespace that owns a queue have separate settings and pauses for it. Both apply.

import { nearest } from "../../base/didyoumean.ts";
import { PawlError } from "../../base/errors.ts";
import { parseDuration } from "../../base/time.ts";
import { isPrivateQueue, ownerOf } from "../../definition/queues.ts";
import { haltText } from "../../jobs/views/waiting.ts";
import type { QueueSettings, Rate } from "../../jobs/tables/groups.ts";
import { settingNames } from "../../jobs/tables/settings.ts";
import type { Change, ChangeOrigin, QueueView } from "../../jobs/views.ts";
import { limits } from "../../limits.ts";
import type { System } from "../../system.ts";
import * as answers from "../answers.ts";
import type { Backend } from "../backend.ts";
import { need } from "../access/authentication.ts";
import { presentQueue } from "../responses/queues.ts";
import { nextLink, pageLimit, pagesSummary, read, type Reader } from "../reading.ts";
import { changes, reads } from "../endpoint.ts";
import { PREFIX, route, type Call, type Method, type Result, type Route } from "../registry.ts";
import { halting, queueChange, queueChangeQuery, queuesQuery, readQuery, type QueueChangeBody } from "../schemas.ts";
import { SYSTEM_NAMESPACE } from "../../definition/backup-job.ts";

const scopeNote = "Callers limited to some namespaces see only their own queues and those of their jobs, and counts of only those jobs";
const ownerNote = "With settings:write in all namespaces you act as an operator, and otherwise as the namespace that owns the queue";

export function queueRoutes(backend: Backend, system: System): readonly Route[] {
  const path = `${PREFIX}/queues`;
  const itemPath = `${path}/{queue}`;
  return [
    route({
      ...reads("GET", path, "cluster:read", "list"),
      isShared: true,
      summary: `Lists queues by name. ${scopeNote}. ${pagesSummary}`,
      query: queuesQuery,
      answers: { 200: answers.queues },
      handle: async ({ query, url, origin }) => {
        const request = { kind: "queues", limit: pageLimit(query.limit), cursor: query.cursor } as const;
        const { answer, headers } = await read(backend, origin, request, query.consistency);
        const queues = answer.page.items.filter(({ name }) => name !== SYSTEM_NAMESPACE);
        return { body: queues.map(presentQueue), headers: { ...headers, ...nextLink(url, answer.page.cursor) } };
      },
    }),
    route({
      ...reads("GET", itemPath, "cluster:read", "list"),
      summary: `Returns a queue. ${scopeNote}`,
      query: readQuery,
      answers: { 200: answers.queue },
      handle: async ({ param, query, origin }) => {
        const name = param("queue");
        const { answer, headers } = await read(backend, origin, { kind: "queues", name, limit: 1 }, query.consistency);
        return { body: presentQueue(answer.page.items[0] ?? (await throwNotFound(backend, name, origin))), headers };
      },
    }),
    ...changeRoutes(backend, system, itemPath),
  ];
}

/** `owner` is the namespace that the caller acts as, and undefined for an operator. */
type QueueCall<Body> = Call<Body, { readonly namespace?: string }> & { readonly name: string; readonly owner: string | undefined };

type QueueEndpoint = Omit<ReturnType<typeof changes>, "query"> & { readonly query: typeof queueChangeQuery };

function changeRoutes(backend: Backend, system: System, itemPath: string): readonly Route[] {
  const endpoint = (method: Method, rest = ""): QueueEndpoint => ({
    ...changes(method, itemPath + rest, "queues:write", "any"),
    query: queueChangeQuery,
  });
  return [
    route({
      ...endpoint("PUT"),
      summary: `Creates a queue or updates the given settings; null resets a setting. ${ownerNote}`,
      body: queueChange,
      answers: { 200: answers.queue },
      handle: onQueue(async (call: QueueCall<QueueChangeBody>) => {
        await changeQueue(backend, call);
        return presentQueue(await queueFor(backend, call));
      }),
    }),
    route({
      ...endpoint("DELETE"),
      summary: `Resets a queue's settings. Its jobs stay in it, and a paused queue stays paused. ${ownerNote}`,
      answers: { 200: answers.queueDeleted },
      handle: onQueue(async (call) => {
        const { name } = await queueFor(backend, call);
        await set(backend, { name: settingsName(call), value: undefined, what: "queue" }, call.origin);
        return { status: "deleted", queue: name };
      }),
    }),
    route({
      ...endpoint("POST", "/pause"),
      summary: `Pauses a queue. Running attempts continue, and due runs wait. ${ownerNote}`,
      body: halting,
      revised: (body) => body ?? {},
      answers: { 200: answers.queuePaused },
      handle: onQueue(async (call: QueueCall<{ reason?: string }>) => {
        const { name } = call;
        if (call.owner === undefined && !(await isKnown(backend, name))) await throwNotFound(backend, name, "itself");
        const value = { reason: call.body.reason ?? "", by: call.origin.principal, atMs: system.wallMs() };
        await set(backend, { name: haltName(name, call.owner !== undefined), value, what: "queue" }, call.origin);
        return { status: "paused", queue: name };
      }),
    }),
    route({
      ...endpoint("POST", "/resume"),
      summary: "Resumes a queue. Its owner can't end an operator's pause. An operator ends an operator's pause, or else the owner's",
      answers: { 200: answers.queueResumed },
      handle: onQueue((call) => resumeQueue(backend, call)),
    }),
  ];
}

/** Decides whether the caller acts as an operator or as the queue's owner. */
function onQueue<Body>(
  act: (call: QueueCall<Body>) => Promise<object>,
): (call: Omit<QueueCall<Body>, "name" | "owner">) => Promise<Result> {
  return async (call) => {
    const { caller, query } = call;
    const name = call.param("queue");
    const owner = ownerOf(name);
    if (query.namespace !== undefined && query.namespace !== owner) throw notOwned(name, query.namespace);
    const isOwners = owner !== undefined && (isPrivateQueue(name) || caller.rights.may("queues:write", owner));
    if (query.namespace !== undefined || (isOwners && !caller.rights.may("settings:write", "*"))) {
      need(caller, "queues:write", owner);
      return { body: await act({ ...call, name, owner }) };
    }
    try {
      return { body: await act({ ...call, name, owner: undefined }) };
    } catch (error) {
      // Only an operator may learn which queues exist.
      const isTelling = error instanceof PawlError && ["not_found", "invalid", "unprocessable"].includes(error.code);
      if (isTelling) need(caller, "settings:write", "*");
      throw error;
    }
  };
}

function notOwned(queue: string, namespace: string): PawlError {
  const own = `${namespace}:${queue.slice(queue.indexOf(":") + 1)}`;
  const message = `${queue} isn't a queue of the namespace ${namespace}, whose queues are ${namespace} and names like ${own}`;
  return new PawlError("forbidden", message, { field: "queue" });
}

function settingsName({ name, owner }: QueueCall<unknown>): string {
  return owner === undefined ? settingNames.queue(name) : settingNames.ownQueue(name);
}

function haltName(name: string, isOwners: boolean): string {
  return isOwners ? settingNames.ownQueueHalt(name) : settingNames.queueHalt(name);
}

async function changeQueue(backend: Backend, call: QueueCall<QueueChangeBody>): Promise<void> {
  const { name, owner, body, origin } = call;
  if (owner !== undefined && body.weight !== undefined) {
    throw new PawlError("forbidden", "weight: only an operator can set a queue's weight", { field: "weight" });
  }
  for (let left: number = limits.changeMergesMax; ; left--) {
    const found = await findQueue(backend, name, "itself");
    const current = (owner === undefined ? found : found?.own)?.settings;
    const from = current === undefined ? "" : JSON.stringify(current);
    const merged = mergeQueueSettings(current, body);
    // An owner's last limit takes its room with it.
    const value = owner !== undefined && Object.keys(merged).length === 1 ? undefined : merged;
    try {
      return await set(backend, { name: settingsName(call), value, what: "queue", from }, origin);
    } catch (error) {
      if (left === 0 || !(error instanceof PawlError) || error.code !== "conflict") throw error;
    }
  }
}

async function resumeQueue(backend: Backend, call: QueueCall<unknown>): Promise<object> {
  const { name, halt, own } = await queueFor(backend, call);
  if (call.owner !== undefined && halt !== undefined) {
    throw new PawlError("forbidden", `${name} is ${haltText("paused", halt)}; only an operator can resume it`);
  }
  const isOwners = call.owner !== undefined || (halt === undefined && own?.halt !== undefined);
  await set(backend, { name: haltName(name, isOwners), value: undefined, what: "queue" }, call.origin);
  return { status: "resumed", queue: name, ...(!isOwners && own?.halt && { still_paused_by: own.halt.by }) };
}

/** For its owner, a queue always exists (Q1), and counts only the owner's runs. */
async function queueFor(backend: Backend, { name, owner }: QueueCall<unknown>): Promise<QueueView> {
  if (owner === undefined) return (await findQueue(backend, name, "itself")) ?? throwNotFound(backend, name, "itself");
  const { answer } = await read(backend, "itself", { kind: "queues", name, limit: 1, namespaces: [owner] });
  return (
    answer.page.items[0] ?? { name, settings: undefined, halt: undefined, running: 0, waiting: 0, waitsFor: {}, oldestDueAtMs: undefined }
  );
}

async function set(backend: Backend, change: Omit<Extract<Change, { kind: "set" }>, "kind">, origin: ChangeOrigin): Promise<void> {
  await backend.change({ kind: "set", ...change }, origin);
}

async function findQueue(backend: Backend, name: string, reader: Reader): Promise<QueueView | undefined> {
  return (await read(backend, reader, { kind: "queues", name, limit: 1 })).answer.page.items[0];
}

async function isKnown(backend: Backend, name: string): Promise<boolean> {
  if ((await findQueue(backend, name, "itself")) !== undefined) return true;
  return (await read<"job_counts">(backend, "itself", { kind: "job_counts", filter: { queue: name } })).answer.counts.finished > 0;
}

async function throwNotFound(backend: Backend, name: string, reader: Reader): Promise<never> {
  const { answer } = await read(backend, reader, { kind: "queues", limit: limits.pageMax }, "stale");
  const near = nearest(
    name,
    answer.page.items.map((each) => each.name),
  );
  const hint = near === undefined ? "create it with `pawl queue set`, or by using it in a job" : `did you mean ${near}?`;
  throw new PawlError("not_found", `there is no queue ${name}; ${hint}`, { field: "queue" });
}

const PER_DEFAULT_MS = 60_000;

export function mergeQueueSettings(current: QueueSettings | undefined, body: QueueChangeBody): QueueSettings {
  const { weight = current?.weight, max_concurrent: max = current?.maxConcurrent, rate_limit: rate, fair = current?.fair } = body;
  const changed = rate === undefined ? current?.rate : rate === null ? undefined : mergeRate(current?.rate, rate);
  const limit = max == null ? {} : { maxConcurrent: max };
  return { weight: weight ?? 1, ...limit, ...(changed && { rate: changed }), ...(fair === true && { fair }) };
}

function mergeRate(current: Rate | undefined, { count, per, burst }: NonNullable<QueueChangeBody["rate_limit"]>): Rate {
  const field = "rate_limit.count";
  const starts = count === undefined ? current?.count : (count ?? undefined);
  if (starts === undefined) throw new PawlError("invalid", `${field}: is required, like {"count": 100, "per": "PT1M"}`, { field });
  const defaultMs = per === undefined ? (current?.perMs ?? PER_DEFAULT_MS) : PER_DEFAULT_MS;
  const perMs = typeof per === "string" ? parseDuration(per, "rate_limit.per") : defaultMs;
  if (perMs < 1_000 || perMs > limits.timeoutMaxMs) {
    throw new PawlError("unprocessable", "rate_limit.per: must be between 1 second and 30 days", { field: "rate_limit.per" });
  }
  return { count: starts, perMs, burst: burst === undefined ? (current?.burst ?? 0) : (burst ?? 0) };
}
