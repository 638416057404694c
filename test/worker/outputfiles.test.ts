// Tests invariants F1-F3 of output/files.ts, and that output missing from memory is read from disk.

import assert from "node:assert/strict";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { after, test } from "node:test";
import { pino } from "pino";
import { limits } from "../../src/limits.ts";
import { OutputFiles, openOutputFiles, type OutputFilesOptions } from "../../src/worker/output/files.ts";
import { OutputStore } from "../../src/worker/outputs.ts";
import { flipBit } from "../support/table-damage.ts";
import { ProcessSystem, silent } from "./fixtures.ts";

const root = fs.mkdtempSync(path.join(os.tmpdir(), "pawl-output-"));
after(() => fs.rmSync(root, { recursive: true, force: true }));

let folders = 0;
const newFolder = (): string => path.join(root, String(++folders));
const plenty = async () => ({ bytes: 1e12, inodes: 1e6 });
const open = (folder: string, given: Partial<OutputFilesOptions> = {}): OutputFiles =>
  new OutputFiles({ folder, maxBytes: 10_000, system: new ProcessSystem(), logger: silent, freeSpace: plenty, ...given });

async function readOutput(files: OutputFiles, executionId: string): Promise<string> {
  const found: string[] = [];
  await files.read(executionId, ({ attempt, stream, data }) => found.push(`${attempt} ${stream} ${Buffer.from(data).toString()}`));
  return found.join("|");
}

const write = (files: OutputFiles, executionId: string, text: string, attempt = 1): void =>
  files.append({ executionId, attempt, stream: "stdout", data: Buffer.from(text) });

test("output survives a restart, up to a torn frame", async () => {
  const folder = newFolder();
  const files = open(folder);
  write(files, "x-1", "one");
  write(files, "x-2", "other");
  write(files, "x-1", "two", 2);
  await files.settle();
  write(files, "x-1", "three", 2);
  await files.settle();
  const [name = ""] = fs.readdirSync(folder);
  const file = path.join(folder, name);
  assert.equal(await readOutput(open(folder), "x-1"), "1 stdout one|2 stdout two|2 stdout three");
  fs.truncateSync(file, fs.statSync(file).size - 1);
  const again = open(folder);
  write(again, "x-1", "four", 3);
  assert.equal(await readOutput(again, "x-1"), "1 stdout one|2 stdout two|3 stdout four");
  const bytes = fs.readFileSync(file);
  bytes[bytes.indexOf("other")] = 0;
  fs.writeFileSync(file, bytes);
  assert.equal(await readOutput(open(folder), "x-1"), "1 stdout one|2 stdout two|3 stdout four");
});

test("H48: no flipped bit in a segment loses output, and worse damage is named", async () => {
  const folder = newFolder();
  const files = open(folder);
  for (const text of ["one", "two"]) write(files, "x-1", text);
  await files.settle();
  const file = path.join(folder, fs.readdirSync(folder)[0] ?? "");
  for (let bit = 0; bit < 8 * files.size; bit++) {
    flipBit(file, bit);
    assert.equal(await readOutput(open(folder), "x-1"), "1 stdout one|1 stdout two", `bit ${bit}`);
    flipBit(file, bit);
  }
  fs.writeFileSync(file, fs.readFileSync(file, "latin1").replace("one", "BAD"), "latin1");
  const named: unknown[] = [];
  const logger = pino({ base: null }, { write: (line) => void named.push((JSON.parse(line) as { file?: string }).file) });
  const damaged = open(folder, { logger });
  assert.match(await readOutput(damaged, "x-1"), /^1 stdout \[some output is missing[^]*\|1 stdout two$/);
  assert.deepEqual(named, [file]);
});

test("the total stays within the limit by dropping the oldest segment (F2)", async () => {
  const folder = newFolder();
  const files = open(folder);
  for (let n = 0; n < 100; n++) {
    write(files, `x-${n}`, "y".repeat(500));
    await files.settle();
    assert.ok(files.size <= 10_000);
  }
  assert.deepEqual([await readOutput(files, "x-0"), (await readOutput(files, "x-99")).length], ["", 509]);
  await new Promise((resolve) => setImmediate(resolve));
  assert.ok(files.size > 4_000);
});

test("a disk that is nearly full, too slow or gone loses output, not work (F3)", async () => {
  const folder = newFolder();
  const system = new ProcessSystem();
  let free = limits.diskReserveEndBytes - 1;
  const files = open(folder, { system, freeSpace: async () => ({ bytes: free, inodes: Infinity }) });
  write(files, "x-1", "lost");
  await files.settle();
  free = 1e12;
  system.now += limits.diskCheckMs;
  write(files, "x-1", "kept");
  await files.settle();
  files.append({ executionId: "x-1", attempt: 1, stream: "log", data: new Uint8Array(limits.outputWaitingMaxBytes + 1) });
  assert.equal(await readOutput(files, "x-1"), "1 stdout kept");
  assert.equal(files.droppedBytes, 4 + limits.outputWaitingMaxBytes + 1);
  fs.rmSync(folder, { recursive: true });
  write(files, "x-1", "gone");
  await files.settle();
  assert.equal(files.droppedBytes, 8 + limits.outputWaitingMaxBytes + 1);
  fs.writeFileSync(folder, "");
  const options = { folder, maxBytes: 10_000, system, logger: silent };
  assert.deepEqual([openOutputFiles(options), openOutputFiles({ ...options, maxBytes: 0 })], [undefined, undefined]);
});

test("output missing from memory is read from disk only once", async () => {
  const folder = newFolder();
  const files = open(folder);
  const before = new OutputStore(undefined, undefined, files);
  before.open("x-1", 1).write("stdout", "first\n");
  await files.settle();
  const next = open(folder, { maxBytes: 1_000_000 });
  let reads = 0;
  const read = next.read.bind(next);
  next.read = (...args) => {
    reads++;
    return read(...args);
  };
  const store = new OutputStore(20_000, 8_000, next);
  store.open("x-1", 2).write("stderr", "second\n");
  const all = async (id: string) => (await store.readAll(id)).map(({ attempt, stream, text }) => `${attempt} ${stream} ${text}`);
  for (let times = 0; times < 3; times++) assert.deepEqual(await all("x-1"), ["1 stdout first\n", "2 stderr second\n"]);
  for (let times = 0; times < 3; times++) assert.deepEqual(await all("x-7"), []);
  const sink = store.open("x-2", 1);
  sink.write("stdout", "a");
  assert.deepEqual([await all("x-2"), reads], [["1 stdout a"], 2]);
  for (let n = 10; n < 30; n++) store.open(`x-${n}`, 1).write("stdout", "y".repeat(5_000));
  sink.write("stdout", "b");
  assert.deepEqual(await all("x-2"), ["1 stdout ab"]);
  sink.write("stdout", "c");
  assert.deepEqual(await all("x-2"), ["1 stdout abc"]);
});

test("readers beyond the limit are refused, and another run's damaged frame hides nothing (F4)", async () => {
  const folder = newFolder();
  const files = open(folder);
  write(files, "x-1", "broken");
  write(files, "x-2", "whole");
  await files.settle();
  const file = path.join(folder, fs.readdirSync(folder)[0] ?? "");
  const bytes = fs.readFileSync(file);
  bytes[bytes.indexOf("broken")] = 0;
  fs.writeFileSync(file, bytes);
  const waiting = Array.from({ length: limits.outputReadersMax }, () => readOutput(files, "x-2"));
  await assert.rejects(readOutput(files, "x-2"), { code: "overloaded" });
  assert.deepEqual(new Set(await Promise.all(waiting)), new Set(["1 stdout whole"]));
  assert.deepEqual([await readOutput(files, "x-2"), /is missing/.test(await readOutput(files, "x-1"))], ["1 stdout whole", true]);
});
