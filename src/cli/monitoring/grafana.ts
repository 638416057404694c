// Generates the Grafana dashboard JSON. The data source is a variable, so the same file can be imported or provisioned.

import { acrossReplicas, fromLeader, percentile } from "./queries.ts";

type Series = readonly [expr: string, legend: string];
type Step = readonly [from: number | null, color: string];
type Panel = {
  readonly title: string;
  readonly description: string;
  readonly unit?: string;
  readonly series: readonly Series[];
  /** Color thresholds. A panel that has them shows a single current value instead of a graph. */
  readonly colors?: readonly Step[];
  readonly words?: readonly string[];
  readonly noValue?: string;
};

const WINDOW = "$__rate_interval";
const NODE = "{{instance}}";
const datasource = { type: "prometheus", uid: "${datasource}" };
const GRID_WIDTH = 24;

const selector = (metric: string): string => `${metric}{job="$job"}`;
const rate = (metric: string): string => `rate(${selector(metric)}[${WINDOW}])`;
const leaderSeries = (metric: string, legend: string): Series => [fromLeader(selector(metric)), legend];
const p99ByNode = (buckets: string): Series => [percentile(0.99, selector(buckets), WINDOW, "instance"), NODE];
const zeroIsGood = (color: string): readonly Step[] => [
  [null, "green"],
  [1, color],
];

const rows: Readonly<Record<string, readonly Panel[]>> = {
  Health: [
    {
      title: "Health",
      description: "`pawl cluster status` shows the reasons. Jobs start only while the cluster has a leader.",
      series: [[`max(${selector("pawl_health")}) or vector(3)`, "health"]],
      colors: [...zeroIsGood("orange"), [2, "red"]],
      words: ["OK", "Warning", "Critical", "No leader"],
    },
    {
      title: "Members out of sync",
      description: "Members that the leader can't reach, or that are far behind.",
      series: [
        [`count(max by (member) (${selector("pawl_member_up")})) - sum(max by (member) (${selector("pawl_member_up")}))`, "members"],
      ],
      colors: zeroIsGood("red"),
    },
    {
      title: "Paused",
      description: "No job starts while the cluster is paused.",
      series: [leaderSeries("pawl_paused", "paused")],
      colors: zeroIsGood("orange"),
      words: ["No", "Yes"],
    },
    {
      title: "Dead letters",
      description: "Jobs whose last run failed. `pawl dead-letter ls` lists them.",
      series: [leaderSeries("pawl_dead_letters", "jobs")],
      colors: zeroIsGood("orange"),
    },
    {
      title: "Undelivered alerts",
      description: "Pawl alerts that can't be delivered. `pawl alert ls` shows why.",
      series: [leaderSeries("pawl_alerts_failing", "alerts")],
      colors: zeroIsGood("red"),
    },
    {
      title: "Certificates expire in",
      description: "The first certificate to expire, on any node.",
      unit: "s",
      noValue: "No TLS",
      series: [[`min(${selector("pawl_certificate_expiry_seconds")})`, "left"]],
      colors: [
        [null, "red"],
        [7 * 86_400, "orange"],
        [30 * 86_400, "green"],
      ],
    },
  ],
  Runs: [
    {
      title: "Runs by outcome",
      description: "Finished runs per second. A failed run has used up its retries.",
      unit: "ops",
      series: [[acrossReplicas(rate("pawl_executions_total"), "status"), "{{status}}"]],
    },
    {
      title: "Start delay",
      description: "From the scheduled time to the first attempt, for runs on members. Capped at 60 s.",
      unit: "s",
      series: [50, 95, 99].map((rank) => [percentile(rank / 100, selector("pawl_start_lateness_seconds_bucket"), WINDOW), `p${rank}`]),
    },
    {
      title: "Runs in progress",
      description: "Runs that haven't finished yet.",
      series: ["running", "queued", "retrying", "sleeping"].map((state) => leaderSeries(`pawl_executions_${state}`, state)),
    },
    {
      title: "Waiting, by reason",
      description: "Runs that are due, by what they wait for.",
      series: [[`max by (for) (${selector("pawl_waiting")})`, "{{for}}"]],
    },
    {
      title: "Waiting, by queue",
      description: "Runs that are due and haven't started.",
      series: [[`max by (queue) (${selector("pawl_queue_waiting")})`, "{{queue}}"]],
    },
    {
      title: "Starts by queue",
      description: "Runs started per second.",
      unit: "ops",
      series: [[acrossReplicas(rate("pawl_queue_starts_total"), "queue"), "{{queue}}"]],
    },
  ],
  Cluster: [
    { title: "Jobs", description: "`pawl cluster status` shows the limit.", series: [leaderSeries("pawl_jobs", "jobs")] },
    {
      title: "Workers",
      description: "Workers that aren't members, by state.",
      series: [[`max by (state) (${selector("pawl_workers")})`, "{{state}}"]],
    },
    { title: "Leadership", description: "The leader is at 1. A gap is a node that is down.", series: [[selector("pawl_leader"), NODE]] },
  ],
  Nodes: [
    {
      title: "CPU",
      description: "100% is one core. Commands and containers aren't included.",
      unit: "percentunit",
      series: [[rate("pawl_process_cpu_seconds_total"), NODE]],
    },
    { title: "Memory", description: "Resident memory.", unit: "bytes", series: [[selector("pawl_process_resident_memory_bytes"), NODE]] },
    {
      title: "Event loop delay, p99",
      description: "Delay of the cluster thread. It rises when the node is short of CPU.",
      unit: "s",
      series: [p99ByNode("pawl_core_loop_delay_seconds_bucket")],
    },
    {
      title: "Free disk space",
      description: "Below 256 MiB, a node refuses new jobs.",
      unit: "bytes",
      series: [[selector("pawl_disk_free_bytes"), NODE]],
    },
    {
      title: "Data on disk",
      description: "Log, state, history and the output of runs.",
      unit: "bytes",
      series: [[`sum by (instance) (${selector("pawl_stored_bytes")}) + sum by (instance) (${selector("pawl_output_bytes")})`, NODE]],
    },
    {
      title: "Disk write time, p99",
      description: "Time until a log write is durable. Every run waits for one to start.",
      unit: "s",
      series: [p99ByNode("pawl_log_write_seconds_bucket")],
    },
  ],
};

function panelStyle({ unit = "short", colors, words, noValue }: Panel): object {
  if (colors === undefined) {
    const legend = { showLegend: true, displayMode: "list", placement: "bottom", calcs: [] };
    return {
      type: "timeseries",
      fieldConfig: { defaults: { unit, min: 0, color: { mode: "palette-classic" }, custom: { fillOpacity: 10 } }, overrides: [] },
      options: { legend, tooltip: { mode: "multi", sort: "desc" } },
    };
  }
  const thresholds = { mode: "absolute", steps: colors.map(([value, color]) => ({ value, color })) };
  const options = Object.fromEntries((words ?? []).map((text, value) => [value, { text }]));
  const mappings = words === undefined ? [] : [{ type: "value", options }];
  return {
    type: "stat",
    fieldConfig: { defaults: { unit, noValue, color: { mode: "thresholds" }, thresholds, mappings }, overrides: [] },
    options: { reduceOptions: { calcs: ["lastNotNull"] }, colorMode: "value", graphMode: "none", textMode: "value" },
  };
}

function panels(): object[] {
  const all: object[] = [];
  let y = 0;
  for (const [title, own] of Object.entries(rows)) {
    all.push({ id: all.length + 1, type: "row", title, collapsed: false, panels: [], gridPos: { x: 0, y: y++, w: GRID_WIDTH, h: 1 } });
    const instant = own[0]?.colors !== undefined;
    const [w, h] = instant ? [4, 4] : [8, 8];
    for (const [at, panel] of own.entries()) {
      const gridPos = { x: (at * w) % GRID_WIDTH, y: y + h * Math.floor((at * w) / GRID_WIDTH), w, h };
      const targets = panel.series.map(([expr, legendFormat], index) => ({
        refId: String.fromCodePoint(65 + index),
        datasource,
        expr,
        legendFormat,
        instant,
        range: !instant,
      }));
      all.push({
        id: all.length + 1,
        title: panel.title,
        description: panel.description,
        gridPos,
        datasource,
        targets,
        ...panelStyle(panel),
      });
    }
    y += h * Math.ceil((own.length * w) / GRID_WIDTH);
  }
  return all;
}

export function dashboardText(): string {
  const variables = [
    { type: "datasource", name: "datasource", label: "Data source", query: "prometheus" },
    { type: "query", name: "job", label: "Cluster", datasource, query: "label_values(pawl_leader, job)", refresh: 2, sort: 1 },
  ];
  const dashboard = {
    uid: "pawl",
    title: "Pawl",
    tags: ["pawl"],
    description: "Health, runs and nodes of a Pawl cluster.",
    schemaVersion: 39,
    editable: true,
    graphTooltip: 1,
    refresh: "30s",
    time: { from: "now-6h", to: "now" },
    templating: { list: variables },
    panels: panels(),
  };
  return `${JSON.stringify(dashboard, undefined, 2)}\n`;
}
