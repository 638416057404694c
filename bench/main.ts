// Owns: `npm run bench`: which benchmarks are run, in which order and size, and how their figures are shown and kept.
//   node bin/run.mjs bench [name]... [--json] [--smoke] [--record] [--only name]... [--nodes 1|3] [--jobs n] [--rate n] [--minutes n]

import { benches, runsOf } from "./benches.ts";
import type { BenchRun } from "./benches.ts";
import { type Figure, nameOf, verdict } from "./figure.ts";
import { loadNow, stolenSince, thisMachine, ticksNow, writeRecord } from "./record.ts";
import { known, positive, refuse, taskArguments } from "./taskarguments.ts";

const names = benches.map((bench) => bench.name);
const { values, positionals } = taskArguments({
  json: { type: "boolean" }, smoke: { type: "boolean" }, record: { type: "boolean" }, only: { type: "string", multiple: true },
  nodes: { type: "string" }, jobs: { type: "string" }, rate: { type: "string" }, minutes: { type: "string" },
  part: { type: "string" }, build: { type: "string" }, data: { type: "string" },
}, names);

function numberOf(name: "jobs" | "rate" | "minutes"): number | undefined {
  const text = values[name];
  return text === undefined ? undefined : positive(`--${name}`, text, false);
}

const only = [...positionals, ...(values.only ?? [])];
for (const name of only) known("--only", name, names);
if (values.nodes !== undefined) known("--nodes", values.nodes, ["1", "3"]);
const options = { jobs: numberOf("jobs"), rate: numberOf("rate"), minutes: numberOf("minutes"), part: values.part };
const { build, data } = values;
const takeBuild = ["aged", "aged-growth", "aged-copies", "burst", "day", "hundred", "scaling", "workers"];
if (build !== undefined && !takeBuild.includes(only.join())) refuse(`--build needs one of ${takeBuild.join(", ")}`);
const scale = values.smoke ? "smoke" : "full";

function show(each: Figure, width: number): string {
  const { of, figure, value, unit, aim } = each;
  if (values.json) return JSON.stringify({ of, figure, value, unit, aim });
  const shown = value.toLocaleString("en", { maximumFractionDigits: 3 }).padStart(14);
  const judged = verdict(each);
  const aimed = aim === undefined ? "" : `   (aim: ${aim}${judged === undefined ? "" : `; ${judged}`})`;
  return `  ${nameOf(each).padEnd(width)} ${shown} ${unit}${aimed}`;
}

function tell(line: string): void {
  if (!values.json) process.stdout.write(`${line}\n`);
}

async function measure({ name, about, nodes, run }: BenchRun): Promise<void> {
  const loadBefore = loadNow();
  const ticks = ticksNow();
  const sinceMs = performance.now();
  const figures = await run(scale, { ...options, build, data, ...(nodes === undefined ? {} : { nodes }) });
  const seconds = Math.round((performance.now() - sinceMs) / 1000);
  const stolen = stolenSince(ticks);
  const taken = stolen === undefined ? "" : `; ${stolen} % steal time`;
  tell(`\n${name}: ${about} (${seconds} s; load average before it ${loadBefore}, after it ${loadNow()}${taken})`);
  const width = Math.max(...figures.map((each) => nameOf(each).length));
  for (const figure of figures) process.stdout.write(`${show(figure, width)}\n`);
  if (values.record) tell(`kept in ${writeRecord({ bench: name, scale, options, loadBefore, stolen, seconds, figures }, build)}`);
}

const { processor, cores, memoryGib, node } = thisMachine();
tell(`${processor}, ${cores} cores, ${memoryGib} GiB, Node ${node}`);
for (const bench of benches) {
  if (only.length > 0 && !only.includes(bench.name)) continue;
  for (const each of runsOf(bench)) {
    if (each.nodes === undefined || values.nodes === undefined || each.nodes === Number(values.nodes)) await measure(each);
  }
}
if (values.record) tell("to update docs/benchmarks.md, run `npm run bench:docs`");
