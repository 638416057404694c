// `pawl cluster status`: the members and the cluster's health, as a table or as a one-line check.

import type { Command } from "commander";
import { PawlError } from "../../base/errors.ts";
import type { AlertState, Client, Cluster, ClusterHealth, ClusterMember } from "../../client/index.ts";
import { loadSentences } from "../../descriptions/load.ts";
import type { Context, GlobalOptions } from "../context.ts";
import { readClusterNotes } from "../devfile.ts";
import { exitCodes } from "../exitcodes.ts";
import { withTimes } from "../format/timestamps.ts";
import { counted, plain } from "../output.ts";
import { backlogText, haltText, lateText, memberTable } from "../views.ts";
import { ownInstallation } from "../../base/installation.ts";
import { everything } from "../../jobs/access.ts";
import { judgeHealth } from "../../jobs/health/conditions.ts";
import { summarize, type HealthSummary } from "../../jobs/health/summary.ts";
import { isInContainer } from "../connect/local-clusters.ts";
import { withAdvice } from "../connect/connection-advice.ts";
import { join } from "node:path";
import { formatCount, shellQuote } from "../../base/values.ts";
import { allKeys, keys, type KeySpec } from "../../config/keys.ts";
import { listSettings, type ListedSetting } from "../../config/listing.ts";
import { readToml } from "../../config/toml.ts";
import { limits } from "../../limits.ts";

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

// Gets the cluster's health for `pawl cluster status`. Severities and --check exit codes follow the Nagios plugin convention.

const checkCodes = { ok: 0, warning: 1, critical: 2, unknown: 3 } as const;

type CheckClass = keyof typeof checkCodes;
type Verdict = { readonly class: CheckClass; readonly problems: readonly { class: CheckClass; code: string; text: string }[] };

type Observation = {
  /** The members' figures are the leader's, if the server could ask it. */
  readonly status: Cluster;
  readonly alerts: readonly AlertState[];
  readonly health: Pick<ClusterHealth, "class" | "problems">;
  readonly notes: ClusterHealth["notes"];
  readonly load?: ClusterHealth["load"];
};

async function observe(client: Client, context: Context): Promise<Observation> {
  const cluster = await client.cluster.status();
  const alerts = await orNone(client.alerts.list({ consistency: "stale" }));
  const judged = await client.cluster.health();
  const members = cluster.members.map((member) => ({ ...member, ...judged.members.find(({ id }) => id === member.id) }));
  const status = { ...cluster, members };
  // Our own read has just failed for lack of a majority, which counts even if the node hasn't noticed yet.
  const isOutdated = context.stale?.hasNoMajority === true && judged.problems[0]?.code !== "no_majority";
  const summary = isOutdated ? await judgeHere(status, alerts, client, context) : judged;
  return {
    status,
    alerts,
    health: { class: summary.class, problems: summary.problems },
    notes: summary.notes,
    load: isOutdated ? undefined : judged.load,
  };
}

/** Judges from the facts in the status, for when the server's own verdict is out of date. */
async function judgeHere(cluster: Cluster, alerts: readonly AlertState[], client: Client, { stale, io }: Context): Promise<HealthSummary> {
  const nodes = await orNone(client.nodes.list({ consistency: "stale" }));
  const { jobs, jobs_max: jobsMax } = cluster;
  const findings = judgeHealth({
    nowMs: io.system.wallMs(),
    hasMajority: stale?.hasNoMajority !== true && cluster.leader_id !== null,
    isPaused: Boolean(cluster.paused),
    members: cluster.members.map(({ id, role, state, version, clock_skew_ms: skewMs, certificate }) => ({
      id,
      role,
      state,
      version,
      clockSkewMs: skewMs ?? undefined,
      certificate: certificate?.expires_soon ? { file: certificate.file, expiresAtMs: Date.parse(certificate.expires_at) } : undefined,
    })),
    undeliveredAlerts: alerts.filter(({ error }) => error !== null).map(({ job_id: id }) => ({ id, namespace: "*" })),
    withdrawn: nodes.flatMap(({ node_id: id, withdrawn_types: types }) => (types ? [{ id, types }] : [])),
    limits: [{ what: "jobs", used: jobs, max: jobsMax, command: "pawl cluster grow --help", isVital: true }],
    tokens: (await orNone(client.tokens.list())).flatMap(({ name, owner, grants, made_at: from, expires_at: until }) =>
      owner !== null || until === null ? [] : [{ name, grants, madeAtMs: Date.parse(from), expiresAtMs: Date.parse(until) }],
    ),
  });
  // Only a command inside the node's container can tell how the node was installed.
  return summarize(findings, everything, isInContainer(io.env) ? ownInstallation() : undefined);
}

/** The status is still shown if a list is unavailable, or the caller may not read it. */
async function orNone<T>(list: Promise<readonly T[]>): Promise<readonly T[]> {
  try {
    return await list;
  } catch (error) {
    if (error instanceof PawlError) return [];
    throw error;
  }
}

/** Returns the health to report when the status request fails: critical for an outage, and unknown for any other error. */
function healthWithout(error: PawlError): Verdict {
  const isOutage = error.code === "unavailable" || error.code === "no_quorum" || error.code === "timeout";
  const problem = isOutage ? ({ class: "critical", code: "no_answer" } as const) : ({ class: "unknown", code: "check_failed" } as const);
  return { class: problem.class, problems: [{ ...problem, text: withAdvice(error.message) }] };
}

/** Formats the --check output. `|` is replaced because Nagios treats the text after it as performance data. */
function checkLine(health: Verdict, cluster: Cluster | undefined): string {
  const count = cluster?.members.length ?? 0;
  const okText = `${counted(count, "member")} up, leader ${cluster?.leader_id ?? "none"}`;
  const text = health.problems.length === 0 ? okText : health.problems.map((problem) => problem.text).join("; ");
  return `PAWL ${health.class.toUpperCase()} - ${plain(text).replaceAll("|", "/")}`;
}

// Finds members that don't run with the settings in their folder. Only the computer on which `pawl cluster init` ran can tell.

/** A running member takes the member list from the cluster, so a change to these needs no installation. */
const IGNORED: readonly KeySpec[] = [keys.members, keys.join];

async function pendingSettings(folder: string, members: readonly ClusterMember[], client: Client): Promise<ClusterHealth["notes"]> {
  const notes: ClusterHealth["notes"] = [];
  for (const { id } of members.filter(({ healthy }) => healthy)) {
    const names = await differences(folder, id, client);
    const text = `${id} doesn't have the settings in ${join(folder, id)} (${names.join(", ")})`;
    if (names.length > 0) notes.push({ code: "not_installed", text, command: `pawl cluster deploy ${shellQuote(folder)}`, node_id: id });
  }
  return notes;
}

async function differences(folder: string, id: string, client: Client): Promise<string[]> {
  try {
    const planned = listSettings({ toml: readToml(join(folder, id, "pawl.toml")), env: {}, flags: {} }).given;
    const running = await client.nodes.settings(id);
    const find = (list: readonly ListedSetting[], path: string): ListedSetting | undefined => list.find(({ name }) => name === path);
    const paths = allKeys.filter((key) => !IGNORED.includes(key)).map(({ path }) => path);
    return paths.filter((path) => {
      const { source = "file", value } = find(running, path) ?? {};
      return source === "file" && value !== find(planned, path)?.value;
    });
  } catch (error) {
    // The member has no folder here, or the caller isn't an admin.
    if (error instanceof PawlError) return [];
    throw error;
  }
}

// `pawl cluster grow`, and the job capacity line of `pawl cluster status`.

export function addGrow(cluster: Command, context: Context): void {
  cluster
    .command("grow")
    .description("permanently raise the job limit; first set storage.job_capacity on every member")
    .requiredOption("--jobs <n>", "the new limit, like 50M or 50000000")
    .action(async (options: GlobalOptions & { readonly jobs: string }) => {
      const jobs = parseJobCount(options.jobs);
      const result = await context.connect(options).cluster.grow(jobs);
      if (options.json) return context.out.json(result);
      context.out.line(`the cluster now holds up to ${formatCount(result.jobs_max)} jobs`);
    });
}

/** Parses a count like "50M", "12.5m" or "50000000". */
export function parseJobCount(text: string): number {
  const [, millions, whole] = /^(?:(\d+(?:\.\d{1,6})?)M|(\d+))$/i.exec(text.replaceAll("_", "")) ?? [];
  const jobs = millions === undefined ? Number(whole) : Math.round(Number(millions) * 1e6);
  if (jobs >= limits.jobsMax && jobs <= limits.jobsGrownMax) return jobs;
  const range = `from ${limits.jobsMax / 1e6}M to ${limits.jobsGrownMax / 1e6}M`;
  throw new PawlError("invalid", `--jobs: expected a number of jobs ${range}, like 50M or 50000000, not ${JSON.stringify(text)}`);
}

/** Formats the job count and limit. Adds the members' capacities if any differs from that limit. */
export function jobsLine({ jobs, jobs_max: max, members }: Cluster): string {
  const capacities = members.flatMap(({ id, job_capacity: room }) => (typeof room === "number" ? [{ id, room }] : []));
  const line = `jobs: ${formatCount(jobs)} of ${formatCount(max)}`;
  if (capacities.every(({ room }) => room === max)) return line;
  return `${line}; ${capacities.map(({ id, room }) => `${plain(id)} has room for ${formatCount(room)}`).join(", ")}`;
}
