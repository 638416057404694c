// The Prometheus alert rules. docs/monitoring.md has the runbook, and test/monitoring/ makes each rule fire.

import { stringify } from "yaml";
import { acrossReplicas, fromLeader, PAWL_JOBS, percentile } from "./queries.ts";

export type PrometheusRule = {
  readonly alert: string;
  readonly severity: "critical" | "warning";
  readonly expr: string;
  readonly for: string;
  readonly summary: string;
  /** The first thing that an operator should do when the alert fires. */
  readonly description: string;
};

const UP = `up{${PAWL_JOBS}}`;
const CLUSTER = "{{ $labels.job }}";
const NODE = `{{ $labels.instance }} of ${CLUSTER}`;
const EXPIRES = `A certificate on ${NODE} expires in {{ $value | humanizeDuration }}.`;
const RENEW = "Run `pawl cluster status`: it shows how to renew the certificates.";

/** These health conditions have rules of their own, so the general rules skip them. */
const COVERED = "no_majority|member_unreachable|member_behind|paused|no_node|alert_undelivered|disk_low|disk_full|certificate_expires";
const PROBLEM = `max by (job, code) (pawl_health_problem{code!~"${COVERED}"})`;
const EXPLAIN = "Run `pawl cluster status`: it shows the reason and the command that helps.";

const ended = (statuses: string): string =>
  acrossReplicas(`sum by (job, instance) (rate(pawl_executions_total{status=~"${statuses}"}[5m]))`);

export const prometheusRules: readonly PrometheusRule[] = [
  {
    alert: "PawlNoLeader",
    severity: "critical",
    for: "1m",
    expr: `count by (job) (${UP}) unless on (job) pawl_leader == 1`,
    summary: `${CLUSTER} has no leader, or Prometheus can't scrape it.`,
    description: "Without a leader, no job starts. Run `pawl cluster status` and start the missing nodes.",
  },
  {
    alert: "PawlNodeDown",
    severity: "warning",
    for: "2m",
    expr: `${UP} == 0`,
    summary: `Prometheus can't scrape ${NODE}.`,
    description: "Start the node. If it is running, read the error on the Targets page of Prometheus: its token may have expired.",
  },
  {
    // Doesn't fire if PawlNodeDown already covers every missing member.
    alert: "PawlMemberOutOfSync",
    severity: "warning",
    for: "10m",
    expr: `max by (job, member) (pawl_member_up) == 0 and on (job) sum by (job) (1 - pawl_member_up) > sum by (job) (1 - ${UP})`,
    summary: `The leader of ${CLUSTER} can't reach {{ $labels.member }}, or that member is far behind.`,
    description: "Run `pawl cluster status`, then check the member's log and its peer port.",
  },
  {
    alert: "PawlNotScraped",
    severity: "warning",
    for: "5m",
    expr: `absent(${UP})`,
    summary: "Prometheus has no Pawl targets, so the other Pawl rules see nothing.",
    description: "Add the scrape job from `pawl install --for prometheus`. Its name must start with pawl.",
  },
  {
    alert: "PawlPaused",
    severity: "warning",
    for: "1h",
    expr: `${fromLeader("pawl_paused")} == 1`,
    summary: `${CLUSTER} is paused, so no job starts.`,
    description: "`pawl cluster status` shows who paused it and why. `pawl cluster resume` resumes it.",
  },
  {
    alert: "PawlLateStarts",
    severity: "warning",
    for: "10m",
    expr: `${percentile(0.95, "pawl_start_lateness_seconds_bucket", "5m")} > 10`,
    summary: `More than 5% of the runs in ${CLUSTER} start over 10 seconds late.`,
    description: "`pawl queue ls` shows what they wait for. Add slots or workers, or raise the limit that holds them back.",
  },
  {
    alert: "PawlRunsWaiting",
    severity: "warning",
    for: "15m",
    expr: `max by (job, for) (pawl_waiting{for=~"slot|placement|handed_back|pod|target"}) > 0`,
    summary: `Runs in ${CLUSTER} are due, but no node takes them (waiting for: {{ $labels.for }}).`,
    description: "`pawl queue ls` shows where they wait, and `pawl job why` shows why. Start a node or worker for them, or their target.",
  },
  {
    alert: "PawlRunsMissed",
    severity: "warning",
    for: "1m",
    expr: `${acrossReplicas('increase(pawl_executions_total{status="missed"}[15m])')} > 0`,
    summary: `${CLUSTER} missed runs in the last 15 minutes.`,
    description: "`pawl execution ls --status missed` lists them. `pawl job trigger` runs a job now.",
  },
  {
    alert: "PawlJobsFailing",
    severity: "warning",
    for: "5m",
    expr: `${fromLeader("pawl_dead_letters")} > 0`,
    summary: `Jobs in ${CLUSTER} whose last run failed: {{ $value }}.`,
    description: "`pawl dead-letter ls` lists them. Fix the cause, then redrive them or set them aside.",
  },
  {
    alert: "PawlHighFailureRate",
    severity: "warning",
    for: "10m",
    expr: `${ended("failed")} / ${ended("completed|failed")} > 0.1`,
    summary: `{{ $value | humanizePercentage }} of the runs in ${CLUSTER} fail.`,
    description: "`pawl execution ls --status failed` shows the errors. Look for a dependency that the jobs share.",
  },
  {
    alert: "PawlAlertUndelivered",
    severity: "warning",
    for: "5m",
    expr: `${fromLeader("pawl_alerts_failing")} > 0`,
    summary: `Alerts that ${CLUSTER} can't deliver: {{ $value }}.`,
    description: "`pawl alert ls` shows the error. Fix the receiver, or correct its address with `pawl job update`.",
  },
  {
    alert: "PawlDiskLow",
    severity: "warning",
    for: "10m",
    expr: "(pawl_disk_free_bytes < 2^30 or pawl_disk_free_inodes < 10000) unless pawl_disk_full == 1",
    summary: `${NODE} has less than 1 GiB or 10,000 inodes free.`,
    description: "Check `df -h` and `df -i` for its data directory. Free some space, or enlarge the disk.",
  },
  {
    alert: "PawlDiskFull",
    severity: "critical",
    for: "1m",
    expr: "pawl_disk_full == 1",
    summary: `${NODE} refuses new jobs because its disk is nearly full.`,
    description: "Free some space now, but don't delete files in the data directory. The node recovers automatically.",
  },
  {
    alert: "PawlCertificateExpiring",
    severity: "warning",
    for: "10m",
    expr: "pawl_certificate_expiry_seconds < 30 * 86400 and pawl_certificate_expiry_seconds >= 7 * 86400",
    summary: EXPIRES,
    description: RENEW,
  },
  {
    alert: "PawlCertificateAboutToExpire",
    severity: "critical",
    for: "10m",
    expr: "pawl_certificate_expiry_seconds < 7 * 86400",
    summary: EXPIRES,
    description: RENEW,
  },
  {
    alert: "PawlHealthWarning",
    severity: "warning",
    for: "15m",
    expr: `${PROBLEM} == 1`,
    summary: `${CLUSTER} has a problem: {{ $labels.code }}.`,
    description: EXPLAIN,
  },
  {
    alert: "PawlHealthCritical",
    severity: "critical",
    for: "1m",
    expr: `${PROBLEM} == 2`,
    summary: `${CLUSTER} has a critical problem: {{ $labels.code }}.`,
    description: EXPLAIN,
  },
];

export function rulesText(): string {
  const rules = prometheusRules.map(({ alert, expr, for: wait, severity, summary, description }) => ({
    alert,
    expr,
    for: wait,
    labels: { severity },
    annotations: { summary, description },
  }));
  const header = "# Alert rules for Pawl, from `pawl install --for prometheus`. Pawl's docs/monitoring.md explains them.\n";
  return header + stringify({ groups: [{ name: "pawl", rules }] }, { lineWidth: 0 });
}

// Generates a Prometheus configuration that scrapes every cluster member and loads the alert rules.

export const prometheusFiles = {
  config: "pawl-prometheus.yml",
  rules: "pawl-rules.yml",
  token: "pawl-metrics.token",
  ca: "pawl-ca.pem",
} as const;

export type ScrapedCluster = {
  readonly members: readonly { readonly id: string; readonly address: string }[];
  readonly hasTls: boolean;
  /** The CA certificate in PEM format. Undefined if TLS is off or the system's CAs are sufficient. */
  readonly ca: string | undefined;
};

export const exampleCluster: ScrapedCluster = {
  members: ["a", "b", "c"].map((letter) => ({ id: `node-${letter}`, address: `node-${letter}.example:7500` })),
  hasTls: true,
  ca: "",
};

const HEADER = `# Scrapes a Pawl cluster. Use this file as it is, or copy both sections into your prometheus.yml.
# Paths are relative to the configuration file. Give each cluster its own job, with a name that starts with "pawl".
`;

export function scrapeText({ members, hasTls, ca }: ScrapedCluster): string {
  const job = {
    job_name: "pawl",
    scrape_interval: "15s",
    scheme: hasTls ? "https" : "http",
    authorization: { credentials_file: prometheusFiles.token },
    ...(ca !== undefined && { tls_config: { ca_file: prometheusFiles.ca } }),
    static_configs: members.map(({ id, address }) => ({ targets: [address], labels: { instance: id } })),
  };
  // Write YAML 1.1, the version that Prometheus reads. A node name like "no" then gets quotes, so it isn't mistaken for a boolean.
  return HEADER + stringify({ rule_files: [prometheusFiles.rules], scrape_configs: [job] }, { version: "1.1" });
}
