// Which files the test runner gets, and in which order. The runner starts a process for each file, which for most tests costs more than
// they do. So the tests of a room share a process: one file in dist.tests/ imports them all. The runner sorts files by name, so these
// files are numbered, fastest first.
import { mkdirSync, readFileSync, readdirSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";

const root = join(dirname(fileURLToPath(import.meta.url)), "..");
/** Fastest first. */
const rooms = [
  "config", "definition", "dashboard", "base", "raft", "net", "worker", "planner", "jobs", "schedule", "cli", "storage", "cluster", "api",
];
/** The first looks at the threads of its process, and the others start a cluster. */
const alone = [
  "api/passwords.", "dashboard/pages.", "dashboard/finding.", "dashboard/runs.", "dashboard/forms.", "dashboard/night.",
  "dashboard/storypage.",
];
/** These come after the rooms, in this order. Other files outside the rooms are fast and come first. */
const slow = [
  "tidy/", "constants.", "python/", "dashboard/", "docs/typed.", "process/", "api/", "bench/smoke.", "bench/peers.", "released/", "sim/",
];
/** Only `npm run test:all` runs these. */
const deep = [
  "released/", "bench/smoke.", "bench/peers.", "docs/typed.", "docs/examples.", "sim/applies.", "sim/divergence.", "sim/grow.", "sim/retention.",
  "sim/versions.", "process/everynode.", "sim/everynode.", "process/copycombos.", "sim/calling.", "sim/conversions.",
  "monitoring/promtool.", "python/cases.", "python/cluster.", "python/package.",
  "docs/languages.", "python/outbox.", "process/company.",
  "dashboard/finding.", "dashboard/runs.", "dashboard/storypage.", "dashboard/night.", "dashboard/forms.",
  // It waits until a processor is idle.
  "api/passwords.",
  ...[
    "chaos", "children", "credentials", "disk", "executable", "following", "import", "lasting", "members", "package", "pause", "recovery",
    "rejoining", "replacing", "returning", "roles", "snapshot", "threemachines", "tls", "workercheck", "workerwarnings",
  ].map((name) => `process/${name}.`),
];

const isIn = (starts, file) => starts.some((start) => file.startsWith(start));

/** Whether a file of test/, or one that it imports from there, has sizes or starts Pawl: only then does `test:all` run it differently. */
function hasDepth(file, seen = new Set()) {
  if (file === "support/depth.ts" || file === "support/processes.ts") return true;
  if (file.startsWith("..") || seen.has(file)) return false;
  seen.add(file);
  const imports = [...readFileSync(join(root, "test", file), "utf8").matchAll(/^(?:import|\}) [^"\n]*"(\.[^"]*\.ts)";$/gm)];
  return imports.some(([, path]) => hasDepth(join(dirname(file), path), seen));
}

/** `afterQuick`: leaves out what `npm test` has just run in exactly the same way. */
export function testFiles(withDeep, afterQuick = false) {
  const all = readdirSync(join(root, "test"), { recursive: true }).filter((file) => file.endsWith(".test.ts")).sort();
  const chosen = all.filter((file) => (isIn(deep, file) ? withDeep : !afterQuick || hasDepth(file)));
  const together = rooms.map((name) => ({ name, files: chosen.filter((file) => file.startsWith(`${name}/`) && !isIn(alone, file)) }));
  const single = chosen.filter((file) => !together.some(({ files }) => files.includes(file)));
  const ranked = (rank) =>
    single
      .filter((file) => slow.findIndex((start) => file.startsWith(start)) === rank)
      .map((file) => ({ name: file.replace(".test.ts", "").replaceAll("/", "-"), files: [file] }));
  const folder = join(root, "dist.tests", withDeep ? "all" : "quick");
  mkdirSync(folder, { recursive: true });
  const groups = [...ranked(-1), ...together, ...slow.flatMap((_, rank) => ranked(rank))];
  return groups.filter(({ files }) => files.length > 0).map(({ name, files }, at) => {
    const entry = join(folder, `${String(at).padStart(3, "0")}-${name}.test.mjs`);
    writeFileSync(entry, files.map((file) => `import ${JSON.stringify(pathToFileURL(join(root, "test", file)).href)};\n`).join(""));
    return entry;
  });
}
