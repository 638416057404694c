// Tests that the alert rules and the dashboard use only real metrics, labels and label values, and that the manual lists every rule.

import assert from "node:assert/strict";
import { test } from "node:test";
import { dashboardText } from "../../src/cli/monitoring/grafana.ts";
import { rulesText } from "../../src/cli/monitoring/rules.ts";
import { pageAt } from "../docs/pages.ts";
import { toldMetrics } from "../support/told.ts";
import { panelsIn, queriesIn, rulesIn } from "./files.ts";

const lines = [...(await toldMetrics()).split("\n"), "up 1"];
const rules = rulesIn(rulesText());
const ADDED_BY_PROMETHEUS = ["job", "instance"];
const PROMQL = new Set("absent and by count histogram_quantile increase max min on or quantile rate sum unless vector".split(" "));

const samplesOf = (metric: string): string[] => lines.filter((line) => line.startsWith(`${metric} `) || line.startsWith(`${metric}{`));
const captured = (text: string, pattern: RegExp): string[] => [...text.matchAll(pattern)].map(([, found = ""]) => found);

/** Returns any metrics, labels and label values that appear in the query `expr` or the template `text` but don't exist. */
function unknownIn(expr: string, text = ""): string[] {
  const grouping = /\b(?:by|on) \(([^)]*)\)/g;
  const bare = expr.replaceAll(grouping, "").replaceAll(/\[\w+\]/g, "");
  const selectors = [...bare.matchAll(/\b([a-z_]\w*)(?:\{([^}]*)\})?/g)].filter(([, name = ""]) => !PROMQL.has(name));
  const unknown = selectors.flatMap(([, metric = "", matchers = ""]) => {
    const samples = samplesOf(metric).join("\n");
    const own = [...matchers.matchAll(/(\w+)[=!]~?"([^"]*)"/g)].filter(([, label = ""]) => !ADDED_BY_PROMETHEUS.includes(label));
    const pairs = own.flatMap(([, label, values = ""]) => values.split("|").map((value) => `${label}="${value}"`));
    return samples === "" ? [metric] : pairs.filter((pair) => !samples.includes(`{${pair}}`));
  });
  const labels = [...ADDED_BY_PROMETHEUS, ...selectors.flatMap(([, metric = ""]) => captured(samplesOf(metric).join(""), /\{(\w+)=/g))];
  const used = [...captured(expr, grouping).flatMap((list) => list.split(", ")), ...captured(text, /\{\{(?: \$labels\.)?(\w+)/g)];
  return [...unknown, ...used.filter((label) => !labels.includes(label))];
}

test("every metric, label and label value in the rules and the dashboard exists", () => {
  const queries = queriesIn(dashboardText(), "1m");
  assert.ok(rules.length > 10 && queries.length > 20);
  for (const { alert, expr, annotations } of rules) assert.deepEqual(unknownIn(expr, annotations.summary), [], alert);
  for (const { title, expr, legend } of queries) assert.deepEqual(unknownIn(expr, legend), [], title);
  const wrong = 'sum by (node) (pawl_jobz + rate(pawl_executions_total{status=~"failed|lost"}[5m]))';
  assert.deepEqual(unknownIn(wrong, "{{queue}} {{ $labels.status }}"), ["pawl_jobz", 'status="lost"', "node", "queue"]);
});

test("panels have unique ids and don't overlap, and each query filters by cluster", () => {
  const panels = panelsIn(dashboardText());
  assert.equal(new Set(panels.map(({ id }) => id)).size, panels.length);
  const cells = panels.flatMap(({ gridPos: { x, y, w, h } }) => {
    assert.ok(x + w <= 24);
    return Array.from({ length: w * h }, (_, at) => `${x + (at % w)},${y + Math.floor(at / w)}`);
  });
  assert.equal(new Set(cells).size, cells.length);
  for (const { expr } of panels.flatMap(({ targets = [] }) => targets)) assert.match(expr, /\{job="\$job"\}/);
});

test("the manual lists every rule with its severity and its wait", () => {
  const listed = captured(pageAt("docs/monitoring.md").text, /^\| (`Pawl\w+` \| \w+ \| \w+) \|/gm);
  assert.deepEqual(
    listed,
    rules.map(({ alert, labels, for: wait }) => `\`${alert}\` | ${labels.severity} | ${wait}`),
  );
});
