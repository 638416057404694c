// Owns: `pawl cluster add`, `remove`, `promote` and `transfer`: they ask for a change and wait until the cluster shows it.
// (W1) Waiting is bounded. A change that takes longer goes on; the command then ends with "unknown" and says how to look.

import { existsSync } from "node:fs";
import { join } from "node:path";
import type { Command } from "commander";
import { PawlError } from "../../base/errors.ts";
import type { Client, Cluster, ClusterMember } from "../../client/index.ts";
import { recordsText } from "../../jobs/health/holders-view.ts";
import { limits } from "../../limits.ts";
import type { Context, GlobalOptions } from "../context.ts";
import { readClusterNotes } from "../devfile.ts";
import { typedDuration } from "../durations.ts";
import { formatDuration } from "../../base/time.ts";
import { inWords, untilSpared, whileCopying } from "./bodies.ts";

type Waits = { readonly wait: boolean };
type AddOptions = GlobalOptions & Waits & { readonly peer: string; readonly api: string; readonly learner?: boolean };
type RemoveOptions = GlobalOptions & Waits & { readonly force?: boolean; readonly revoke?: boolean; readonly grace?: string };

/** What was asked for: how to see that it is so, and what to tell. */
type Wanted = {
  ask(client: Client): Promise<Cluster>;
  holds(cluster: Cluster): boolean;
  /** On the way there; undefined when there is nothing to say. */
  readonly meanwhile?: string | undefined;
  done(cluster: Cluster): string;
};

const noWait = ["--no-wait", "don't wait for the change to complete"] as const;

export function addMembers(cluster: Command, context: Context): void {
  cluster
    .command("add <id>")
    .description("add a member; it starts as a learner and becomes a voter once it has caught up")
    .requiredOption("--peer <host:port>", "the address that other nodes connect to")
    .requiredOption("--api <url>", "the URL that clients connect to")
    .option("--learner", "keep it as a learner, which copies all data but doesn't vote")
    .option(...noWait)
    .action((id: string, _: unknown, command: Command) => add(id, command.optsWithGlobals<AddOptions>(), context));
  cluster
    .command("remove <id>")
    .description("remove a member from the running cluster permanently; `pawl cluster init --remove` then deletes its folder")
    .option("--force", "remove it even if the cluster would then tolerate fewer failures, or lose bodies of finished jobs")
    .option("--grace <duration>", "how long to wait for its runs, which it then stops; an hour by default")
    .option("--revoke", "permanently revoke its certificates; use this if its machine was lost or compromised")
    .option(...noWait)
    .action((id: string, _: unknown, command: Command) => remove(id, command.optsWithGlobals<RemoveOptions>(), context));
  cluster
    .command("promote <id>")
    .description("promote a learner to voter, once it has caught up")
    .option(...noWait)
    .action((id: string, _: unknown, command: Command) => {
      const wanted = { ask: (client: Client) => client.cluster.promote(id), holds: votes(id), done: () => `${id} is a voter` };
      return change(wanted, command.optsWithGlobals<GlobalOptions & Waits>(), context);
    });
  cluster
    .command("transfer [id]")
    .description("transfer leadership to a member; by default, the most up-to-date voter that is fit to lead")
    .option(...noWait)
    .action((id: string | undefined, _: unknown, command: Command) => {
      return transfer(id, command.optsWithGlobals<GlobalOptions & Waits>(), context);
    });
}

function add(id: string, options: AddOptions, context: Context): Promise<void> {
  const { peer, api, learner = false } = options;
  const role = learner ? "learner" : "voter";
  const next = learner ? "it copies all data but doesn't vote" : "it becomes a voter once it has caught up";
  return change({
    ask: (client) => client.cluster.add({ id, peer, api, role }),
    holds: learner ? (cluster) => memberOf(cluster, id)?.state === "up" : votes(id),
    meanwhile: `${id} is a learner: ${next}; start it with \`pawl start --join\` if it isn't running`,
    done: () => `${id} is a ${role}`,
  }, options, context);
}

/** For the cluster it is done already; but who names nobody has mistyped. */
async function remove(id: string, options: RemoveOptions, context: Context): Promise<void> {
  const grace = options.grace === undefined ? undefined : formatDuration(typedDuration(options.grace, "--grace"));
  const member = memberOf(await context.connect(options).cluster.status(), id);
  if (member === undefined) {
    throw new PawlError("unknown_member", `${id} is not a member; \`pawl cluster status\` lists the members`);
  }
  // Going from three voters to two needs --force too, so that alone doesn't mean that a linked member's bodies may be lost.
  const canHandOver = Boolean(member.version) && options.revoke !== true;
  if (options.wait && options.force !== true) await untilSpared(context.connect(options), id, context);
  else if (options.wait && canHandOver) await whileCopying(context.connect(options), id, context);
  const running = canHandOver ? await runsOn(id, context.connect(options)) : 0;
  const request = { force: options.force === true, revoke: options.revoke === true, grace };
  await change({
    ask: (client) => (running === 0 ? client.cluster.remove(id, request) : removeBusy(id, request, client, context)),
    holds: (cluster) => memberOf(cluster, id) === undefined,
    done: ({ name }) => `${id} is no longer a member; stop it if it's still running${folderHint(id, name, context)}`,
  }, options, context);
}

/** The wait for a member's runs outlasts a request. A repeated request joins it. */
async function removeBusy(id: string, request: object, client: Client, { io }: Context): Promise<Cluster> {
  const untilMs = io.system.monotonicMs() + limits.removalGraceMs + limits.memberWaitMs;
  // A refusal comes sooner.
  const notice = io.system.after(8 * limits.memberPollMs, () => io.stderr.write(`waiting for the runs on ${id}; --grace shortens this\n`));
  try {
    for (;;) {
      const cluster = await client.cluster.remove(id, request).catch((error: unknown) => {
        if (!(error instanceof PawlError) || error.outcome !== "unknown" || io.system.monotonicMs() > untilMs) throw error;
      });
      if (cluster !== undefined) return cluster;
    }
  } finally {
    notice.cancel();
  }
}

async function runsOn(id: string, client: Client): Promise<number> {
  const nodes = await client.nodes.list({ consistency: "stale" }).catch((error: unknown) => {
    if (error instanceof PawlError) return [];
    throw error;
  });
  return nodes.find(({ node_id: name }) => name === id)?.running ?? 0;
}

function folderHint(id: string, cluster: string, { io }: Context): string {
  const notes = readClusterNotes(io.env);
  if (!notes.some(({ name, folder }) => name === cluster && existsSync(join(folder, id)))) return "";
  return `\nto delete its folder: pawl cluster init --remove ${id}${notes.length > 1 ? ` --name ${cluster}` : ""}`;
}

async function transfer(id: string | undefined, options: GlobalOptions & Waits, context: Context): Promise<void> {
  const before = id === undefined ? (await context.connect(options).cluster.status()).leader_id : undefined;
  return change({
    ask: (client) => client.cluster.transfer(id),
    holds: ({ leader_id: leader }) => leader !== null && (id === undefined ? leader !== before : leader === id),
    done: (cluster) => `${cluster.leader_id ?? ""} is the leader`,
  }, options, context);
}

async function change(wanted: Wanted, options: GlobalOptions & Waits, context: Context): Promise<void> {
  const client = context.connect(options);
  const { out } = context;
  let cluster = await wanted.ask(client);
  const { bodies_lost: lost, runs_lost: runs } = cluster;
  if (lost && !options.json) out.line(`lost the payloads and results of ${inWords(lost)}; see \`pawl cluster bodies\``);
  if (runs && !options.json) out.line(`lost ${recordsText(runs)}; see \`pawl cluster bodies\``);
  if (options.wait && !wanted.holds(cluster)) {
    if (wanted.meanwhile !== undefined && !options.json) out.line(wanted.meanwhile);
    cluster = await until(wanted, client, context);
  }
  if (options.json) return out.json({ ...cluster, ...(lost && { bodies_lost: lost }), ...(runs && { runs_lost: runs }) });
  if (wanted.holds(cluster)) out.line(wanted.done(cluster));
  else out.line("accepted; check its progress with `pawl cluster status`");
}

/** (W1) */
async function until({ holds }: Wanted, client: Client, { io: { system } }: Context): Promise<Cluster> {
  for (let looks = 0; looks < limits.memberWaitMs / limits.memberPollMs; looks++) {
    await new Promise<void>((resolve) => system.after(limits.memberPollMs, resolve));
    const cluster = await client.cluster.status({ consistency: "stale" });
    if (holds(cluster)) return cluster;
  }
  const waited = `the change isn't complete after ${limits.memberWaitMs / 1000} seconds, but may still finish`;
  throw new PawlError("timeout", `${waited}; \`pawl cluster status\` shows the members and their state`, { outcome: "unknown" });
}

function memberOf(cluster: Cluster, id: string): ClusterMember | undefined {
  return cluster.members.find((member) => member.id === id);
}

function votes(id: string): (cluster: Cluster) => boolean {
  return (cluster) => ["voter", "leader"].includes(memberOf(cluster, id)?.role ?? "");
}
