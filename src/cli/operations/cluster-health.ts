// Gets the cluster's health for `pawl cluster status`. Severities and --check exit codes follow the Nagios plugin convention.

import { PawlError } from "../../base/errors.ts";
import { ownInstallation } from "../../base/installation.ts";
import type { AlertState, Client, Cluster, ClusterHealth } from "../../client/index.ts";
import { everything } from "../../jobs/access.ts";
import { judgeHealth } from "../../jobs/health/conditions.ts";
import { summarize, type HealthSummary } from "../../jobs/health/summary.ts";
import { isInContainer } from "../connect/local-clusters.ts";
import { withAdvice } from "../connect/connection-advice.ts";
import type { Context } from "../context.ts";
import { counted, plain } from "../output.ts";

export const checkCodes = { ok: 0, warning: 1, critical: 2, unknown: 3 } as const;

type CheckClass = keyof typeof checkCodes;
type Verdict = { readonly class: CheckClass; readonly problems: readonly { class: CheckClass; code: string; text: string }[] };

export type Observation = {
  /** The members' figures are the leader's, if the server could ask it. */
  readonly status: Cluster;
  readonly alerts: readonly AlertState[];
  readonly health: Pick<ClusterHealth, "class" | "problems">;
  readonly notes: ClusterHealth["notes"];
  readonly load?: ClusterHealth["load"];
};

export async function observe(client: Client, context: Context): Promise<Observation> {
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
export function healthWithout(error: PawlError): Verdict {
  const isOutage = error.code === "unavailable" || error.code === "no_quorum" || error.code === "timeout";
  const problem = isOutage ? ({ class: "critical", code: "no_answer" } as const) : ({ class: "unknown", code: "check_failed" } as const);
  return { class: problem.class, problems: [{ ...problem, text: withAdvice(error.message) }] };
}

/** Formats the --check output. `|` is replaced because Nagios treats the text after it as performance data. */
export function checkLine(health: Verdict, cluster: Cluster | undefined): string {
  const count = cluster?.members.length ?? 0;
  const okText = `${counted(count, "member")} up, leader ${cluster?.leader_id ?? "none"}`;
  const text = health.problems.length === 0 ? okText : health.problems.map((problem) => problem.text).join("; ");
  return `PAWL ${health.class.toUpperCase()} - ${plain(text).replaceAll("|", "/")}`;
}
