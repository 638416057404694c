// Runs the named parts of the test suite, or all of them. Prints one line per file, plus its full output if it failed.
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { isShared, SEED } from "../test/support/seeds.ts";
import { endAfter } from "./deadline.mjs";
import { partGroups, parts, quickGroups } from "./testfiles.mjs";
import { startMeter } from "./testmeter.mjs";
import { budgets, drawShare, runWithinLimits } from "./testplan.mjs";
import { summarize } from "./testsummary.mjs";

const MUTANT_SAMPLE = "12";
const root = join(import.meta.dirname, "..");
const entryFolder = join(root, "dist.tests");
const costsFile = join(root, "test", "costs.json");
const allParts = ["quick", ...Object.keys(parts), "mutants"];
const partsAlone = ["quick", "engines", "mutants"];
const withExecutable = ["browser", "manual", "processes", "example", "released", "bench", "engines"];
const fileMinutes = Number(process.env.PAWL_TEST_MINUTES || 15);
const running = new Set();

const readCosts = () => JSON.parse(readFileSync(costsFile, "utf8"));
const secondsSince = (startMs) => `${((performance.now() - startMs) / 1_000).toFixed(1)} s`;
const countsText = ({ passed, failed, skipped }) => `${passed} passed, ${failed} failed, ${skipped} skipped`;

function total(results) {
  const sum = (key) => results.reduce((count, result) => count + result[key], 0);
  return { passed: sum("passed"), failed: sum("failed"), skipped: sum("skipped") };
}

function start(args, options) {
  const child = spawn(process.execPath, args, { cwd: root, ...options });
  const deadline = endAfter(fileMinutes, child);
  running.add(child);
  return child.once("exit", () => {
    clearTimeout(deadline);
    running.delete(child);
  });
}

function entryFile({ name, files }) {
  const paths = files.map((file) => join(root, "test", file));
  if (paths.length === 1) return paths[0];
  const entry = join(entryFolder, `${name.replaceAll(" ", "-")}.test.mjs`);
  writeFileSync(entry, paths.map((path) => `import ${JSON.stringify(pathToFileURL(path).href)};\n`).join(""));
  return entry;
}

/** Reads the file again each time, because CI runs the simulator in another process. */
function recordCost(name, seconds) {
  const costs = Object.entries({ ...readCosts(), [name]: Math.ceil(seconds) }).toSorted(([a], [b]) => (a < b ? -1 : 1));
  writeFileSync(costsFile, `${JSON.stringify(Object.fromEntries(costs), null, 2)}\n`);
}

async function runGroup(group) {
  const env = { ...process.env, PAWL_SOURCE_SEED: String(SEED), ...group.env };
  const startMs = performance.now();
  const child = start(["--test", "--test-reporter=spec", entryFile(group)], { env, stdio: ["ignore", "pipe", "pipe"] });
  const stopMeter = startMeter(child.pid);
  let output = "";
  for (const stream of [child.stdout, child.stderr]) stream.setEncoding("utf8").on("data", (text) => (output += text));
  const [code] = await once(child, "close");
  const cpuSeconds = stopMeter();
  writeFileSync(join(entryFolder, `${group.name.replaceAll(/[/ ]/g, "-")}.log`), output);
  const result = summarize(output, code, Boolean(process.env.CI));
  // An engine's processes aren't the test's own, so the duration stands in for their processor time.
  const cost = group.engine === undefined ? cpuSeconds : (performance.now() - startMs) / 1_000;
  if (process.env.PAWL_RECORD_COSTS === "1" && result.failed === 0) recordCost(group.name, cost);
  const times = `${secondsSince(startMs).padStart(7)} ${cpuSeconds.toFixed(0).padStart(4)} s CPU`;
  console.log(`${result.failed > 0 ? "✖" : "✔"} ${times}  ${group.name} (${result.passed})`);
  for (const line of result.details) console.log(`    ${line}`);
  return result;
}

/** Returns "" if the build fails. test/process/executable.test.ts reports that failure. */
function buildExecutable() {
  console.log("building the executable");
  const { status, stderr } = spawnSync(process.execPath, [join(root, "bin", "binary.mjs")], { encoding: "utf8" });
  if (status !== 0) console.error(stderr);
  return status === 0 ? join(root, "dist.binary", "pawl") : "";
}

async function runMutants() {
  const [code] = await once(start(["test/mutants/main.ts", "--sample", MUTANT_SAMPLE], { stdio: "inherit" }), "close");
  return { passed: Number(code === 0), failed: Number(code !== 0), skipped: 0 };
}

async function chosenGroups(part, costs) {
  const groups = part === "quick" ? quickGroups() : await partGroups(part);
  if (!isShared) return groups;
  const { taken, leftOut } = drawShare(groups, costs, budgets[part] ?? Infinity, SEED);
  const names = leftOut.map(({ name }) => name).join(", ");
  if (leftOut.length > 0) console.log(`left out of ${part}, ${leftOut.length} of ${groups.length}: ${names}`);
  return taken;
}

/** The parts share one queue, so that no processor idles while a part's last file ends. */
async function runParts(names) {
  const executable = names.some((part) => withExecutable.includes(part)) ? (process.env.PAWL_TEST_EXECUTABLE ?? buildExecutable()) : "";
  const costs = readCosts();
  const queue = [];
  for (const part of names) {
    const env = { PAWL_TEST_QUICK: part === "quick" ? "1" : "" };
    if (withExecutable.includes(part)) env.PAWL_TEST_EXECUTABLE = executable;
    for (const group of await chosenGroups(part, costs)) queue.push({ ...group, env: { ...env, ...group.env } });
  }
  // The widest and slowest go first, so that small ones fill the gaps at the end.
  queue.sort((a, b) => b.clusters - a.clusters || (costs[b.name] ?? 0) - (costs[a.name] ?? 0));
  return total(await runWithinLimits(queue, runGroup));
}

const deepParts = allParts.filter((part) => part !== "quick" && part !== "engines");
const names = process.argv.slice(2).flatMap((name) => (name === "deep" ? deepParts : name));
const unknown = names.find((name) => !allParts.includes(name));
if (unknown !== undefined) {
  console.error(`there is no part "${unknown}"; there are ${allParts.join(", ")}, and deep for all but quick and engines`);
  process.exit(2);
}
for (const signal of ["SIGINT", "SIGTERM"]) {
  process.on(signal, () => {
    for (const child of running) child.kill(signal);
    process.exit(signal === "SIGINT" ? 130 : 1);
  });
}
mkdirSync(entryFolder, { recursive: true });
const results = [];
const stages = Object.groupBy(names.length > 0 ? names : allParts, (part) => (partsAlone.includes(part) ? part : "together"));
for (const stage of Object.values(stages)) {
  const startMs = performance.now();
  console.log(`== ${stage.join(", ")} (PAWL_SOURCE_SEED=${SEED})`);
  results.push(await (stage[0] === "mutants" ? runMutants() : runParts(stage)));
  console.log(`== ${stage.join(", ")} took ${secondsSince(startMs)} (${countsText(results.at(-1))})\n`);
}
console.log(countsText(total(results)));
process.exitCode = total(results).failed > 0 ? 1 : 0;
