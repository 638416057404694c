// `pawl health`: checks /readyz or /livez on each server, or the worker in this container. It needs no token.

import type { Command } from "commander";
import { PawlError } from "../../base/errors.ts";
import { TransportError, networkTransport, type Transport } from "../../client/transport.ts";
import { limits } from "../../limits.ts";
import { withAdvice } from "../connect/connection-advice.ts";
import { findPlace } from "../connection.ts";
import type { Context, GlobalOptions } from "../context.ts";
import { typedDuration } from "../durations.ts";
import type { Io } from "../output.ts";

type Options = GlobalOptions & { readonly live?: boolean; readonly worker?: boolean; readonly local?: boolean; readonly wait?: string };
type Result = { readonly server: string; readonly trouble: string | undefined };

export function addHealth(program: Command, context: Context): void {
  program
    .command("health")
    .description("check that each server is ready (exits with 5 if not); for problems, use `pawl cluster status`")
    .option("--live", "check liveness instead; a node without a majority is still alive")
    .option("--worker", "check the worker in this container")
    .option("--local", "check the worker in this container if there is one, and otherwise the servers")
    .option("--wait <duration>", "wait up to this long for the check to pass, like 5m")
    .action((options: Options) => health(options, context));
}

async function health(options: Options, { io, out }: Context): Promise<void> {
  const waitMs = options.wait === undefined ? 0 : typedDuration(options.wait, "--wait");
  for (let waitedMs = 0; ; waitedMs += limits.memberPollMs) {
    const results = (await checkWorker(options)) ?? (await checkServers(options, io.env));
    const troubles = results.flatMap(({ trouble }) => trouble ?? []);
    if (troubles.length === 0) {
      const status = options.live === true ? "alive" : "ready";
      if (options.json === true) out.json(results.map(({ server }) => ({ server, status })));
      else for (const { server } of results) out.line(`${server} is ${status}`);
      return;
    }
    if (waitedMs >= waitMs) throw new PawlError("unavailable", troubles.join("; "));
    await new Promise<void>((resolve) => io.system.after(limits.memberPollMs, resolve));
  }
}

/** Returns undefined if the servers should be checked instead. */
async function checkWorker({ worker = false, live = false, local = false }: Options): Promise<Result[] | undefined> {
  if (!worker && !local) return undefined;
  const found = await (await import("../daemon/worker-health.ts")).askWorkerHealth();
  if (!worker && found === "absent") return undefined;
  const troubles = {
    absent: "no worker with PAWL_IN_CONTAINER=1 is running here",
    silent: "the worker isn't responding",
    joining: live ? undefined : "the worker hasn't joined the cluster yet; see its log",
    joined: undefined,
  };
  return [{ server: "worker", trouble: troubles[found] }];
}

async function checkServers(options: Options, env: Io["env"]): Promise<Result[]> {
  const { servers, ca } = findPlace(options, env);
  const transport = networkTransport(ca);
  const path = options.live === true ? "/livez" : "/readyz";
  try {
    return await Promise.all(servers.map(async (server) => ({ server, trouble: await probe(transport, server, path) })));
  } finally {
    await transport.close();
  }
}

async function probe(transport: Transport, server: string, path: string): Promise<string | undefined> {
  try {
    const { status, body } = await transport.send({ server, method: "GET", path, headers: {} });
    const parts: Uint8Array[] = [];
    for await (const part of body) parts.push(part);
    if (status === 200) return undefined;
    const detail = /"detail":"([^"\\]*)"/.exec(Buffer.concat(parts).toString())?.[1] ?? `HTTP status ${status}`;
    return `${server}: ${detail}`;
  } catch (error) {
    if (error instanceof TransportError) return withAdvice(error.message);
    throw error;
  }
}
