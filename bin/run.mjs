// Runs one of the project's own tasks under the pinned Node: `node bin/run.mjs test|test:all|build:binary|release|check|lint|format|sim|mutants|compat|finished-jobs|chaos|on-time|docs|pictures|bench|bench:docs|bench:peers|bench:builds [arguments]`.
import { spawn } from "node:child_process";
import { existsSync } from "node:fs";
import { join, dirname } from "node:path";
import { fileURLToPath } from "node:url";
import { endAfter } from "./deadline.mjs";

const root = join(dirname(fileURLToPath(import.meta.url)), "..");
const local = join(root, "node_modules", "node", "bin", "node");
const node = existsSync(local) ? local : process.execPath;
const [task, ...rest] = process.argv.slice(2);

// The timeout only ends a test that hangs: waits have their own bounds, which grow with the load (test/support/load.ts).
const runner = ["--test", "--test-concurrency=3", "--test-timeout=900000"];
const tasks = {
  test: () => [node, rest.length ? [...runner, ...rest] : [join(root, "bin", "tests.mjs"), "quick"]],
  "test:all": () => [node, [join(root, "bin", "tests.mjs"), ...rest]],
  "build:binary": () => [node, [join(root, "bin", "binary.mjs"), ...rest]],
  release: () => [node, [join(root, "bin", "release.mjs"), ...rest]],
  check: () => [node, ["--test", join(root, "test", "tidy", "types.test.ts")]],
  lint: () => [node, [join(root, "bin", "lint.mjs")]],
  format: () => [node, [join(root, "bin", "format.mjs"), ...rest]],
  sim: () => [node, [join(root, "test", "sim", "main.ts"), ...rest]],
  mutants: () => [node, [join(root, "test", "mutants", "main.ts"), ...rest]],
  compat: () => [node, [join(root, "bin", "tests.mjs"), "released"]],
  "finished-jobs": () => [node, [join(root, "test", "released", "finished.ts"), ...rest]],
  chaos: () => [node, [join(root, "test", "chaos", "main.ts"), ...rest]],
  "on-time": () => [node, [join(root, "test", "chaos", "on-time", "main.ts"), ...rest]],
  monitoring: () => [node, [join(root, "test", "monitoring", "trial.ts")]],
  docs: () => [node, [join(root, "test", "docs", "main.ts"), ...rest]],
  pictures: () => [node, [join(root, "test", "dashboard", "pictures.ts")]],
  bench: () => [node, [join(root, "bench", "main.ts"), ...rest]],
  capacity: () => [node, [join(root, "bench", "capacity.ts"), ...rest]],
  "bench:docs": () => [node, [join(root, "bench", "docs.ts")]],
  "bench:builds": () => [node, [join(root, "bench", "builds", "main.ts"), ...rest]],
  "bench:peers": () => [node, [join(root, "bench", "peers", "main.ts"), ...rest]],
};

if (!Object.hasOwn(tasks, task ?? "")) {
  process.stderr.write(`usage: node bin/run.mjs ${Object.keys(tasks).join("|")}\n`);
  process.exit(2);
}
if (rest.length > 0 && ["check", "lint", "compat", "docs", "pictures", "bench:docs"].includes(task)) {
  process.stderr.write(`${task} takes no arguments\n`);
  process.exit(2);
}
const isTest = task === "test" || task === "test:all" || task === "compat";
const testMinutes = Number(process.env.PAWL_TEST_MINUTES || 15);
if (isTest && !(testMinutes > 0 && testMinutes <= 1_440)) {
  process.stderr.write("PAWL_TEST_MINUTES must be a number above 0, and at most 1440\n");
  process.exit(2);
}
const [command, args] = tasks[task]();

// The tests load the same modules in dozens of processes: half of what each takes to begin is to compile them.
const env = isTest ? { NODE_COMPILE_CACHE: join(root, "dist.tests", "compiled"), ...process.env } : process.env;
const child = spawn(command, args, { cwd: root, stdio: "inherit", env });
if (task === "test" && rest.length > 0) endAfter(testMinutes, child);
for (const signal of ["SIGINT", "SIGTERM"]) process.on(signal, () => child.kill(signal));
child.on("error", (error) => {
  process.stderr.write(`pawl: ${error.message}\n`);
  process.exit(1);
});
child.on("exit", (code, signal) => process.exit(code ?? (signal === "SIGINT" ? 130 : 1)));
