// `npm run on-time -- [FAULT]... [--network auto|relay] [--keep]` measures what applications see while a fault lasts, and exits with 1 if
// an aim is missed. Without names, it tries every fault and writes the record from which `npm run docs` makes the manual's table.

import { loadNow, stolenSince, ticksNow, writeRecord } from "../../../bench/record.ts";
import { known, taskArguments } from "../../../bench/taskarguments.ts";
import { enclosed, isEnclosed, noNamespaces } from "../namespaces.ts";
import { noDiskFaults } from "../shim/diskfaults.ts";
import { lastingFault, lastingFaults, type LastingFault } from "./faults.ts";
import { missedAims, type Outcome } from "./figures.ts";
import { RECORD } from "./record.ts";
import { tryLastingFault } from "./trial.ts";

const names = lastingFaults.map(({ name }) => name);
const { values, positionals } = taskArguments({ network: { type: "string", default: "auto" }, keep: { type: "boolean" } }, names);
known("--network", values.network, ["auto", "relay"]);

function obstacleTo({ needs }: LastingFault): string | undefined {
  if (needs === "disk") return noDiskFaults();
  return needs === "namespaces" && !isEnclosed() ? "it needs network namespaces" : undefined;
}

/** Prints the outcome and the aims that it misses, and returns how many those are. */
function judge(outcome: Outcome, fault: LastingFault): number {
  const missed = missedAims(outcome, fault);
  const health = Object.entries(outcome.healthMs).map(([code, afterMs]) => `${code} after ${afterMs} ms`);
  console.log(`\n${fault.name}: later jobs are those from ${fault.windowMs} ms on; health: ${health.join(", ") || "nothing"}`);
  console.table(outcome.applications);
  for (const line of missed) console.log(`MISSED: ${line}`);
  return missed.length;
}

async function measure(): Promise<number> {
  const [beganMs, loadBefore, ticks] = [performance.now(), loadNow(), ticksNow()];
  const figures: Outcome[] = [];
  let missed = 0;
  for (const fault of positionals.length === 0 ? lastingFaults : positionals.map(lastingFault)) {
    const obstacle = obstacleTo(fault);
    if (obstacle !== undefined) {
      console.log(`\n${fault.name}: NOT TRIED, ${obstacle}`);
      continue;
    }
    const outcome = await tryLastingFault(fault, { network: isEnclosed() ? "namespaces" : "relay", keep: values.keep === true });
    figures.push(outcome);
    missed += judge(outcome, fault);
  }
  const seconds = Math.round((performance.now() - beganMs) / 1_000);
  console.log(`\nfaults tried: ${figures.length}, in ${seconds} s; aims missed: ${missed}`);
  if (positionals.length === 0 && figures.length === lastingFaults.length) {
    const file = writeRecord({ bench: RECORD, scale: "full", options: {}, loadBefore, stolen: stolenSince(ticks), seconds, figures });
    console.log(`wrote ${file}; now run \`npm run docs\``);
  }
  return missed === 0 && figures.length > 0 ? 0 : 1;
}

async function main(): Promise<number> {
  if (values.network === "auto" && !isEnclosed()) {
    const reason = noNamespaces();
    if (reason === undefined) return enclosed();
    console.log(`${reason}: the nodes are linked by relays on loopback`);
  }
  for (const signal of ["SIGINT", "SIGTERM"] as const) process.on(signal, () => process.exit(130));
  return measure();
}

process.exit(await main());
