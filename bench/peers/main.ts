// Owns: `npm run bench:peers`: Pawl beside other schedulers on this machine, one after the other, with the same works for all.
//   node bin/run.mjs bench:peers [--install] [--json] [--smoke] [--record] [work or side]... [--only <work or side>]...
// test/README.md lists the names and the other options.

import { spawnSync } from "node:child_process";
import { existsSync } from "node:fs";
import { availableParallelism, cpus, loadavg } from "node:os";
import { join } from "node:path";
import { orderRows } from "./application/order-rows.ts";
import { ApplicationComparison, applicationRows, fullApplication, smokeApplication } from "./application/rows.ts";
import { applicationPeer, pawlSides, variantSides } from "./application/sides.ts";
import { Comparison, ownSides, sidesHere } from "./compare.ts";
import { APPLICATION, COMPARISON, FLEET, POLLING_FLEET, RECORDS, loadNow, stolenSince, ticksNow, writeRecord } from "../record.ts";
import { positive, refuse, taskArguments } from "../taskarguments.ts";
import { installPackages } from "./packages.ts";
import { peers } from "./peers.ts";
import { debianPackages } from "./stores.ts";
import { advantage, factsText, tableText } from "./table.ts";
import { type Figure, fullSizes, smokeSizes, works } from "./works.ts";

const { values, positionals } = taskArguments({
  install: { type: "boolean" }, json: { type: "boolean" }, smoke: { type: "boolean" }, record: { type: "boolean" },
  only: { type: "string", multiple: true }, build: { type: "string", multiple: true }, concurrency: { type: "string" },
  rounds: { type: "string" },
  seconds: { type: "string" }, "warm-up": { type: "string" }, "backlog-seconds": { type: "string" }, rate: { type: "string" },
});
const rows = Object.keys(applicationRows);
const groups = new Map([["application", rows], ["records", Object.keys(orderRows)]]);
const only = [...positionals, ...(values.only ?? [])].flatMap((each) => groups.get(each) ?? [each]);
const APT = ["install", "-y", "--no-install-recommends", ...Object.values(debianPackages)];

function say(text: string): void {
  process.stderr.write(`${text}\n`);
}

function recordOf({ figure, of }: Figure): string {
  if (figure.startsWith("Fleet")) return peerSides.some(({ key, polls }) => key === of && polls === true) ? POLLING_FLEET : FLEET;
  if (figure.startsWith("Records")) return RECORDS;
  return /^\d/.test(figure) ? COMPARISON : APPLICATION;
}

function countOf(option: "rounds" | "concurrency" | "rate"): number | undefined {
  return values[option] === undefined ? undefined : positive(`--${option}`, values[option]);
}

function msOf(option: "seconds" | "warm-up" | "backlog-seconds"): number | undefined {
  return values[option] === undefined ? undefined : 1_000 * positive(`--${option}`, values[option], false);
}

for (const build of values.build ?? []) if (!existsSync(join(build, "dist", "index.js"))) refuse(`--build: no built Pawl in ${build}`);
if (values.install) {
  const { status } = spawnSync("apt-get", APT, { stdio: ["ignore", "ignore", "inherit"] });
  if (status !== 0) say("apt-get could not install them: see above; as another user than root, run it by hand.");
  const why = installPackages();
  if (why !== undefined) say(why);
}
const { sides: here, missing } = sidesHere();
const own = ownSides.map(({ facts }) => facts.name);
const peerSides = peers.map((make) => applicationPeer(make()));
const askedVariants = variantSides(values.build, countOf("concurrency")).filter(({ key }) => only.includes(key));
const allSides = [...pawlSides(values.build, countOf("concurrency")), ...askedVariants, ...peerSides];
const names = [...Object.keys(works), ...groups.keys(), ...rows, ...allSides.map(({ key }) => key), ...own];
const unknown = only.find((each) => !names.includes(each));
if (unknown !== undefined) {
  refuse(`there is no work and no side called "${unknown}" here; there are ${names.map((each) => `"${each}"`).join(", ")}`);
}
for (const sentence of missing) say(sentence);
if (missing.length > 0) {
  say(`"npm run bench:peers -- --install" installs them: apt-get ${APT.join(" ")}, and the npm packages into .pawl/peers.`);
}

const chosen = <T>(all: readonly T[], namesOf: (each: T) => string[]): readonly T[] => {
  const some = all.filter((each) => namesOf(each).some((name) => only.includes(name)));
  return some.length === 0 ? all : some;
};
const chosenWorks = chosen([...rows, ...Object.keys(works)], (each) => [each]);
const wanted = chosen(allSides, ({ key, facts }) => [key, facts.name]);
const isHere = (name: string): boolean => here.some(({ facts }) => facts.name === name);
const absent = wanted.filter((side) => peerSides.includes(side) && !isHere(side.key)).map(({ key }) => key);
if (absent.some((key) => values.record || only.includes(key))) refuse(`not installed: ${absent.join(", ")}`);
const hasRows = chosenWorks.some((work) => rows.includes(work));
const sides = wanted.filter(({ key, facts }) => (hasRows ? !absent.includes(key) : isHere(facts.name)));
if (sides.length === 0) refuse(`these sides run only ${rows.join(", ")}`);

const usual = values.smoke ? smokeApplication : fullApplication;
const sizes = { ...(values.smoke ? smokeSizes : fullSizes), rounds: countOf("rounds") ?? usual.rounds };
const applicationSizes = {
  ...usual, rounds: sizes.rounds, roundMs: msOf("seconds") ?? usual.roundMs, warmUpMs: msOf("warm-up") ?? usual.warmUpMs,
  backlogMs: msOf("backlog-seconds") ?? usual.backlogMs, fleetPerSecond: countOf("rate") ?? usual.fleetPerSecond,
};
const application = new ApplicationComparison();
const comparison = new Comparison(sizes);
let isInterrupted = false;
for (const signal of ["SIGINT", "SIGTERM"] as const) {
  process.on(signal, () => {
    isInterrupted = true;
    void Promise.all([application.stop(), comparison.stop()]).finally(() => process.exit(signal === "SIGINT" ? 130 : 143));
  });
}

/** A measurement whose server was taken away by a signal fails; then this waits for the end of the process, which is under way. */
async function measured(running: Promise<Figure[]>): Promise<Figure[]> {
  try {
    return await running;
  } catch (error) {
    if (!isInterrupted) throw error;
    return new Promise(() => undefined);
  }
}

const load = (): string => loadavg().map((each) => each.toFixed(2)).join(" ");
if (!values.json) {
  process.stdout.write(`${cpus()[0]?.model.trim()}, ${availableParallelism()} cores, Node ${process.version}, load average ${load()}\n\n`);
  process.stdout.write(`${factsText(sides.map(({ facts }) => facts))}\n`);
}
const loadBefore = loadNow();
const ticks = ticksNow();
const sinceMs = performance.now();
const figures: Figure[] = [];
const bulkSides = here.filter((side) => sides.some(({ facts }) => facts.name === side.facts.name));
const rounded = (value: number): number => (value < 100 ? Number(value.toPrecision(3)) : Math.round(value));
for (const work of chosenWorks) {
  const runs = rows.includes(work)
    ? [() => application.run(sides, work, applicationSizes)]
    : bulkSides.map((side) => () => comparison.run(side, work));
  for (const run of runs) {
    const fresh = await measured(run());
    for (const { of, figure, value, unit, rounds } of fresh) {
      say(`... ${of}: ${figure}: ${rounded(value)} ${unit}${rounds === undefined ? "" : ` (${rounds.map(rounded).join(", ")})`}`);
    }
    figures.push(...fresh);
  }
}
if (values.json) {
  for (const of of absent) process.stdout.write(`${JSON.stringify({ of, installed: false })}\n`);
  for (const each of figures) {
    const mine = figures.filter(({ of, figure }) => own.includes(of) && figure === each.figure && !own.includes(each.of));
    const ahead = Object.fromEntries(mine.map((pawl) => [pawl.of, Number(advantage(pawl, each).toPrecision(3))]));
    process.stdout.write(`${JSON.stringify({ ...each, ahead })}\n`);
  }
} else {
  const sideNames = [...sides.map(({ facts }) => facts.name), ...absent.map((name) => `${name} (not installed)`)];
  process.stdout.write(`${tableText(figures, sideNames, own)}\n`);
  process.stdout.write("Below a peer's value: how many times Pawl is ahead of it, with one node and with three; less than x1 is behind.\n");
  process.stdout.write("In rows A to E, each side has one producer process and one worker process, and every job was handled.\n");
  process.stdout.write(`All rows but 5 are medians of ${sizes.rounds} rounds, except for p99 and the first time.\n`);
  process.stdout.write("Lateness is counted from the due time to the call of the handler. Everything shares the machine's cores.\n");
  process.stdout.write(`${Math.round((performance.now() - sinceMs) / 1000)} s, load average after it ${load()}\n`);
}
if (values.record) {
  const seconds = Math.round((performance.now() - sinceMs) / 1000);
  const scale = values.smoke ? "smoke" : "full";
  const about = { scale, options: {}, loadBefore, stolen: stolenSince(ticks), seconds } as const;
  for (const [bench, part] of Map.groupBy(figures, recordOf)) {
    const measuredSides = sides.map(({ facts }) => facts).filter(({ name }) => part.some(({ of }) => of === name));
    say(`kept in ${writeRecord({ bench, ...about, own, sides: measuredSides, figures: part })}`);
  }
}
