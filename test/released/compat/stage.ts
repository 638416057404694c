// Runs test files against one pairing of builds, and sorts their outcomes.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { endAfter } from "../../../bin/deadline.mjs";
import { INTERNAL, layOutStage, type Builds } from "./adapter.ts";
import type { Reported } from "./reporter.ts";

export type Outcome = {
  readonly passed: number;
  /** Tests that stopped at an internal name. Their assertions up to there have passed. */
  readonly internal: number;
  readonly skipped: readonly string[];
  readonly failures: readonly string[];
};

const FILE_MINUTES = Number(process.env["PAWL_TEST_MINUTES"] || 15);

export function fileOf(name: string): string {
  return `test/${name}.test.ts`;
}

function outcomeOf(reports: readonly Reported[], hasCrashed: boolean, output: string): Outcome {
  const {
    internal = [],
    failed = [],
    skipped = [],
    passed = [],
  } = Object.groupBy(reports, (report) => {
    if (report.isTolerated) return "tolerated";
    if (report.error !== undefined) return report.error.includes(INTERNAL) ? "internal" : "failed";
    return report.skipped === undefined ? "passed" : "skipped";
  });
  const failures = failed.map(({ name, error }) => `${name}\n${error}`);
  const isEmpty = reports.length === internal.length;
  if (hasCrashed || isEmpty) failures.push(`the file ${hasCrashed ? "crashed" : "has no test of public interfaces"}\n${output}`);
  return { passed: passed.length, internal: internal.length, skipped: skipped.map((each) => `${each.name}: ${each.skipped}`), failures };
}

export class Stage implements Disposable {
  private readonly folder = mkdtempSync(join(tmpdir(), "pawl-compat-"));
  private readonly env: NodeJS.ProcessEnv;

  constructor(builds: Builds) {
    layOutStage(this.folder, builds);
    this.env = {
      ...process.env,
      NODE_TEST_CONTEXT: undefined,
      NODE_COMPILE_CACHE: join(this.folder, "compiled"),
      // With this set, the tests would bypass the stage's launcher.
      PAWL_TEST_EXECUTABLE: undefined,
      PAWL_TEST_QUICK: "1",
      PAWL_TEST_TOLERATE: builds.server === builds.release && builds.packages === builds.release ? "0" : "1",
      PAWL_TEST_BUILDS: JSON.stringify(builds),
    };
  }

  async run(name: string): Promise<Outcome> {
    const file = join(this.folder, fileOf(name));
    const report = `${file}.ndjson`;
    const own = (module: string): string => import.meta.resolve(`./${module}.ts`);
    const args = [`--import=${own("tolerate")}`, `--test-reporter=${own("reporter")}`, `--test-reporter-destination=${report}`, file];
    const child = spawn(process.execPath, args, { cwd: this.folder, env: this.env, stdio: ["ignore", "pipe", "pipe"] });
    const deadline = endAfter(FILE_MINUTES, child);
    let output = "";
    for (const stream of [child.stdout, child.stderr]) stream.setEncoding("utf8").on("data", (text: string) => (output += text));
    const [code] = await once(child, "close");
    clearTimeout(deadline);
    const lines = existsSync(report) ? readFileSync(report, "utf8").replaceAll(this.folder, "").split("\n").filter(Boolean) : [];
    const reports = lines.map((line) => JSON.parse(line) as Reported);
    return outcomeOf(reports, code !== (reports.some(({ error }) => error !== undefined) ? 1 : 0), output);
  }

  [Symbol.dispose](): void {
    rmSync(this.folder, { recursive: true, force: true });
  }
}
