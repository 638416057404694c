// What the face adds to a scrape, of this very process and of real files.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { closeSync, constants, mkdirSync, mkdtempSync, openSync, readSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { Histogram } from "../../src/base/histogram.ts";
import { FaceMetrics } from "../../src/threads/facemetrics.ts";
import { LogOutput } from "../../src/threads/logoutput.ts";
import { limits } from "../../src/limits.ts";
import { realSystem } from "../../src/system.ts";
import { families } from "../support/exposition.ts";
import { temporaryFolder } from "../support/processes.ts";
import { linux, requires } from "../support/requires.ts";
import { toldMetrics } from "../support/told.ts";

test("files are added up by what is stored in them", async (t) => {
  const dataDir = mkdtempSync(join(tmpdir(), "pawl-face-"));
  t.after(() => rmSync(dataDir, { recursive: true }));
  const put = (folder: string, bytes: number): void => {
    mkdirSync(join(dataDir, folder), { recursive: true });
    writeFileSync(join(dataDir, folder, `${bytes}`), Buffer.alloc(bytes));
  };
  put("log-1", 3);
  put("log-2", 4);
  put("state-1", 1_000);
  put("state-2", 10);
  put("history/0", 500);
  put("tls", 7);
  const face = new FaceMetrics(realSystem, new Histogram(1, 60_000), dataDir);
  const [text, again] = await Promise.all([face.text(), face.text()]);
  const { samples } = families(text).get("pawl_stored_bytes") ?? assert.fail("it is told");
  assert.deepEqual([...samples.values()], [7, 1_010, 500]);
  assert.deepEqual(families(again).get("pawl_stored_bytes")?.samples, samples);
});

test("a log that nobody takes costs lines, not the node", async (t) => {
  if (!requires(t, linux)) return;
  const full = openSync("/dev/full", "w");
  const output = new LogOutput(full);
  const line = `${"x".repeat(1 << 16)}\n`;
  const lines = 2 * (limits.logWaitingMaxBytes / line.length);
  for (let i = 0; i < lines; i++) output.stream.write(line);
  assert.ok(output.dropped > 0 && output.dropped < lines, `${output.dropped} of ${lines}`);
  output.stream.destroy();
});

test("the end waits for the log's last lines, but not for a reader that takes none (L2)", async (t) => {
  const pipe = join(temporaryFolder(t), "pipe");
  spawnSync("mkfifo", [pipe]);
  const reader = openSync(pipe, constants.O_RDONLY | constants.O_NONBLOCK);
  const output = new LogOutput(openSync(pipe, "w"));
  output.stream.write("last\n");
  await output.close(realSystem);
  const read = Buffer.alloc(9);
  assert.deepEqual([readSync(reader, read), String(read.subarray(0, 5)), output.isStuck], [5, "last\n", false]);
  output.stream.write("x".repeat(1 << 20));
  await output.close({ ...realSystem, after: (_, run) => realSystem.after(0, run) });
  assert.equal(output.isStuck, true);
  output.stream.write("too late");
  closeSync(reader);
});

test("the whole scrape can be read, and memory is told in bytes", async (t) => {
  const told = families(await toldMetrics());
  const value = (name: string, label = ""): number => told.get(name)?.samples.get(name + label) ?? Number.NaN;
  const resident = value("pawl_process_resident_memory_bytes");
  assert.ok(resident > 20e6 && value("pawl_core_heap_used_bytes") > 1e6 && value("pawl_core_heap_used_bytes") < resident);
  assert.ok(value("pawl_process_cpu_seconds_total") > 0);
  if (!requires(t, linux)) return;
  const parts = ["anon", "file", "shmem"].map((kind) => value("pawl_resident_bytes", `{kind="${kind}"}`));
  const sum = parts.reduce((all, part) => all + part, 0);
  assert.ok(Math.abs(sum - resident) < 0.2 * resident, `${parts} of ${resident}`);
  assert.ok(value("pawl_process_open_fds") > 3);
});
