// Validates the monitoring files with promtool, and evaluates the alert rules against synthetic series for three nodes. The rules keep
// their real `for` durations. trial.ts tests the rules against real nodes.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { dashboardText } from "../../src/cli/monitoring/grafana.ts";
import { exampleCluster, prometheusFiles, rulesText, scrapeText } from "../../src/cli/monitoring/rules.ts";
import { folder } from "../cli/helpers.ts";
import { queriesIn, rulesIn } from "./files.ts";
import { installed, requires } from "../support/requires.ts";

/**
 * Maps each series to its per-minute values, in promtool's notation. An array has one string per node, and a single string applies to all
 * nodes. Node "a" is the leader.
 */
type Nodes = Readonly<Record<string, string | readonly string[]>>;
type Case = { readonly name: string; readonly series: Nodes; readonly fires: readonly string[]; readonly at?: string };

const flat = (value: number): string => `${value}+0x70`;
const rising = (perMinute: number): string => `0+${perMinute}x70`;
const COMPLETED = 'pawl_executions_total{status="completed"}';
const FAILED = 'pawl_executions_total{status="failed"}';
const MISSED = 'pawl_executions_total{status="missed"}';
const ON_TIME = 'pawl_start_lateness_seconds_bucket{le="10"}';
const C_IS_UP = 'pawl_member_up{member="c"}';
const [NO, YES, PLENTY] = [flat(0), flat(1), flat(1e10)];

// oxfmt-ignore
const healthy: Nodes = {
  up: YES, pawl_leader: [YES, NO, NO], pawl_paused: NO, pawl_dead_letters: NO, pawl_alerts_failing: NO,
  'pawl_member_up{member="a"}': [YES], 'pawl_member_up{member="b"}': [YES], [C_IS_UP]: [YES],
  'pawl_waiting{for="slot"}': [NO], 'pawl_waiting{for="rate"}': [flat(50)],
  [COMPLETED]: rising(100), [FAILED]: rising(5), [MISSED]: flat(7),
  [ON_TIME]: rising(97), 'pawl_start_lateness_seconds_bucket{le="20"}': rising(100),
  'pawl_start_lateness_seconds_bucket{le="+Inf"}': rising(100),
  pawl_disk_free_bytes: PLENTY, pawl_disk_free_inodes: PLENTY, pawl_disk_full: NO, pawl_certificate_expiry_seconds: PLENTY,
};

const cases: readonly Case[] = [
  { name: "healthy", series: {}, fires: [], at: "65m" },
  { name: "an election", series: { pawl_leader: ["1+0x28 0 0", "0+0x29 1", NO] }, fires: [] },
  { name: "no leader", series: { pawl_leader: NO }, fires: ["PawlNoLeader"] },
  { name: "nothing answers", series: { up: [NO], pawl_leader: [] }, fires: ["PawlNoLeader", "PawlNodeDown"] },
  { name: "a node is down", series: { up: [YES, YES, NO], [C_IS_UP]: [NO] }, fires: ["PawlNodeDown"] },
  { name: "a short restart", series: { up: [YES, YES, "1+0x28 0 0"] }, fires: [] },
  {
    name: "a node is cut off, and its old values don't count",
    series: { [C_IS_UP]: [NO], pawl_dead_letters: [NO, NO, YES], pawl_alerts_failing: [NO, NO, YES], pawl_paused: [NO, NO, YES] },
    fires: ["PawlMemberOutOfSync"],
    at: "65m",
  },
  { name: "no targets", series: { up: [] }, fires: ["PawlNotScraped"] },
  { name: "a short pause", series: { pawl_paused: YES }, fires: [] },
  { name: "a long pause", series: { pawl_paused: YES }, fires: ["PawlPaused"], at: "65m" },
  { name: "late starts", series: { [ON_TIME]: rising(90) }, fires: ["PawlLateStarts"] },
  { name: "no slots", series: { 'pawl_waiting{for="slot"}': [flat(3)] }, fires: ["PawlRunsWaiting"] },
  { name: "a missed run", series: { [MISSED]: "0+0x20 1+0x20" }, fires: ["PawlRunsMissed"] },
  { name: "a node replays old runs", series: { [MISSED]: [NO, NO, "0+0x20 9+0x20"], [FAILED]: [NO, NO, rising(900)] }, fires: [] },
  { name: "a dead letter", series: { pawl_dead_letters: YES }, fires: ["PawlJobsFailing"] },
  { name: "many failures", series: { [FAILED]: rising(20) }, fires: ["PawlHighFailureRate"] },
  { name: "no runs at all", series: { [COMPLETED]: NO, [FAILED]: NO }, fires: [] },
  { name: "a stuck alert", series: { pawl_alerts_failing: YES }, fires: ["PawlAlertUndelivered"] },
  { name: "few bytes", series: { pawl_disk_free_bytes: [PLENTY, flat(9e8)] }, fires: ["PawlDiskLow"] },
  { name: "few inodes", series: { pawl_disk_free_inodes: [PLENTY, flat(5_000)] }, fires: ["PawlDiskLow"] },
  { name: "a full disk", series: { pawl_disk_free_bytes: [flat(1e8)], pawl_disk_full: [YES] }, fires: ["PawlDiskFull"] },
  { name: "20 days left", series: { pawl_certificate_expiry_seconds: [flat(20 * 86_400)] }, fires: ["PawlCertificateExpiring"] },
  { name: "a wrong clock", series: { 'pawl_health_problem{code="clock_wrong"}': [YES] }, fires: ["PawlHealthWarning"] },
  { name: "the job limit", series: { 'pawl_health_problem{code="limit_reached"}': [flat(2)] }, fires: ["PawlHealthCritical"] },
  { name: "a problem with its own rule", series: { 'pawl_health_problem{code="disk_full"}': [flat(2)] }, fires: [] },
  { name: "expired", series: { pawl_certificate_expiry_seconds: [flat(-5)] }, fires: ["PawlCertificateAboutToExpire"] },
];

function seriesOf(nodes: Nodes, job: string): object[] {
  return Object.entries(nodes).flatMap(([series, given]) => {
    const [name, labels = ""] = series.split(/[{}]/);
    const byNode = typeof given === "string" ? [given, given, given] : given;
    return byNode.map((values, at) => ({ series: `${name}{job="${job}",instance="${"abc"[at]}",${labels}}`, values }));
  });
}

function promtool(cwd: string, files: Readonly<Record<string, string>>, ...args: readonly string[]): void {
  for (const [name, text] of Object.entries(files)) writeFileSync(join(cwd, name), text);
  const { status, stdout, stderr } = spawnSync("promtool", args, { cwd, encoding: "utf8" });
  assert.equal(status, 0, stdout + stderr);
}

test("promtool accepts the configuration, the rules and the dashboard's queries", (t) => {
  if (!requires(t, installed("promtool"))) return;
  const { config, rules, token, ca } = prometheusFiles;
  const files = { [config]: scrapeText(exampleCluster), [rules]: rulesText(), [token]: "", [ca]: "" };
  promtool(folder(t), files, "check", "config", "--lint-fatal", config);
  const queries = queriesIn(dashboardText(), "1m").map(({ expr }, at) => ({ record: `query:${at}`, expr }));
  promtool(folder(t), { "panels.yml": JSON.stringify({ groups: [{ name: "panels", rules: queries }] }) }, "check", "rules", "panels.yml");
});

test("each cause fires its rule once, and no other", (t) => {
  assert.deepEqual(new Set(cases.flatMap(({ fires }) => fires)), new Set(rulesIn(rulesText()).map(({ alert }) => alert)));
  if (!requires(t, installed("promtool"))) return;
  const tests = cases.map(({ name, series, fires, at = "30m" }) => ({
    name,
    interval: "1m",
    // Add a healthy second cluster, which must not mask the problems of the cluster under test.
    input_series: [...seriesOf({ ...healthy, ...series }, "pawl"), ...(name === "no targets" ? [] : seriesOf(healthy, "pawl-staging"))],
    promql_expr_test: [
      {
        expr: `count by (alertname) (ALERTS{alertstate="firing"}) # ${name}`,
        eval_time: at,
        exp_samples: fires.map((alert) => ({ labels: `{alertname="${alert}"}`, value: 1 })),
      },
    ],
  }));
  const files = { "rules.yml": rulesText(), "cases.yml": JSON.stringify({ rule_files: ["rules.yml"], evaluation_interval: "1m", tests }) };
  promtool(folder(t), files, "test", "rules", "cases.yml");
});
