// `pawl health`: checks /readyz or /livez on each server, for scripts and containers. It needs no token.

import type { Command } from "commander";
import { PawlError } from "../../base/errors.ts";
import { TransportError, networkTransport, type Transport } from "../../client/transport.ts";
import { limits } from "../../limits.ts";
import { withAdvice } from "../connect/tls-fallback.ts";
import { findPlace } from "../connection.ts";
import type { Context, GlobalOptions } from "../context.ts";
import { typedDuration } from "../durations.ts";

type Options = GlobalOptions & { readonly live?: boolean; readonly wait?: string };

export function addHealth(program: Command, context: Context): void {
  program
    .command("health")
    .description("check whether each server is ready; exits with 5 if not")
    .option("--live", "check liveness instead; a node without a majority is still alive")
    .option("--wait <duration>", "wait up to this long for the check to pass, like 5m")
    .action((options: Options) => health(options, context));
}

async function health(options: Options, { io, out }: Context): Promise<void> {
  const waitMs = options.wait === undefined ? 0 : typedDuration(options.wait, "--wait");
  const { servers, ca } = findPlace(options, io.env);
  const transport = networkTransport(ca);
  const path = options.live === true ? "/livez" : "/readyz";
  try {
    for (let waitedMs = 0; ; waitedMs += limits.memberPollMs) {
      const results = await Promise.all(servers.map(async (server) => ({ server, trouble: await probe(transport, server, path) })));
      const bad = results.filter(({ trouble }) => trouble !== undefined);
      if (bad.length === 0) break;
      if (waitedMs >= waitMs) throw new PawlError("unavailable", bad.map(({ trouble }) => trouble).join("; "));
      await new Promise<void>((resolve) => io.system.after(limits.memberPollMs, resolve));
    }
  } finally {
    await transport.close();
  }
  const word = options.live === true ? "alive" : "ready";
  if (options.json === true) out.json(servers.map((server) => ({ server, status: word })));
  else for (const server of servers) out.line(`${server} is ${word}`);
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
