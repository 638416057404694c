// Assigns test files to `npm test` and to the parts of `npm run test:all`.
import { readFileSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { CLUSTERS_MAX } from "./testplan.mjs";

const testFolder = join(import.meta.dirname, "..", "test");
const under = (folder, names) => names.split(" ").map((name) => `${folder}/${name}.`);

/** Each part of the test suite, with its path prefixes under test/. A file belongs to the first matching part. */
export const parts = {
  static: ["tidy/", "constants.", "monitoring/promtool.", "bench/tasks."],
  simulator: ["sim/", ...under("lifecycle", "pairs settings families actions")],
  properties: [
    ...under("api", "bulk access bulkpause oidc refusals bulkwindow"),
    ...under("schedule", "oracle schedule days holidays readings"),
    ...under("storage", "state freeing historyindex stores disk statecopy scrub history"),
    ...under("planner", "claims burst churn operationcopies duecheck"),
    ...under("cluster", "leadership checkpointer logwriter surveys nomajority loweredclock textsearch tablesearch endedsearch"),
    ...under("jobs", "bulk dependencies finished replicas chains filing"),
    ...under("library", "children steps large-values families stop-work"),
    "lifecycle/dialogs.",
    "cluster/finished-reads.",
    "docs/recipes.",
    ...under("cli", "init schedule operation importing/imported-jobs"),
    "net/frame.",
    "dashboard/codes.",
  ],
  browser: [
    "dashboard/pages.",
    "process/oidc.",
    ...under("dashboard", "forms search runs night timeline-page steps backups space load developer application cache erasure series"),
    ...under("dashboard", "freshness agreement edits keyboard"),
  ],
  manual: ["docs/typed.", "process/threemachines.", ...under("docs", "examples languages"), "python/"],
  processes: [
    "process/",
    ...under("library", "actions package hosts cluster"),
    ...under("cli", "import onerun recovery rollback exact-input series damaged-rows"),
    "api/passwords.",
  ],
  example: ["example/"],
  released: ["released/"],
  bench: under("bench", "smoke peers application"),
  engines: ["engines/kubernetes/", "engines/docker/"],
};

/** `npm test` runs these files, plus any file that isn't listed in `parts`. */
const quick = ["process/failover.", "dashboard/pages.", ...under("sim", "failover linear causes"), "python/generated."];
/** Test folders that each get their own process. All other folders share one process. */
const largeFolders = ["api", "cluster", "storage", "cli", "schedule", "jobs", "planner", "worker", "net", "raft", "dashboard"];

/** These run in every share of CI. */
const required = [
  "sim/sim.",
  "process/small-machine.",
  "python/django.",
  "example/agenda.",
  "library/package.",
  ...under("lifecycle", "pairs settings families"),
  ...under("released", "breaks command-line data hold kept names upgrade compat/same-result"),
  "released/older-",
];
/** These depend on how long elections and leases take, so no other cluster runs beside them. */
const alone = under("process", "failover pause chaos on-time health payload-costs oidc power-cuts");
/** These run several clusters at once. */
const wide = [...under("process", "deploy workercheck"), "python/cases.", "dashboard/pages."];
/** Each case of these files is a group of its own. The module exports the cases' `names`, and the environment variable selects one. */
const splitFiles = {
  "docs/typed.test.ts": { module: "../test/docs/typed-pages.ts", variable: "PAWL_PAGES" },
  "bench/smoke.test.ts": { module: "../test/bench/smoke-runs.ts", variable: "PAWL_BENCHMARKS" },
  "released/manual.test.ts": { module: "../test/released/compat/programs.ts", variable: "PAWL_PROGRAMS" },
};

const isIn = (prefixes, file) => prefixes.some((prefix) => file.startsWith(prefix));
const partOf = (file) => Object.keys(parts).find((part) => isIn(parts[part], file));
const isQuick = (file) => partOf(file) === undefined || isIn(quick, file);
const hasSizes = (file) => readFileSync(join(testFolder, file), "utf8").includes('/depth.ts";');

function allFiles() {
  return readdirSync(testFolder, { recursive: true })
    .filter((file) => file.endsWith(".test.ts"))
    .sort();
}

function groupOf(file) {
  const clusters = isIn(alone, file) ? CLUSTERS_MAX : 1 + Number(isIn(wide, file));
  // These tests deliberately crash Docker or Kubernetes, so files that use the same engine must run one after another.
  const engine = parts.engines.find((folder) => file.startsWith(folder));
  return { name: file.replace(".test.ts", ""), files: [file], clusters, engine, isRequired: isIn(required, file) };
}

async function groupsOf(file) {
  const group = groupOf(file);
  if (!Object.hasOwn(splitFiles, file)) return [group];
  const { module, variable } = splitFiles[file];
  return (await import(module)).names.map((name) => ({ ...group, name: `${group.name} ${name}`, env: { [variable]: name } }));
}

/** Groups the test files so that each group can share a process. Starting a process takes longer than most unit tests do. */
function byFolder(part, files) {
  const folders = Object.groupBy(files, (file) => largeFolders.find((folder) => file.startsWith(`${folder}/`)) ?? "other folders");
  return Object.entries(folders).map(([folder, own]) => ({ name: `${part} ${folder}`, files: own, clusters: 1 }));
}

export function quickGroups() {
  const { units = [], others = [] } = Object.groupBy(allFiles().filter(isQuick), (file) => (partOf(file) ? "others" : "units"));
  const apart = others.map(groupOf).map((group) => ({ ...group, name: `quick ${group.name}` }));
  // At its quick size, no file runs several clusters.
  return [...byFolder("quick", units), ...apart.map((group) => (isIn(wide, group.files[0]) ? { ...group, clusters: 1 } : group))];
}

/**
 * Returns the files in one part of the test suite. Files that `npm test` already runs are left out, unless they can also run at a larger
 * size. A file that isn't assigned to any part belongs to the "properties" part.
 */
export async function partGroups(part) {
  const files = allFiles().filter((file) => (partOf(file) ?? "properties") === part && (!isQuick(file) || hasSizes(file)));
  return part === "properties" ? byFolder(part, files) : (await Promise.all(files.map(groupsOf))).flat();
}
