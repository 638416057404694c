// Checks that a new node has joined. Waits only for machines that respond, so the first install can finish before the others exist.

import { PawlError } from "../../base/errors.ts";
import { textOf } from "../../client/caller.ts";
import type { Cluster } from "../../client/index.ts";
import { TransportError, networkTransport, type Transport } from "../../client/transport.ts";
import { limits } from "../../limits.ts";
import { serviceLimits } from "../../limits/services.ts";
import type { Context } from "../context.ts";
import type { MachineFolder } from "./from-folder.ts";

/** `stuck` means the wait timed out: this node doesn't respond, or it hasn't joined even though a majority responds. */
export type Arrival = { readonly state: "up" | "waiting" | "stuck"; readonly members: number; readonly missing: readonly string[] };

type Known = { readonly node_id: string; readonly kind: string };

export async function arrivalOf(folder: MachineFolder, { io, open }: Pick<Context, "io" | "open">): Promise<Arrival> {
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
  const beganMs = io.system.monotonicMs();
  try {
    for (let round = 0; ; round++) {
      const asked = urls.map(async ({ id, url }) => [id, await readiness(transport, url)] as const);
      const answers = new Map(await Promise.all(asked));
      const silent = members.map(({ id }) => id).filter((id) => answers.get(id) === undefined);
      const status = answers.get(node.id) === true ? await client.cluster.status().catch(unanswered) : undefined;
      const waitedMs = Math.max(round * limits.memberPollMs, io.system.monotonicMs() - beganMs);
      const isLate = waitedMs >= serviceLimits.installWaitMs;
      if (status !== undefined) {
        const missing = missingIn(status);
        if (isLate || missing.every((id) => silent.includes(id))) return { state: "up", members: status.members.length, missing };
      }
      const isTooFew = !silent.includes(node.id) && 2 * silent.length >= members.length && status === undefined;
      if (isTooFew && waitedMs >= serviceLimits.installAloneMs) return { state: "waiting", members: members.length, missing: silent };
      if (isLate) return { state: "stuck", members: members.length, missing: silent };
      await new Promise<void>((resolve) => io.system.after(limits.memberPollMs, resolve));
    }
  } finally {
    await transport.close();
  }
}

function missingIn({ members }: Cluster): readonly string[] {
  return members.filter(({ healthy }) => !healthy).map(({ id }) => id);
}

function unanswered(error: unknown): undefined {
  if (error instanceof PawlError && error.code !== "unauthorized") return undefined;
  throw error;
}

export function listedServers({ config: { node, cluster } }: MachineFolder): readonly string[] {
  return cluster.members.filter(({ id }) => id !== node.id).map(({ api }) => `https://${api}`);
}

/** Returns the URL of a peer that has seen this node running. If there is one, the node must not vote with an empty data directory. */
export async function witnessOf(folder: MachineFolder): Promise<string | undefined> {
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
  const asked = others.map((url) => answerOf(transport, url, "/api/v1/nodes?consistency=stale", headers));
  const answers = await Promise.all(asked).finally(() => transport.close());
  const lists = answers.map((answer) => (answer?.status === 200 ? (JSON.parse(answer.text) as readonly Known[]) : []));
  return others.find((_, at) => lists[at]?.some(({ node_id: id, kind }) => id === node.id && kind === "member"));
}

/** Returns undefined if the server doesn't respond. */
async function readiness(transport: Transport, server: string): Promise<boolean | undefined> {
  const answer = await answerOf(transport, server, "/readyz", {});
  return answer && answer.status === 200;
}

async function answerOf(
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
