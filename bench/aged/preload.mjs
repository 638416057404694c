// Loaded into every thread of the measured nodes. It moves their clocks as if the machine had slept, and counts what they read from
// LevelDB, which maps its files and so doesn't show in /proc. Unless it is to replace limits, it works with any build.

import { readFileSync, renameSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { threadId } from "node:worker_threads";

const POLL_MS = 100;
const folder = process.env["AGED_FOLDER"];
const realNow = Date.now.bind(Date);
const realHrtime = process.hrtime.bind(process);

const readJumps = () => JSON.parse(readFileSync(join(folder, "jumps.json"), "utf8"));
let jumps = readJumps();

/** Each jump names a moment shortly after it was written, so that all threads make it together. */
function aheadSeconds() {
  const nowMs = realNow();
  return jumps.findLast(({ atMs }) => atMs <= nowMs).aheadSeconds;
}

Date.now = () => realNow() + aheadSeconds() * 1_000;
process.hrtime = Object.assign(
  (since = [0, 0]) => {
    const [seconds, nanoseconds] = realHrtime();
    return [seconds + aheadSeconds() - jumps[0].aheadSeconds - since[0], nanoseconds - since[1]];
  },
  { bigint: process.hrtime.bigint },
);

if (process.env["AGED_LIMITS"] !== undefined) {
  const { limits } = await import(pathToFileURL(join(process.env["AGED_BUILD"], "dist", "limits.js")).href);
  for (const [name, value] of Object.entries(JSON.parse(process.env["AGED_LIMITS"]))) {
    if (!(name in limits)) throw new Error(`this build has no limit ${name}`);
    limits[name] = value;
  }
}

const { ClassicLevel } = createRequire(join(process.env["AGED_BUILD"], "package.json"))("classic-level");
const { getSync, iterator } = ClassicLevel.prototype;
const reads = { gets: 0, bytes: 0 };

ClassicLevel.prototype.getSync = function (...args) {
  const value = getSync.apply(this, args);
  reads.gets++;
  reads.bytes += value?.length ?? 0;
  return value;
};

ClassicLevel.prototype.iterator = function (...args) {
  const opened = iterator.apply(this, args);
  for (const name of ["nextv", "all"]) {
    const read = opened[name].bind(opened);
    opened[name] = async (...options) => {
      const rows = await read(...options);
      for (const [key, value] of rows) reads.bytes += (key?.length ?? 0) + (value?.length ?? 0);
      return rows;
    };
  }
  return opened;
};

/** A restore would otherwise outlive a killed benchmark by many minutes. */
function endIfOrphaned() {
  try {
    process.kill(Number(process.env["AGED_PID"]), 0);
  } catch {
    process.kill(process.pid, "SIGKILL");
  }
}

let saved = JSON.stringify(reads);
setInterval(() => {
  endIfOrphaned();
  jumps = readJumps();
  if (saved === JSON.stringify(reads)) return;
  saved = JSON.stringify(reads);
  const name = `${process.pid}-${threadId}`;
  writeFileSync(join(folder, `writing-${name}`), saved);
  renameSync(join(folder, `writing-${name}`), join(folder, `reads-${name}`));
}, POLL_MS).unref();
