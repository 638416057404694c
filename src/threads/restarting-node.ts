// An embedded node that starts again after a failure, behind one client, transport and address.

import { Readable } from "node:stream";
import { doorOf, type Door } from "../api/http/startup-server.ts";
import { problemOf } from "../api/problem.ts";
import { PawlError, messageOf } from "../base/errors.ts";
import { freeSpaceOf } from "../base/freespace.ts";
import { createClient, type Transport, type TransportRequest, type TransportResponse } from "../client/index.ts";
import type { Config } from "../config/config.ts";
import type { RunningNode } from "../node.ts";
import type { System } from "../system.ts";
import { Restarter, type Outage } from "./restarts.ts";

type RestartingParts = {
  readonly system: System;
  readonly listens: boolean;
  readonly start: (config: Config, placeholder: Door | undefined) => Promise<RunningNode>;
  readonly report: (message: string) => void;
};

type RestartingNode = Pick<RunningNode, "client" | "transport" | "apiAddress" | "failed" | "stop">;

export async function startRestarting(given: Config, { system, listens, start, report }: RestartingParts): Promise<RestartingNode> {
  let config = given;
  const restarter: Restarter<RunningNode> = new Restarter({
    system,
    after: "any_failure",
    freeSpace: () => freeSpaceOf(config.node.dataDir),
    openDoor: async (refusal) => (listens ? doorOf(config, refusal) : undefined),
    complain: ({ message }) => report(message),
    start: async (placeholder) => {
      const node = await start(config, placeholder);
      if (restarter.outage !== undefined) report("the embedded node has restarted");
      return node;
    },
  });
  await restarter.start();
  const { apiAddress } = restarter.current as RunningNode;
  if (listens && config.api.port === 0) config = { ...config, api: { ...config.api, port: Number(new URL(apiAddress).port) } };
  let ended: PawlError | undefined;
  const failed = restarter.lastFailure();
  void failed.then((reason) => (ended = new PawlError("unavailable", `this node has stopped permanently: ${messageOf(reason)}`)));
  const transport: Transport = {
    send: async (request) => {
      const refusal = ended ?? (restarter.outage && refusalOf(restarter.outage, request));
      return refusal === undefined ? (restarter.current as RunningNode).transport.send(request) : responseOf(refusal, request);
    },
    close: async () => undefined,
  };
  const stop = async (): Promise<void> => {
    await restarter.stop();
    ended ??= new PawlError("unavailable", "this node has stopped");
  };
  // Each node's transport adds its own token.
  return { client: createClient({ transport, server: "http://embedded", token: "embedded" }), transport, apiAddress, failed, stop };
}

/** Clients retry `unavailable`, which suits workers and waits. A new job is refused at once, as it is on a disk that is nearly full. */
function refusalOf({ refusal, isDiskFull }: Outage, { method, path }: TransportRequest): PawlError {
  const addsJobs = method === "POST" && /^\/api\/v1\/jobs(?:\/batch)?(?:\?|$)/.test(path);
  return isDiskFull && addsJobs ? new PawlError("disk_full", refusal.message) : refusal;
}

function responseOf(refusal: PawlError, { method }: TransportRequest): TransportResponse {
  const { problem } = problemOf(refusal, method !== "GET");
  return {
    status: problem.status,
    header: (name) => (name === "content-type" ? "application/problem+json" : undefined),
    body: Readable.from([Buffer.from(JSON.stringify(problem))]),
  };
}
