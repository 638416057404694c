// Routes for remote workers: the WebSocket endpoint, and slot demand for autoscaling.

import { formatDuration, parseDuration } from "../../base/time.ts";
import { PawlError } from "../../base/errors.ts";
import { limits } from "../../limits.ts";
import { UPGRADE_DROPPED } from "../../worker/remote/messages.ts";
import * as answers from "../answers.ts";
import type { Backend } from "../backend.ts";
import { HttpRefusal } from "../problem.ts";
import { read } from "../reading.ts";
import { reads } from "../endpoint.ts";
import { PREFIX, route, type Route } from "../registry.ts";
import { demandQuery } from "../schemas.ts";
import { WORKERS_PATH } from "../workers/websockets.ts";

const demandSummary = [
  "Returns how many worker slots with these tags are needed, for autoscaling.",
  "It counts jobs whose required tags these satisfy, or without `tags`, jobs that require none.",
  "That includes runs in progress, runs waiting for a slot, and runs forecast for the coming whole minutes.",
  "The forecast can be 30 s old, or a few minutes with millions of jobs. Responses are cached for 5 s",
].join(" ");

export function workerRoutes(backend: Backend): readonly Route[] {
  return [
    route({
      ...reads("GET", WORKERS_PATH, "worker:run", "cluster"),
      answers: {},
      contentType: "application/octet-stream",
      summary: "Opens the WebSocket that `pawl worker` uses. Its protocol is internal and can change between versions",
      handle: ({ header }) => {
        const how = "connect with `pawl worker --join`, or with createWorker() in a program";
        const why = header("sec-websocket-key") === undefined ? `this address is for workers: ${how}` : UPGRADE_DROPPED;
        throw new HttpRefusal(426, "invalid", "WebSocket required", why, { upgrade: "websocket" });
      },
    }),
    route({
      ...reads("GET", `${PREFIX}/workers/demand`, "metrics:read", "cluster"),
      isShared: true,
      summary: demandSummary,
      query: demandQuery,
      answers: { 200: answers.demand },
      handle: async ({ query }) => {
        const { tags, types } = { tags: parseNames(query.tags), types: query.types === undefined ? undefined : parseNames(query.types) };
        const aheadMs = parseAhead(query.ahead);
        const { answer, headers } = await read(backend, "itself", { kind: "demand", tags, types, aheadMs }, "stale");
        const { wanted, running, waiting, coming, members, workers, runTimeMs } = answer.demand;
        const within = formatDuration(limits.demandWithinMs);
        const params = { tags, types: types ?? null, ahead: formatDuration(aheadMs), within };
        return { body: { ...params, wanted, running, waiting, coming, members, workers, run_time_ms: runTimeMs }, headers };
      },
    }),
  ];
}

/** Sorts and deduplicates the names, so equivalent queries get the same response. */
function parseNames(text = ""): string[] {
  return [...new Set(text.split(",").filter((name) => name !== ""))].sort();
}

function parseAhead(text: string | undefined): number {
  const aheadMs = text === undefined ? limits.demandAheadMs : parseDuration(text, "ahead");
  if (aheadMs <= limits.demandAheadMaxMs) return aheadMs;
  throw new PawlError("invalid", `ahead: must be at most ${formatDuration(limits.demandAheadMaxMs)}`, { field: "ahead" });
}
