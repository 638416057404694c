// Checks that a newly installed node has joined the cluster. It doesn't wait for unreachable machines, because Pawl may not be installed on
// them yet.

import { PawlError } from "../../base/errors.ts";
import { textOf } from "../../client/caller.ts";
import type { Cluster } from "../../client/index.ts";
import { TransportError, networkTransport, type Transport } from "../../client/transport.ts";
import { limits } from "../../limits.ts";
import { serviceLimits } from "../../limits/services.ts";
import type { Context } from "../context.ts";
import type { MachineFolder } from "./from-folder.ts";

/** `stuck` means that the wait timed out. Either this node doesn't respond, or a majority is up but this node hasn't joined. */
export type JoinStatus = { readonly state: "up" | "waiting" | "stuck"; readonly members: number; readonly missing: readonly string[] };

type NodeSummary = { readonly node_id: string; readonly kind: string };

export async function waitForJoin(folder: MachineFolder, { io, open }: Pick<Context, "io" | "open">): Promise<JoinStatus> {
  const {
    config: {
      node,
      cluster: { members },
    },
    server,
    tls: { ca },
    token,
  } = folder;
  const transport = networkTransport(ca);
  const client = open({ servers: [server], ca }, token);
  const urls = members.map(({ id, api }) => ({ id, url: id === node.id ? server : `https://${api}` }));
  const startMs = io.system.monotonicMs();
  try {
    for (let round = 0; ; round++) {
      const requests = urls.map(async ({ id, url }) => [id, await readiness(transport, url)] as const);
      const responses = new Map(await Promise.all(requests));
      const unreachable = members.map(({ id }) => id).filter((id) => responses.get(id) === undefined);
      const status = responses.get(node.id) === true ? await client.cluster.status().catch(ignoreUnavailable) : undefined;
      const waitedMs = Math.max(round * limits.memberPollMs, io.system.monotonicMs() - startMs);
      const isTimedOut = waitedMs >= serviceLimits.installWaitMs;
      if (status !== undefined) {
        const unhealthy = status.members.filter(({ healthy }) => !healthy);
        // Use the cluster's addresses, since those in the settings may be out of date.
        const replies = await Promise.all(unhealthy.map(({ api }) => readiness(transport, api.includes("://") ? api : `https://${api}`)));
        const missing = unhealthy.map(({ id }) => id);
        if (isTimedOut || replies.every((reply) => reply === undefined)) return { state: "up", members: status.members.length, missing };
      }
      const isTooFew = !unreachable.includes(node.id) && 2 * unreachable.length >= members.length && status === undefined;
      if (isTooFew && waitedMs >= serviceLimits.installAloneMs) return { state: "waiting", members: members.length, missing: unreachable };
      if (isTimedOut) return { state: "stuck", members: members.length, missing: unreachable };
      await new Promise<void>((resolve) => io.system.after(limits.memberPollMs, resolve));
    }
  } finally {
    await transport.close();
  }
}

function ignoreUnavailable(error: unknown): undefined {
  if (error instanceof PawlError && error.code !== "unauthorized") return undefined;
  throw error;
}

export function listedServers({ config: { node, cluster } }: MachineFolder): readonly string[] {
  return cluster.members.filter(({ id }) => id !== node.id).map(({ api }) => `https://${api}`);
}

/** Returns the URL of a peer that remembers this node. If there is one, the node has run before, so it must not vote with an empty disk. */
export async function findWitness(folder: MachineFolder): Promise<string | undefined> {
  const {
    config: { node },
    server,
    servers,
    tls: { ca },
    token,
  } = folder;
  const transport = networkTransport(ca);
  const headers = { authorization: `Bearer ${token}` };
  const others = [...new Set([...listedServers(folder), ...servers])].filter((url) => url !== server);
  const requests = others.map((url) => tryGet(transport, url, "/api/v1/nodes?consistency=stale", headers));
  const responses = await Promise.all(requests).finally(() => transport.close());
  const lists = responses.map((reply) => (reply?.status === 200 ? (JSON.parse(reply.text) as readonly NodeSummary[]) : []));
  return others.find((_, at) => lists[at]?.some(({ node_id: id, kind }) => id === node.id && kind === "member"));
}

/** Returns the members according to the node on this machine, or undefined if it has no majority to confirm them. */
export async function currentMembers({ server, tls, token }: MachineFolder): Promise<readonly string[] | undefined> {
  const transport = networkTransport(tls.ca);
  const reply = await tryGet(transport, server, "/api/v1/cluster", { authorization: `Bearer ${token}` }).finally(() => transport.close());
  return reply?.status === 200 ? (JSON.parse(reply.text) as Cluster).members.map(({ id }) => id) : undefined;
}

/** Returns whether the server is ready, or undefined if it doesn't respond. */
async function readiness(transport: Transport, server: string): Promise<boolean | undefined> {
  const reply = await tryGet(transport, server, "/readyz", {});
  return reply && reply.status === 200;
}

async function tryGet(
  transport: Transport,
  server: string,
  path: string,
  headers: Readonly<Record<string, string>>,
): Promise<{ readonly status: number; readonly text: string } | undefined> {
  try {
    const response = await transport.send({ server, method: "GET", path, headers });
    return { status: response.status, text: await textOf(response) };
  } catch (error) {
    if (error instanceof TransportError) return undefined;
    throw error;
  }
}

/** `pawl cluster deploy` finds these words in a remote installer's output, which may be of any release. So they can never change. */
export const NOT_JOINED = "is installed, but hasn't joined";
