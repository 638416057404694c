// Owns: control groups (version 2 of Linux), one for each run of a command, where this process may make them. Nothing leaves one by
// itself, and all of it ends in one step. Where there are none, process-tree.ts finds what it can.
// - A real process tests once whether there are any. Later failures are silent: processes are then found by their environment.

import { spawnSync } from "node:child_process";
import fs from "node:fs";
import path from "node:path";
import { processTable, textOf } from "./processes.ts";

/** What a process writes into to enter a group. */
const PROCS = "cgroup.procs";
const KILL = "cgroup.kill";
/** The folders that this file makes, and what is in them. */
const OWN = /\/pawl-\d+-\d+(\/|$)/;
const table = processTable("linux");
const TRIED_MAX_MS = 2_000;

export class Cgroups {
  /** Of this process: its number and start time are in the name, so that it is no other's, sooner or later. */
  private readonly folder: string;
  private made = 0;

  private constructor(folder: string) {
    this.folder = folder;
  }

  /** Undefined where this process may make none. */
  static tried(): Cgroups | undefined {
    const own = process.platform === "linux" ? ownGroup() : undefined;
    if (own === undefined) return undefined;
    removeEmpty(own);
    const groups = new Cgroups(path.join(own, `pawl-${process.pid}-${table.startOf(process.pid)}`));
    const tried = groups.make();
    if (tried === undefined) return undefined;
    const entered = spawnSync("/bin/sh", ["-c", 'echo 0 >"$1"', "sh", entryOf(tried)], { stdio: "ignore", timeout: TRIED_MAX_MS });
    const works = entered.status === 0 && fs.existsSync(path.join(tried, KILL));
    removeCgroup(works ? tried : groups.folder);
    return works ? groups : undefined;
  }

  /** A new group; undefined when the system refuses it. */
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

export function entryOf(group: string): string {
  return path.join(group, PROCS);
}

/** Kills what is in a group: "killed". "ended" when it was used and nothing is left, "unused" when nothing ever entered it. */
export function killCgroup(group: string): "killed" | "ended" | "unused" {
  try {
    if (!/^populated 0$/m.test(fs.readFileSync(path.join(group, "cgroup.events"), "utf8"))) {
      fs.writeFileSync(path.join(group, KILL), "1");
      return "killed";
    }
    return /^usage_usec 0$/m.test(fs.readFileSync(path.join(group, "cpu.stat"), "utf8")) ? "unused" : "ended";
  } catch {
    // Somebody has removed it. What was in it before is not known.
    return "unused";
  }
}

/** What all that ever ran in a group took of the processors; undefined where that is not told. */
export function cpuMsOf(group: string): number | undefined {
  const usec = /^usage_usec (\d+)$/m.exec(textOf(path.join(group, "cpu.stat")))?.[1];
  return usec === undefined ? undefined : Math.round(Number(usec) / 1_000);
}

/** With those that a command has made in it. What still holds a process stays. */
export function removeCgroup(group: string): void {
  if (!OWN.test(group)) return;
  try {
    for (const each of fs.readdirSync(group, { withFileTypes: true })) if (each.isDirectory()) removeCgroup(path.join(group, each.name));
    fs.rmdirSync(group);
  } catch {
    // It is gone, or is removed by the next start.
    return;
  }
}

/** Those of nodes that have ended. */
function removeEmpty(own: string): void {
  for (const name of fs.readdirSync(own)) {
    const [, pid, startedAt] = /^pawl-(\d+)-(\d+)$/.exec(name) ?? [];
    if (pid !== undefined && table.startOf(Number(pid)) !== startedAt) removeCgroup(path.join(own, name));
  }
}

/** The folder of the group that this process is in. */
function ownGroup(): string | undefined {
  try {
    const inside = /^0::(.*)$/m.exec(fs.readFileSync("/proc/self/cgroup", "utf8"))?.[1];
    const mounts = fs
      .readFileSync("/proc/self/mountinfo", "utf8")
      .split("\n")
      .map((line) => line.split(" "));
    // number, parent, device, root, where, options, ids..., "-", type
    const mount = mounts.find((fields) => fields[fields.indexOf("-") + 1] === "cgroup2");
    if (inside === undefined || mount === undefined) return undefined;
    const [, , , root = "/", where = ""] = mount;
    const relative = path.relative(root, inside);
    return relative.startsWith("..") ? undefined : path.join(where, relative);
  } catch {
    return undefined;
  }
}
