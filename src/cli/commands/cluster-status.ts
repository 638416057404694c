// `pawl cluster status`: the members and the cluster's health, as a table or as a one-line check.

import type { Command } from "commander";
import { PawlError } from "../../base/errors.ts";
import type { Cluster, ClusterHealth } from "../../client/index.ts";
import { loadSentences } from "../../descriptions/load.ts";
import type { Context, GlobalOptions } from "../context.ts";
import { readClusterNotes } from "../devfile.ts";
import { exitCodes } from "../exitcodes.ts";
import { withTimes } from "../format/timestamps.ts";
import { checkCodes, checkLine, healthWithout, observe, type Observation } from "../operations/cluster-health.ts";
import { pendingSettings } from "../operations/pending-settings.ts";
import { plain } from "../output.ts";
import { backlogText, haltText, lateText, memberTable } from "../views.ts";
import { jobsLine } from "./grow.ts";

const RENEW = "To renew, use `pawl cluster init --renew`, or `pawl cluster certs` in a cluster set up by hand; see docs/certificates.md.";
const REPLACE_CA = "To replace the CA, see docs/certificates.md.";
const COLORS = { ok: "green", warning: "yellow", critical: "red" } as const;

export function addStatus(cluster: Command, context: Context): void {
  cluster
    .command("status")
    .description("show the members, their load and any problems; --check is for monitoring")
    .option("--check", "for monitoring: print one line, and exit with 0 (ok), 1 (warning), 2 (critical) or 3 (unknown)")
    .action((_: unknown, command: Command) => {
      const options = command.optsWithGlobals<GlobalOptions & { readonly check?: boolean }>();
      return options.check === true ? check(options, context) : show(options, context);
    });
}

async function check(options: GlobalOptions, context: Context): Promise<void> {
  const connectAndObserve = async (): Promise<Observation> => observe(context.connect(options), context);
  const { status, health } = await connectAndObserve().catch((error: unknown) => {
    if (!(error instanceof PawlError)) throw error;
    return { status: undefined, health: healthWithout(error) };
  });
  context.stale?.markReported();
  context.exit(checkCodes[health.class]);
  if (options.json) context.out.json(health);
  else context.out.line(checkLine(health, status));
}

async function show(options: GlobalOptions, context: Context): Promise<void> {
  const { out } = context;
  const client = context.connect(options);
  const seen = await observe(client, context);
  const { status, alerts, health } = seen;
  const setup = setupOf(status, context);
  const notes = [...(setup ? await pendingSettings(setup.folder, status.members, client) : []), ...seen.notes];
  const undelivered = alerts.flatMap(({ job_id, error, undelivered }) => (error === null ? [] : [{ job_id, error, undelivered }]));
  const late = alerts.flatMap(({ job_id, error, late }) => (late === undefined || error !== null ? [] : [{ job_id, ...late }]));
  if (undelivered.length > 0 || status.members.some(({ certificate }) => certificate?.expires_soon)) context.exit(exitCodes.refused);
  if (options.json) {
    const oldest = context.stale?.oldest;
    const stale = oldest === undefined ? null : { node_id: oldest.node, age_ms: oldest.ageMs };
    const members = status.members.map((each) =>
      setup && each.certificate?.file === "node.pem" ? { ...each, certificate: { ...each.certificate, renew_with: setup.renew } } : each,
    );
    return out.json({ ...status, members, undelivered_alerts: undelivered, late_alerts: late, health, notes, load: seen.load, stale });
  }
  printMembers(seen, context);
  if (seen.load !== undefined) {
    const { limits, room } = loadSentences(seen.load);
    for (const text of room === undefined ? limits : [...limits, room]) out.line(`load: ${plain(text)}`);
  }
  printProblems(seen, context);
  for (const each of late) out.line(out.paint("yellow", `the alert ${plain(each.job_id)} was ${lateText(each, out.time)}`));
  for (const note of notes) out.line(`note: ${withCommand(note)}`);
}

function printMembers({ status, health }: Observation, { out }: Context): void {
  out.line(`cluster ${status.name} (${status.cluster_id}): leader ${status.leader_id ?? "none"}, term ${status.term}`);
  const { paused } = status;
  if (paused) out.line(`paused ${haltText(paused)}, since ${out.time(paused.at)}: no runs start`);
  const troubled = new Set(health.problems.map(({ node_id: id }) => id));
  const members = status.members.map((each) => (troubled.has(each.id) || each.state === "no_leader" ? { ...each, healthy: false } : each));
  const { head, rows } = memberTable({ members }, out.paint);
  out.table(head, rows);
  out.line(jobsLine(status));
}

function printProblems(seen: Observation, context: Context): void {
  const { out } = context;
  out.line(`health: ${out.paint(COLORS[seen.health.class], seen.health.class)}`);
  for (const [code, problems] of Map.groupBy(seen.health.problems, (problem) => problem.code)) {
    const details = detailsOf(code, seen, context);
    const color = COLORS[problems[0]?.class ?? "warning"];
    for (const line of details.length > 0 ? details : problems.map((each) => withTimes(withCommand(each), out.time)))
      out.line(out.paint(color, line));
  }
}

function withCommand({ text, command, node_id: id }: ClusterHealth["notes"][number]): string {
  return plain(`${text}; run \`${command}\`${/^(?:pawl (?!start)|kubectl |docker )/.test(command) ? "" : ` on ${id ?? "each member"}`}`);
}

/** For some problems, the status has more to say than the check's one sentence. */
function detailsOf(code: string, { status, alerts }: Observation, { out: { time } }: Context): string[] {
  if (code === "no_majority") return missingLines(status);
  if (code === "alert_undelivered") {
    return alerts
      .filter(({ error }) => error !== null)
      .map((each) => `the alert ${plain(each.job_id)} can't be delivered: ${plain(each.error)}${backlogText(each.undelivered, time)}`);
  }
  const ending = status.members.flatMap(({ id, certificate }) => (certificate?.expires_soon === true ? [{ id, ...certificate }] : []));
  if (code !== "certificate_expires" || ending.length === 0) return [];
  const lines = ending.map(({ id, file, expires_at: at }) => `${plain(file)} on ${plain(id)} expires at ${time(at)}`);
  return [...lines, ending.some(({ file }) => file === "ca.pem") ? REPLACE_CA : RENEW];
}

function missingLines({ members }: Cluster): string[] {
  const voters = members.filter(({ role }) => role !== "learner");
  const missing = voters.filter(({ state }) => state === "unreachable").map(({ id }) => plain(id));
  const needed = `${Math.floor(voters.length / 2) + 1} of ${voters.length} voters must be up for jobs to start`;
  if (missing.length === 0) return [`no leader has been elected; ${needed}`];
  return [`missing: ${missing.join(", ")}; ${needed}`, "start them, or if their data is gone, see `pawl recover --help`"];
}

/** The server doesn't know how its cluster was set up, but the computer on which `init` ran does. */
function setupOf(status: Cluster, { io }: Context): { readonly folder: string; readonly renew: string } | undefined {
  const notes = readClusterNotes(io.env);
  const urls = new Set(status.members.flatMap(({ api }) => [api, `https://${api}`]));
  const note = notes.find(({ name, servers }) => name === status.name && servers.some((url) => urls.has(url)));
  return note && { folder: note.folder, renew: `pawl cluster init --renew${notes.length > 1 ? ` --name ${status.name}` : ""}` };
}
