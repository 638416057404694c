// Gives each command its own Linux cgroup (v2), where permitted, so that all of its processes can be killed in one step. Support is probed
// once with a real process. If a cgroup fails later, Pawl silently falls back to finding processes by their environment (process-tree.ts).

import { spawnSync } from "node:child_process";
import fs from "node:fs";
import path from "node:path";
import { orElse } from "../../base/values.ts";
import { processTable, readProcFile } from "./processes.ts";
import { limits } from "../../limits.ts";
import type { System, Timer } from "../../system.ts";

/** A process joins a cgroup by writing to this file. */
const PROCS = "cgroup.procs";
const KILL = "cgroup.kill";
/** Matches the cgroups that Pawl creates, and their descendants. */
const OWN = /\/pawl-\d+-\d+(\/|$)/;
const table = processTable("linux");
const PROBE_TIMEOUT_MS = 2_000;

export class Cgroups {
  /** The parent of the commands' cgroups. Its name includes our start time as well as our PID, because PIDs get reused. */
  private readonly folder: string;
  private made = 0;

  private constructor(folder: string) {
    this.folder = folder;
  }

  /** Returns undefined if this process can't create cgroups. */
  static tried(): Cgroups | undefined {
    const own = process.platform === "linux" ? ownGroup() : undefined;
    if (own === undefined) return undefined;
    removeStale(own);
    const groups = new Cgroups(path.join(own, `pawl-${process.pid}-${table.startOf(process.pid)}`));
    const tried = groups.make();
    if (tried === undefined) return undefined;
    const entered = spawnSync("/bin/sh", ["-c", 'echo 0 >"$1"', "sh", procsFile(tried)], { stdio: "ignore", timeout: PROBE_TIMEOUT_MS });
    const works = entered.status === 0 && fs.existsSync(path.join(tried, KILL));
    removeCgroup(works ? tried : groups.folder);
    return works ? groups : undefined;
  }

  make(): string | undefined {
    const group = path.join(this.folder, String(++this.made));
    try {
      fs.mkdirSync(group, { recursive: true });
      return group;
    } catch {
      return undefined;
    }
  }

  close(): void {
    removeCgroup(this.folder);
  }
}

export function procsFile(group: string): string {
  return path.join(group, PROCS);
}

/** Returns "killed" if the cgroup had processes, or else its state. */
export function killCgroup(group: string): "killed" | "ended" | "unused" {
  const state = cgroupState(group);
  if (state !== "populated") return state;
  try {
    fs.writeFileSync(path.join(group, KILL), "1");
    return "killed";
  } catch {
    return "unused";
  }
}

/** Returns "ended" if the cgroup's processes have all exited, or "unused" if none ever joined. */
export function cgroupState(group: string): "populated" | "ended" | "unused" {
  try {
    if (!/^populated 0$/m.test(fs.readFileSync(path.join(group, "cgroup.events"), "utf8"))) return "populated";
    return /^usage_usec 0$/m.test(fs.readFileSync(path.join(group, "cpu.stat"), "utf8")) ? "unused" : "ended";
  } catch {
    // The cgroup was removed externally, so we can't tell what was in it.
    return "unused";
  }
}

export function cpuMsOf(group: string): number | undefined {
  const usec = /^usage_usec (\d+)$/m.exec(readProcFile(path.join(group, "cpu.stat")))?.[1];
  return usec === undefined ? undefined : Math.round(Number(usec) / 1_000);
}

/** Removes a cgroup, including any child cgroups that the command created. A cgroup that still has a process is left in place. */
export function removeCgroup(group: string): void {
  if (!OWN.test(group)) return;
  try {
    for (const each of fs.readdirSync(group, { withFileTypes: true })) if (each.isDirectory()) removeCgroup(path.join(group, each.name));
    fs.rmdirSync(group);
  } catch {
    // The cgroup is already gone, or will be removed at the next start.
    return;
  }
}

/** Removes the cgroups of nodes that have exited. */
function removeStale(own: string): void {
  for (const name of orElse(() => fs.readdirSync(own), [])) {
    const [, pid, startedAt] = /^pawl-(\d+)-(\d+)$/.exec(name) ?? [];
    if (pid !== undefined && table.startOf(Number(pid)) !== startedAt) removeCgroup(path.join(own, name));
  }
}

function ownGroup(): string | undefined {
  try {
    const inside = /^0::(.*)$/m.exec(fs.readFileSync("/proc/self/cgroup", "utf8"))?.[1];
    const mounts = fs
      .readFileSync("/proc/self/mountinfo", "utf8")
      .split("\n")
      .map((line) => line.split(" "));
    // Fields: id, parent, device, root, mount point, options, optional fields..., "-", type
    const unified = mounts.filter((fields) => fields[fields.indexOf("-") + 1] === "cgroup2");
    if (inside === undefined) return undefined;
    const groups = unified.flatMap(([, , , root = "/", mountPoint = ""]) => {
      const relative = path.relative(root, inside);
      return relative.startsWith("..") ? [] : [path.join(mountPoint, relative)];
    });
    // The kernel's mount table also lists mounts that a later mount has hidden.
    return groups.find((group) => fs.existsSync(procsFile(group)));
  } catch {
    return undefined;
  }
}

// Enforces commands' memory limits by polling their cgroups. The kernel can't do this for us: it would need a cgroup tree that contains no
// other processes, not even Pawl's own.
// (M1) Shared memory is counted once, using PSS (proportional set size). PSS is slow to read, so it is read only when the RSS total exceeds
//      the limit.
// - All commands share one timer. Each poll stops after a few milliseconds, and the next poll continues from there.

type WatchedGroup = { readonly maxKib: number; highestKib: number; usedMore: boolean };

const KIB_PER_MIB = 1_024;
/** The minimum pause between polls, as a multiple of the last poll's duration. */
const PAUSE_FACTOR = 20;

export class MemoryWatch {
  private readonly system: System;
  /** Keyed by cgroup, least recently polled first. */
  private readonly held = new Map<string, WatchedGroup>();
  private timer: Timer | undefined;

  constructor(system: System) {
    this.system = system;
  }

  /** Starts watching a cgroup, and kills it if it exceeds `maxMib`. */
  hold(group: string, maxMib: number): void {
    this.held.set(group, { maxKib: maxMib * KIB_PER_MIB, highestKib: 0, usedMore: false });
    this.timer ??= this.system.after(limits.memoryLookMs, () => this.look());
  }

  /** Whether the cgroup was killed for exceeding its limit. */
  usedMore(group: string): boolean {
    return this.held.get(group)?.usedMore === true;
  }

  /** Stops watching a cgroup and returns its peak usage in MiB, or undefined if it was never measured. */
  release(group: string): number | undefined {
    const { highestKib = 0 } = this.held.get(group) ?? {};
    this.held.delete(group);
    if (this.held.size === 0) this.timer?.cancel();
    if (this.held.size === 0) this.timer = undefined;
    return highestKib === 0 ? undefined : Math.ceil(highestKib / KIB_PER_MIB);
  }

  private look(): void {
    const beganMs = this.system.monotonicMs();
    let tookMs = 0;
    for (const [group, held] of [...this.held]) {
      if (tookMs >= limits.memoryLookSliceMs) break;
      this.held.delete(group);
      this.held.set(group, held);
      const kib = held.usedMore ? 0 : usedKib(group, held.maxKib);
      held.highestKib = Math.max(held.highestKib, kib);
      if (kib > held.maxKib) held.usedMore = true;
      if (kib > held.maxKib) killCgroup(group);
      tookMs = this.system.monotonicMs() - beganMs;
    }
    this.timer = this.system.after(Math.max(limits.memoryLookMs, PAUSE_FACTOR * tookMs), () => this.look());
  }
}

/** Returns a cgroup's memory usage. A quick estimate, which may count shared memory more than once, is used unless it exceeds `maxKib`. */
function usedKib(group: string, maxKib: number): number {
  const pids = readProcFile(procsFile(group))
    .split("\n")
    .filter((pid) => pid !== "");
  const sum = (file: string, fields: RegExp): number => pids.reduce((kib, pid) => kib + kibOf(path.join("/proc", pid, file), fields), 0);
  const rssKib = sum("status", /^Rss(?:Anon|Shmem):\s+(\d+) kB$/gm);
  return rssKib <= maxKib ? rssKib : sum("smaps_rollup", /^Pss_(?:Anon|Shmem):\s+(\d+) kB$/gm); // PSS only if needed (M1)
}

function kibOf(file: string, fields: RegExp): number {
  return [...readProcFile(file).matchAll(fields)].reduce((kib, [, found]) => kib + Number(found), 0);
}
