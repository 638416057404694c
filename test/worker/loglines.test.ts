// Tests that every log line about a run has `jobId` and `executionId`. Lines about orphaned commands are tested in plugin.test.ts and
// outlive.test.ts instead.

import assert from "node:assert/strict";
import { readFileSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { limits } from "../../src/limits.ts";
import { realSystem } from "../../src/system.ts";
import { openEngine } from "../../src/worker/container/discovery.ts";
import { labelsOf, ownerIn } from "../../src/worker/container/owner.ts";
import type { Logger } from "../../src/worker/executor.ts";
import { folder } from "../cli/helpers.ts";
import { FakeEngine } from "./engine.ts";
import { HandMade, runnerWith, startBatch } from "./fixtures.ts";

function recorder(): { logger: Logger; lines: string[] } {
  const lines: string[] = [];
  const note = ({ jobId, executionId }: { jobId?: string; executionId?: string }, message: string): void => {
    lines.push(`${jobId} ${executionId} ${message.split(/[:;]/)[0]}`);
  };
  return { lines, logger: { info: note, warn: note, error: note } };
}

test("the runner names job and execution of a run that it can't start or can't end", () => {
  const { logger, lines } = recorder();
  const { runner, system } = runnerWith([new HandMade()], 1, undefined, undefined, logger);
  const start = (n: number, timeoutMs: number) => ({ sequence: n, token: n, type: "hand", timeoutMs, details: { jobId: `job-${n}` } });
  runner.start(startBatch([{ sequence: 1, token: 1, type: "hand" }, start(2, 10), start(3, 1e6), start(40, 10)]));
  system.advance(10 + limits.abortMaxMs);
  assert.deepEqual(lines, [
    // The job id is logged as undefined here, because the node doesn't have the job's definition.
    "undefined x-1 this node doesn't have the job definition that this run uses",
    "job-40 x-14 no free slot",
    "job-2 x-2 the attempt is still running after its abort",
  ]);
});

test("each container that was left behind gets a line of its own", async (t) => {
  const engine = await new FakeEngine().open();
  t.after(() => engine.close());
  const dataDir = folder(t);
  const owner = { ...ownerIn(dataDir, realSystem), maker: "" };
  for (const n of [1, 2]) engine.add(`left-${n}`, labelsOf(owner, { jobId: `job-${n}`, executionId: `x-${n}` }));
  const { logger, lines } = recorder();
  await openEngine({ socket: engine.socket, mounts: [] }, dataDir, realSystem, logger);
  assert.deepEqual(
    lines,
    [1, 2].map((n) => `job-${n} x-${n} removed a container left behind by an earlier process`),
  );
});

test("no log call in the sources names a run without both ids", () => {
  const src = join(import.meta.dirname, "..", "..", "src");
  const files = readdirSync(src, { recursive: true, encoding: "utf8" }).filter((name) => name.endsWith(".ts"));
  const calls = files.flatMap((name) => {
    const found = readFileSync(join(src, name), "utf8").matchAll(/\blog(?:ger)?\.(?:debug|info|warn|error)\(\s*(\{[^}]*\})/g);
    return [...found].map(([, fields]) => `${name}: ${fields}`);
  });
  const aboutRuns = calls.filter((call) => /: .*\b(jobId|executionIds?|sequence|attempt|container)\b/s.test(call));
  assert.ok(aboutRuns.length >= 10, `only ${aboutRuns.length} were found`);
  assert.deepEqual(
    aboutRuns.filter((call) => !/\bjobId\b/.test(call) || !/\bexecutionId\b/.test(call)),
    [],
  );
});
