// Owns: `npm run mutants`: puts each mutant back into a copy of the code and lets its killer look for it. One line each: rules, killed or
// alive, name, and which test or seed found it. Exits with 1 when one stays alive, or when something is wrong with the list or the code.
//   npm run mutants -- [TEXT] [--only TEXT] [--sample N] [--workers W] [--json]
// TEXT picks those with this rule, or with this text in the name or a file. --sample takes up to N of them, other ones for each source.

import { availableParallelism } from "node:os";
import { join } from "node:path";
import { positive, refuse, taskArguments } from "../../bench/taskarguments.ts";
import { shuffled } from "../support/seeds.ts";
import { Copies } from "./copies.ts";
import { mutants } from "./list.ts";
import type { Mutant } from "./mutant.ts";
import { endAll, judge } from "./runner.ts";
import type { Verdict } from "./runner.ts";

const { values, positionals } = taskArguments({
  only: { type: "string" },
  sample: { type: "string" },
  workers: { type: "string", default: String(availableParallelism()) },
  json: { type: "boolean", default: false },
});
const workers = positive("--workers", values.workers);
const only = [...positionals, ...(values.only === undefined ? [] : [values.only])];
const lost = only.find((text) => !mutants.some((mutant) => has(mutant, text)));
if (lost !== undefined) {
  const rules = [...new Set(mutants.flatMap((mutant) => mutant.rules))].sort((a, b) => a.localeCompare(b, "en", { numeric: true }));
  refuse(`no mutant has "${lost}" in its name or file; there are those of the rules ${rules.join(", ")}`);
}

/** A control has `passLines`: what its test file must print. */
type Work = { readonly mutant: Mutant; readonly passLines?: readonly string[] };

const copies = new Copies(join(import.meta.dirname, "..", ".."));
process.once("exit", () => {
  endAll();
  copies.close();
});
for (const signal of ["SIGINT", "SIGTERM"] as const) process.once(signal, () => process.exit(130));

function has({ rules, name, edits }: Mutant, text: string): boolean {
  const hasRule = rules.some((rule) => rule === text || rule.replace(/[a-z]$/, "") === text);
  return hasRule || name.includes(text) || edits.some(({ file }) => file.includes(text));
}

function sampled(all: readonly Mutant[]): readonly Mutant[] {
  if (values.sample === undefined) return all;
  return shuffled(all, ({ name }) => name).slice(0, positive("--sample", values.sample));
}

/** What has killed a mutant must pass on the code as it is. A sample runs after the other tests, so it doubts only the timeouts. */
function controlsOf(verdicts: ReadonlyMap<Mutant, Verdict>): Work[] {
  const kills = [...verdicts].filter(([, { outcome, isTimeout }]) => outcome === "killed" && (values.sample === undefined || isTimeout));
  return [...Map.groupBy(kills, ([{ killer }]) => killer)].map(([killer, own]) => ({
    mutant: { rules: [], name: "the code as it is", killer, edits: [] },
    passLines: own.flatMap(([, { passLine }]) => passLine ?? []),
  }));
}

async function verdictOf({ mutant, passLines }: Work): Promise<Verdict> {
  let copy: string;
  try {
    copy = copies.make(mutant.edits);
  } catch (error) {
    return { outcome: "broken", by: error instanceof Error ? error.message : String(error) };
  }
  const verdict = await judge(copy, mutant.killer, passLines);
  copies.release(copy, mutant.edits);
  return passLines !== undefined && verdict.outcome === "killed" ? { outcome: "broken", by: verdict.by } : verdict;
}

function print({ rules, name }: Mutant, { outcome, by }: Verdict, seconds: number): void {
  if (values.json) console.log(JSON.stringify({ rules, name, outcome, by, seconds }));
  else console.log(`${rules.join(" ").padEnd(10)} ${outcome.padEnd(6)} ${name}  (${by})`);
}

/** Prints each verdict, except that of a control that passes. */
async function judgeAll(queue: Work[]): Promise<Map<Mutant, Verdict>> {
  const verdicts = new Map<Mutant, Verdict>();
  const work = async (): Promise<void> => {
    for (let next = queue.shift(); next; next = queue.shift()) {
      const sinceMs = performance.now();
      const verdict = await verdictOf(next);
      verdicts.set(next.mutant, verdict);
      if (next.passLines !== undefined && verdict.outcome === "alive") continue;
      print(next.mutant, verdict, Math.round((performance.now() - sinceMs) / 100) / 10);
    }
  };
  await Promise.all(Array.from({ length: workers }, work));
  return verdicts;
}

function count(verdicts: ReadonlyMap<Mutant, Verdict>, outcome: Verdict["outcome"]): number {
  return [...verdicts.values()].filter((verdict) => verdict.outcome === outcome).length;
}

async function main(): Promise<number> {
  const chosen = sampled(mutants.filter((mutant) => only.length === 0 || only.some((text) => has(mutant, text))));
  const startedMs = performance.now();
  const verdicts = await judgeAll(chosen.map((mutant) => ({ mutant })));
  const controls = await judgeAll(controlsOf(verdicts));
  const [killed, passed] = [count(verdicts, "killed"), count(controls, "alive")];
  const seconds = Math.round((performance.now() - startedMs) / 1000);
  const outcomes = `${killed} killed, ${count(verdicts, "alive")} alive, ${count(verdicts, "broken")} broken`;
  console.error(`${chosen.length} mutants: ${outcomes}, in ${seconds} s. ${passed} of ${controls.size} controls passed`);
  return killed === chosen.length && passed === controls.size && chosen.length > 0 ? 0 : 1;
}

process.exit(await main());
