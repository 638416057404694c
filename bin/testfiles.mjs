// Assigns test files to `npm test` and to the parts of `npm run test:all`.
import { readFileSync, readdirSync } from "node:fs";
import { join } from "node:path";

const testFolder = join(import.meta.dirname, "..", "test");
const under = (folder, names) => names.split(" ").map((name) => `${folder}/${name}.`);

/** Each part of the test suite, slowest first, with its path prefixes under test/. A file belongs to the first matching part. */
export const parts = {
  static: ["tidy/", "constants.", "monitoring/promtool.", "bench/tasks."],
  simulator: ["sim/sim.", "lifecycle/pairs.", "sim/"],
  properties: [
    ...under("api", "bulk access bulkpause oidc refusals bulkwindow"),
    ...under("schedule", "oracle schedule days holidays readings"),
    ...under("storage", "state freeing historyindex stores disk statecopy scrub"),
    ...under("planner", "claims burst churn operationcopies duecheck"),
    ...under("cluster", "leadership checkpointer logwriter surveys nomajority loweredclock textsearch tablesearch endedsearch"),
    ...under("jobs", "bulk dependencies finished replicas chains"),
    ...under("library", "children steps"),
    ...under("cli", "init schedule operation importing/imported-jobs"),
    "net/frame.",
    "dashboard/codes.",
  ],
  browser: [
    "dashboard/pages.",
    "process/oidc.",
    ...under("dashboard", "forms search runs night timeline-page steps backups developer application cache"),
  ],
  manual: ["docs/typed.", "process/threemachines.", ...under("docs", "examples languages"), "python/"],
  processes: [
    ...under("process", "deploy health children recovery roles chaos apply lasting tls"),
    "process/",
    ...under("library", "actions package hosts cluster"),
    ...under("cli", "import onerun recovery rollback"),
    "api/passwords.",
  ],
  example: ["example/shop.", "example/"],
  released: ["released/"],
  bench: under("bench", "smoke peers application"),
  engines: ["engines/kubernetes/", "engines/docker/"],
};

/** `npm test` runs these files, plus any file that isn't listed in `parts`. */
const quick = ["process/failover.", "dashboard/pages.", ...under("sim", "failover linear causes"), "python/generated."];
/** Test folders that each get their own process, slowest first. All other folders share one process. */
const largeFolders = ["api", "cluster", "storage", "cli", "schedule", "jobs", "planner", "worker", "net", "raft", "dashboard"];

const rankIn = (prefixes, file) => prefixes.findIndex((prefix) => file.startsWith(prefix));
const partOf = (file) => Object.keys(parts).find((part) => rankIn(parts[part], file) >= 0);
const isQuick = (file) => partOf(file) === undefined || rankIn(quick, file) >= 0;
const hasSizes = (file) => readFileSync(join(testFolder, file), "utf8").includes('/depth.ts";');

function allFiles() {
  return readdirSync(testFolder, { recursive: true })
    .filter((file) => file.endsWith(".test.ts"))
    .sort();
}

function eachAlone(files, prefixes) {
  const ordered = files.toSorted((a, b) => rankIn(prefixes, a) - rankIn(prefixes, b));
  return ordered.map((file) => ({ name: file.replace(".test.ts", ""), files: [file] }));
}

/** Groups the test files so that each group can share a process. Starting a process takes longer than most unit tests do. */
export function quickGroups() {
  const { units = [], others = [] } = Object.groupBy(allFiles().filter(isQuick), (file) => (partOf(file) ? "others" : "units"));
  const byFolder = Object.groupBy(units, (file) => largeFolders.find((folder) => file.startsWith(`${folder}/`)) ?? "other folders");
  const folders = ["other folders", ...largeFolders].map((name) => ({ name, files: byFolder[name] }));
  return [...folders.slice(0, 3), ...eachAlone(others, quick), ...folders.slice(3)];
}

/**
 * Returns the files in one part of the test suite. Files that `npm test` already runs are left out, unless they can also run at a larger
 * size. A file that isn't assigned to any part belongs to the "properties" part.
 */
export function partGroups(part) {
  const files = allFiles().filter((file) => (partOf(file) ?? "properties") === part && (!isQuick(file) || hasSizes(file)));
  // These tests deliberately crash Docker or Kubernetes, so files that use the same engine must run one after another.
  if (part === "engines") {
    return parts.engines.map((folder) => ({ name: folder.split("/")[1], files: files.filter((file) => file.startsWith(folder)) }));
  }
  return eachAlone(files, [...parts[part], ""]);
}
