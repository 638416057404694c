// Classifies a cluster's problems for `pawl cluster status`. Severities and --check exit codes follow the Nagios plugin convention.

import type { PawlError } from "../../base/errors.ts";
import type { AlertState, Cluster, ClusterMember, Node } from "../../client/index.ts";
import { roughDuration } from "../durations.ts";
import { counted, plain } from "../output.ts";

export const checkCodes = { ok: 0, warning: 1, critical: 2, unknown: 3 } as const;

type Problem = { readonly class: Exclude<keyof typeof checkCodes, "ok">; readonly code: string; readonly text: string };
export type ClusterHealth = { readonly class: keyof typeof checkCodes; readonly problems: readonly Problem[] };

export type HealthInput = {
  readonly cluster: Cluster;
  readonly alerts: readonly Pick<AlertState, "job_id" | "error">[];
  readonly nodes: readonly Pick<Node, "node_id" | "withdrawn_types">[];
  readonly hasNoMajority: boolean;
  readonly nowMs: number;
};

const CERTIFICATE_CRITICAL_MS = 7 * 86_400_000;

export function healthOf({ cluster, alerts, nodes, hasNoMajority, nowMs }: HealthInput): ClusterHealth {
  const problems: Problem[] = [];
  if (hasNoMajority || cluster.leader_id === null) problems.push({ class: "critical", code: "no_majority", text: "no majority" });
  for (const member of cluster.members) problems.push(...stateProblems(member), ...certificateProblems(member, nowMs));
  for (const { job_id: id, error } of alerts) {
    if (error !== null) problems.push({ class: "warning", code: "alert_undelivered", text: `the alert ${id} can't be delivered` });
  }
  for (const { node_id: id, withdrawn_types: types } of nodes) {
    if (types)
      problems.push({ class: "warning", code: "type_withdrawn", text: `${id} isn't taking ${types.join(", ")} jobs (its log says why)` });
  }
  if (cluster.paused) problems.push({ class: "warning", code: "paused", text: "the cluster is paused" });
  const critical = problems.filter((problem) => problem.class === "critical");
  const sorted = [...critical, ...problems.filter((problem) => problem.class !== "critical")];
  return { class: sorted[0]?.class ?? "ok", problems: sorted };
}

/** Returns the health to report when the status request fails: critical for an outage, and unknown for any other error. */
export function healthWithout(error: PawlError): ClusterHealth {
  const isOutage = error.code === "unavailable" || error.code === "no_quorum" || error.code === "timeout";
  const problem = isOutage ? ({ class: "critical", code: "no_answer" } as const) : ({ class: "unknown", code: "check_failed" } as const);
  return { class: problem.class, problems: [{ ...problem, text: error.message }] };
}

/** Formats the --check output. `|` is replaced because Nagios treats the text after it as performance data. */
export function checkLine(health: ClusterHealth, cluster: Cluster | undefined): string {
  const count = cluster?.members.length ?? 0;
  const okText = `${counted(count, "member")} up, leader ${cluster?.leader_id ?? "none"}`;
  const text = health.problems.length === 0 ? okText : health.problems.map((problem) => problem.text).join("; ");
  return `PAWL ${health.class.toUpperCase()} - ${plain(text).replaceAll("|", "/")}`;
}

function stateProblems({ id, state }: ClusterMember): Problem[] {
  if (state === "up" || state === "no_leader") return [];
  if (state === "unreachable") return [{ class: "warning", code: "member_unreachable", text: `${id} is unreachable` }];
  const text = state === "regressed" ? `${id} has lost data and needs a resync` : `${id} is catching up`;
  return [{ class: "warning", code: "member_behind", text }];
}

function certificateProblems({ id, certificate }: ClusterMember, nowMs: number): Problem[] {
  if (certificate?.expires_soon !== true) return [];
  const leftMs = Date.parse(certificate.expires_at) - nowMs;
  const text = `${certificate.file} of ${id} ${leftMs > 0 ? `expires in ${roughDuration(leftMs)}` : "has expired"}`;
  return [{ class: leftMs < CERTIFICATE_CRITICAL_MS ? "critical" : "warning", code: "certificate_expires", text }];
}
