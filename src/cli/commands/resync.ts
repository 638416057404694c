// Owns: `pawl resync`: a node whose data are damaged is made a learner by the others, and its data are taken out; the next start gets all
// from them. Its process must not run.
// (Y1) The others first commit that it votes no more: from then on what it promised does not count. Nothing is taken out before that.

import type { Command } from "commander";
import { PawlError } from "../../base/errors.ts";
import type { Client, Cluster, ClusterMember } from "../../client/index.ts";
import { parseAddress } from "../../config/address.ts";
import type { Config } from "../../config/config.ts";
import type { Contact } from "../../config/identity.ts";
import { readKnownMembers } from "../../config/known-members.ts";
import { limits } from "../../limits.ts";
import type { Demotion } from "../../offline.ts";
import { serverVariable } from "../connect/local-clusters.ts";
import type { Context, GlobalOptions } from "../context.ts";
import { addDirectory, configOf } from "../directory.ts";
import type { DirectoryOptions } from "../directory.ts";
import { untilSpared } from "./bodies.ts";

type ResyncOptions = DirectoryOptions & { readonly discard?: boolean; readonly force?: boolean };

export function addResync(program: Command, context: Context): void {
  addDirectory(program.command("resync"))
    .description("replace a stopped node's damaged data with a copy from the other members")
    .option("--discard", "delete the damaged data; by default, it's kept in the data directory until the next resync")
    .option("--force", "don't wait until enough other members have the bodies of finished jobs")
    .action((_: unknown, command: Command) => resync(command.optsWithGlobals<ResyncOptions>(), context));
}

async function resync(options: ResyncOptions, context: Context): Promise<void> {
  const config = configOf(options, context);
  const { io, out } = context;
  const connection = connectionOf(config, options, context);
  const client = context.connect(connection);
  const { id, dataDir } = config.node;
  const offline = await import("../../offline.ts");
  const keep = options.discard !== true;
  const spared = (): Promise<void> => (options.force === true ? Promise.resolve() : untilSpared(client, id, context));
  const demote = (): Promise<Demotion> =>
    spared().then(() => demoted(client, id, context)).catch((error: unknown) => withServers(error, connection));
  const aside = await offline.resync(config, keep, io.system, demote);
  if (options.json) return out.json({ node_id: id, data_dir: dataDir, kept_in: aside ?? null });
  out.line(`${id} is now a learner with no data. Start it again: it copies the data, and then becomes a voter`);
  if (aside !== undefined) out.line(`its old data is in ${dataDir}/${aside} until the next resync; delete it when you no longer need it`);
}

/** The client's error names only one of the servers that it tried. */
function withServers(error: unknown, { server = "" }: GlobalOptions): never {
  if (!(error instanceof PawlError) || error.code !== "unavailable") throw error;
  const next = `tried ${server.replaceAll(",", ", ")}; if the members have moved, name one with --server`;
  throw new PawlError(error.code, `${error.message} (${next})`, { outcome: error.outcome, reason: error.reason, cause: error });
}

/** In a container, PAWL_SERVER usually names the node itself, which is stopped. */
function isOwnApi(server: string, { api, node, cluster }: Config): boolean {
  const own = [`127.0.0.1:${api.port}`, `localhost:${api.port}`, cluster.members.find(({ id }) => id === node.id)?.api];
  return own.includes(server.replaceAll(/^https?:\/\/|\/$/g, ""));
}

/** The other members, from the settings and as the node last knew them, unless told otherwise; with its own token and authority. */
function connectionOf(config: Config, options: ResyncOptions, { io: { env } }: Context): GlobalOptions {
  const scheme = config.tls === undefined ? "http" : "https";
  const listed = config.cluster.members.filter(({ id }) => id !== config.node.id).map(({ api }) => api);
  const others = [...new Set([...listed, ...readKnownMembers(config.node.dataDir)])].map((api) => `${scheme}://${api}`);
  const named = serverVariable(env);
  const server = options.server ?? (named && (others.length === 0 || !isOwnApi(named, config)) ? named : others.join(","));
  if (server === "") {
    const next = "specify another member with --server, rebuild its database with `pawl recover`, or restore a backup with `pawl restore`";
    throw new PawlError("config", `${config.node.id} is the only member in its settings: ${next}`);
  }
  const hasToken = options.tokenFile !== undefined || env["PAWL_TOKEN"] || env["PAWL_TOKEN_FILE"];
  const tokenFile = hasToken ? options.tokenFile : config.auth.adminTokenFile;
  const caFile = options.caFile ?? (env["PAWL_CA_FILE"] ? undefined : config.tls?.ca);
  return { server, tokenFile, caFile };
}

/** A term in which the node is known to vote no more (Y1), and the members at that time. */
export async function demoted(client: Client, id: string, { io: { system } }: Pick<Context, "io">): Promise<Demotion> {
  const before = await client.cluster.status();
  const member = memberOf(before, id);
  if (before.members.length === 1 && member !== undefined) {
    throw new PawlError("conflict", `${id} is the only member, so no other node has its data; restore a backup with \`pawl restore\``);
  }
  // It does not run, so that it bears nothing: the cluster bears as many losses without its vote.
  if (isVoter(member)) await client.cluster.demote(id, { force: true });
  for (let looks = 0; looks < limits.memberWaitMs / limits.memberPollMs; looks++) {
    const cluster = await client.cluster.status();
    const now = memberOf(cluster, id);
    if (now === undefined) throw notMember(id);
    if (now.role === "learner") return { term: cluster.term, members: cluster.members.flatMap(contactOf) };
    await new Promise<void>((resolve) => system.after(limits.memberPollMs, resolve));
  }
  throw new PawlError("timeout", `${id} is still a voter; check \`pawl cluster status\` and run this again`, { outcome: "unknown" });
}

function contactOf({ id, peer, api }: ClusterMember): readonly Contact[] {
  const address = parseAddress(peer);
  return address === undefined ? [] : [{ id, ...address, api }];
}

function notMember(id: string): PawlError {
  const next = "add it with `pawl cluster add --no-wait`, then run this again";
  return new PawlError("unknown_member", `${id} is not a member of the cluster: ${next}`);
}

function isVoter(member: ClusterMember | undefined): boolean {
  return member !== undefined && member.role !== "learner";
}

function memberOf(cluster: Cluster, id: string): ClusterMember | undefined {
  return cluster.members.find((member) => member.id === id);
}
