// Runs each page's console blocks in a terminal, compares the output with the page, then submits the page's JSON jobs.
// PAWL_PAGES=backup,members tests only those pages. PAWL_RECORD=1 writes changed output back to the page. docs/three-machines.md and
// docs/node.md have their own, longer tests.

import assert from "node:assert/strict";
import { execSync } from "node:child_process";
import { copyFileSync, existsSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { describe, test } from "node:test";
import { ADMIN, Lan, lanObstacle, type LanOutput } from "../support/lan/lan.ts";
import { until } from "../support/processes.ts";
import { commandsOf, matchesOutput, withOutputs, type ShownCommand } from "./console.ts";
import { pageAt, root } from "./pages.ts";
import { setupOf, Terminal } from "./terminal.ts";
import { jobsOf, pages } from "./typed-pages.ts";
import { noObstacle, requires } from "../support/requires.ts";
import { seaweedfs } from "../support/s3.ts";

const isRecording = process.env["PAWL_RECORD"] === "1";
const PROGRAMS = ["curl", "jq", "python3"];
/** Commands that run until stopped, each paired with a readiness check. Commands that end with `&` also keep running. */
const SERVERS: readonly (readonly [RegExp, string])[] = [
  [/^pawl dev$/, "pawl job get once"],
  [/^pawl worker$/, `test "$(pawl node ls | grep -c ' up ')" = 4`],
  [/^python3 app\.py/, "curl -s 127.0.0.1:8000"],
];
/**
 * The verbs that identify read-only commands. A test types faster than a person, so the expected output may not be ready yet. Read-only
 * commands are therefore retried until the cluster catches up.
 */
const VERBS = "logs|history|why|ls|get|show|graph|status|health|demand|audit";
const READ_ONLY = new RegExp(`^(?:ssh [^|;&]*)?(?:pawl (?:[a-z-]+ )?(?:${VERBS})\\b|grep |journalctl|curl (?!.* -[dX] ))`, "s");

/** Runs a command and checks its output. In recording mode, returns the new output if it differs from the page. */
async function checkCommand(terminal: Terminal, { line, printed, code }: ShownCommand): Promise<string | undefined> {
  await terminal.hook("before", line);
  const ready = SERVERS.find(([pattern]) => pattern.test(line))?.[1];
  if (ready !== undefined || line.endsWith(" &")) await terminal.leaveRunning(line.replace(/ &$/, ""));
  if (ready === undefined && line.endsWith(" &")) return undefined;
  let result: LanOutput = { code: 0, text: "" };
  const isRight = async (): Promise<boolean> => {
    result = await terminal.type(ready ?? line);
    return result.code === code && (ready !== undefined || matchesOutput(result.text, printed, terminal.varying));
  };
  const withinMs = isRecording && ready === undefined ? 1_500 : 20_000;
  const isRepeated = ready !== undefined || READ_ONLY.test(line);
  if (isRepeated ? await until(line, withinMs, isRight).catch(() => false) : await isRight()) return undefined;
  const report = `$ ${line}\nexited with ${result.code} and printed:\n${result.text}\nThe page shows:\n${printed}`;
  assert.ok(isRecording && result.code === code, report);
  return result.text.replaceAll(/ *\r*\n/g, "\n").replace(/(?<=[^\n])$/, "\n");
}

/** Submits the job paused, so that it never runs. */
async function submit(terminal: Terminal, job: string): Promise<void> {
  const { job_id: _, ...fields } = JSON.parse(job) as Record<string, unknown>;
  const hasSchedule = ["schedule", "schedule_time", "depends_on", "alert"].some((name) => name in fields);
  const paused = { ...fields, ...(hasSchedule ? {} : { schedule_time: "2040-01-01T00:00:00Z" }), paused: true };
  const { code, text } = await terminal.type(`pawl job add --file - <<'END'\n${JSON.stringify(paused)}\nEND`);
  assert.equal(code, 0, `${job}\n${text}`);
}

const chosen = process.env["PAWL_PAGES"]?.split(",");

describe("each page works as it is written", () => {
  for (const page of pages.filter(({ path }) => chosen?.includes(basename(path, ".md")) ?? true)) {
    test(page.path, async (t) => {
      const lines = [setupOf(page), ...commandsOf(page).map(({ line }) => line)].join("\n");
      const missing = PROGRAMS.find((name) => lines.includes(`${name} `) && !existsSync(`/usr/bin/${name}`));
      const obstacle = lanObstacle() ?? (missing && `${missing} is not installed`);
      if (!requires(t, noObstacle(obstacle))) return;
      const usesS3 = lines.includes("weed server");
      if (usesS3 && !requires(t, seaweedfs)) return;
      const lan = new Lan();
      t.after(() => lan.stop());
      const terminal = new Terminal(lan, page);
      await terminal.open();
      if (usesS3) copyFileSync(execSync("command -v weed").toString().trim(), lan.path(ADMIN, "/usr/local/bin/weed"));
      const outputs: (string | undefined)[] = [];
      try {
        for (const command of commandsOf(page)) outputs.push(await checkCommand(terminal, command));
      } finally {
        if (isRecording) writeFileSync(join(root, page.path), withOutputs(pageAt(page.path), outputs));
      }
      for (const job of jobsOf(page)) await submit(terminal, job);
    });
  }
});
