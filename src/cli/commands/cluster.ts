// Owns: `pawl cluster`: the state of the members. Changes of the members are in members.ts, their certificates in certs.ts.

import type { Command } from "commander";
import { PawlError } from "../../base/errors.ts";
import type { AlertState, Cluster } from "../../client/index.ts";
import { checkCodes, checkLine, healthOf, healthWithout } from "../operations/cluster-health.ts";
import type { ClusterHealth } from "../operations/cluster-health.ts";
import type { Context, GlobalOptions } from "../context.ts";
import { readClusterNotes } from "../devfile.ts";
import { exitCodes } from "../exitcodes.ts";
import { plain } from "../output.ts";
import { backlogText, haltText, lateText, memberTable } from "../views.ts";
import { addCerts } from "./certs.ts";
import { addGrow, jobsLine } from "./grow.ts";
import { addDeploy } from "./cluster-deploy.ts";
import { addInit } from "./cluster-init.ts";
import { addMembers } from "./members.ts";
import { addPause } from "./cluster-pause.ts";

const RENEW = "To renew, use `pawl cluster init --renew`, or `pawl cluster certs` in a cluster set up by hand; see docs/certificates.md.";
const REPLACE_CA = "To replace the CA, see docs/certificates.md.";

export function addCluster(program: Command, context: Context): void {
  const cluster = program.command("cluster").description("set up, inspect and manage the cluster");
  const show = cluster.command("status").description("show the members and the leader");
  show.option("--check", "for monitoring: print one line, and exit with 0 (ok), 1 (warning), 2 (critical) or 3 (unknown)");
  show.action(async (_: unknown, command: Command) => {
    const options = command.optsWithGlobals<GlobalOptions & { readonly check?: boolean }>();
    if (options.check === true) return check(options, context);
    const { status, alerts, health } = await observe(options, context);
    const { oldest, hasNoMajority = false } = context.stale ?? {};
    const stale = oldest === undefined ? null : { node_id: oldest.node, age_ms: oldest.ageMs };
    const undelivered = alerts.flatMap(({ job_id, error, undelivered }) => (error === null ? [] : [{ job_id, error, undelivered }]));
    const late = alerts.flatMap(({ job_id, error, late }) => (late === undefined || error !== null ? [] : [{ job_id, ...late }]));
    const ending = status.members.flatMap(({ id, certificate }) => (certificate?.expires_soon === true ? [{ id, ...certificate }] : []));
    if (undelivered.length > 0 || ending.length > 0) context.exit(exitCodes.refused);
    const added = { undelivered_alerts: undelivered, late_alerts: late, health, stale };
    if (options.json) return context.out.json({ ...withInitRenewal(status, context), ...added });
    context.out.line(`cluster ${status.name} (${status.cluster_id}): leader ${status.leader_id ?? "none"}, term ${status.term}`);
    const since = context.out.time(status.paused?.at, plain(status.paused?.at));
    if (status.paused) context.out.line(`paused ${haltText(status.paused)}, since ${since}: no runs start`);
    const { head, rows } = memberTable(status, context.out.paint);
    context.out.table(head, rows);
    const leader = status.members.find(({ id, lag, healthy }) => id === status.leader_id && lag === null && healthy);
    if (leader) context.io.stderr.write(`only the leader knows each member's lag; to see it, add --server ${plain(leader.api)}\n`);
    const jobs = jobsLine(status);
    if (jobs !== undefined) context.out.line(jobs);
    if (hasNoMajority) context.out.line(context.out.paint("red", missingText(status)));
    for (const each of undelivered) {
      const what = `the alert ${plain(each.job_id)} can't be delivered: ${plain(each.error)}`;
      context.out.line(context.out.paint("red", what + backlogText(each.undelivered, context.out.time)));
    }
    for (const each of late) {
      context.out.line(context.out.paint("yellow", `the alert ${plain(each.job_id)} was ${lateText(each, context.out.time)}`));
    }
    for (const { id, file, expires_at: at } of ending) {
      context.out.line(context.out.paint("red", `${plain(file)} on ${plain(id)} expires at ${context.out.time(at)}`));
    }
    if (ending.length > 0) context.out.line(ending.some(({ file }) => file === "ca.pem") ? REPLACE_CA : RENEW);
  });
  addInit(cluster, context);
  addDeploy(cluster, context);
  addMembers(cluster, context);
  addPause(cluster, context);
  addGrow(cluster, context);
  const confirm = "confirm that the leader's clock is right after a jump of more than 400 days";
  cluster.command("confirm-clock").description(confirm).action(async (_: unknown, command: Command) => {
    const options = command.optsWithGlobals<GlobalOptions>();
    const answer = await context.connect(options).cluster.confirmClock();
    if (options.json) return context.out.json(answer);
    context.out.line(answer.status);
  });
  const lower = "reset the cluster's clock to system time after a wrong clock moved it ahead";
  cluster.command("lower-clock").description(lower).action(async (_: unknown, command: Command) => {
    const options = command.optsWithGlobals<GlobalOptions>();
    const answer = await context.connect(options).cluster.lowerClock();
    if (options.json) return context.out.json(answer);
    context.out.line("the clock was set back; next runs that were based on the wrong time are recalculated");
  });
  const rotate = "replace the key that protects secrets, and log out all users; every member must be reachable";
  cluster.command("rotate-key").description(rotate).action(async (_: unknown, command: Command) => {
    const options = command.optsWithGlobals<GlobalOptions>();
    const answer = await context.connect(options).cluster.rotateKey();
    context.io.stderr.write("all users are logged out, because the key also signs logins: they must run `pawl login`; tokens still work\n");
    if (options.json) return context.out.json(answer);
    const secrets = answer.secrets === 1 ? "1 secret was" : `${answer.secrets} secrets were`;
    context.out.line(`the key was replaced, and ${secrets} re-encrypted`);
    context.out.line("back up the new cluster.key, and keep your copy of the old one for older backups");
  });
  addCerts(cluster, context);
}

type Observation = { readonly status: Cluster; readonly alerts: readonly AlertState[]; readonly health: ClusterHealth };

async function observe(options: GlobalOptions, context: Context): Promise<Observation> {
  const client = context.connect(options);
  const status = await client.cluster.status();
  const alerts = await orNone(client.alerts.list({ consistency: "stale" }));
  const nodes = await orNone(client.nodes.list({ consistency: "stale" }));
  const { hasNoMajority = false } = context.stale ?? {};
  return { status, alerts, health: healthOf({ cluster: status, alerts, nodes, hasNoMajority, nowMs: context.io.system.wallMs() }) };
}

async function check(options: GlobalOptions, context: Context): Promise<void> {
  const { status, health } = await observe(options, context).catch((error: unknown) => {
    if (!(error instanceof PawlError)) throw error;
    return { status: undefined, health: healthWithout(error) };
  });
  context.stale?.markReported();
  context.exit(checkCodes[health.class]);
  if (options.json) context.out.json(health);
  else context.out.line(checkLine(health, status));
}

function missingText({ members }: Cluster): string {
  const voters = members.filter(({ role }) => role !== "learner");
  const missing = voters.filter(({ state }) => state === "unreachable").map(({ id }) => plain(id));
  const needed = `${Math.floor(voters.length / 2) + 1} of ${voters.length} voters must be up for jobs to start`;
  return missing.length === 0 ? `no leader has been elected; ${needed}` : `missing: ${missing.join(", ")}; ${needed}`;
}

/** The members are told whatever becomes of the question: an older server has no alerts. */
async function orNone<T>(list: Promise<readonly T[]>): Promise<readonly T[]> {
  try {
    return await list;
  } catch (error) {
    if (error instanceof PawlError) return [];
    throw error;
  }
}

/** The server doesn't know how its cluster was set up, but the computer on which `init` ran does. */
function withInitRenewal(status: Cluster, { io }: Context): Cluster {
  const notes = readClusterNotes(io.env);
  const urls = status.members.flatMap(({ api }) => [api, `https://${api}`]);
  if (!notes.some(({ name, servers }) => name === status.name && servers.some((url) => urls.includes(url)))) return status;
  const command = `pawl cluster init --renew${notes.length > 1 ? ` --name ${status.name}` : ""}`;
  const members = status.members.map((each) =>
    each.certificate?.file === "node.pem" ? { ...each, certificate: { ...each.certificate, renew_with: command } } : each);
  return { ...status, members };
}
