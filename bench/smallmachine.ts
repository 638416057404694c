// Emulates a small machine with Linux cgroups (v1 or v2, whichever has the memory and CPU controllers). Requires root.

import { existsSync, mkdirSync, readFileSync, rmdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";

const ROOT = "/sys/fs/cgroup";
const PERIOD_US = 100_000;

export type Size = { readonly memoryMib: number; readonly cores: number };

type Group = {
  readonly folder: string;
  /** The cgroup's limit files and their values, in the order in which they must be written. */
  readonly bounds: readonly (readonly [file: string, value: string | number])[];
};

/** Returns the cgroups and their limits, using v1 if it is present. Peak memory is read from the first group. */
function groupsFor({ memoryMib, cores }: Size, name: string): readonly Group[] {
  const [bytes, quotaUs] = [memoryMib * 2 ** 20, Math.round(cores * PERIOD_US)];
  const cpu = ["cpu", "cpu,cpuacct"].find((each) => existsSync(join(ROOT, each, "cpu.cfs_quota_us"))) ?? "cpu";
  if (existsSync(join(ROOT, "memory", "memory.limit_in_bytes"))) {
    return [
      {
        folder: join(ROOT, "memory", name),
        bounds: [
          ["memory.limit_in_bytes", bytes],
          ["memory.swappiness", 0],
        ],
      },
      {
        folder: join(ROOT, cpu, name),
        bounds: [
          ["cpu.cfs_period_us", PERIOD_US],
          ["cpu.cfs_quota_us", quotaUs],
        ],
      },
    ];
  }
  return [
    {
      folder: join(ROOT, name),
      bounds: [
        ["memory.max", bytes],
        ["memory.swap.max", 0],
        ["cpu.max", `${quotaUs} ${PERIOD_US}`],
      ],
    },
  ];
}

export class SmallMachine {
  private readonly groups: readonly Group[];

  private constructor(groups: readonly Group[]) {
    this.groups = groups;
  }

  /** Returns undefined if this process can't create cgroups. */
  static make(size: Size): SmallMachine | undefined {
    const machine = new SmallMachine(groupsFor(size, `pawl-bench-${process.pid}`));
    try {
      for (const { folder, bounds } of machine.groups) {
        mkdirSync(folder);
        for (const [file, value] of bounds) writeFileSync(join(folder, file), String(value));
      }
      return machine;
    } catch {
      machine.remove();
      return undefined;
    }
  }

  /** A command prefix that joins the cgroups and then execs the command, keeping its pid. */
  get enter(): readonly string[] {
    const lists = this.groups.map(({ folder }) => join(folder, "cgroup.procs"));
    return ["/bin/sh", "-c", `n=${lists.length}; while [ $n -gt 0 ]; do echo $$ >"$1"; shift; n=$((n-1)); done; exec "$@"`, "sh", ...lists];
  }

  /** Peak memory of all processes in the cgroup, including the page cache. */
  get peakMib(): number {
    const { folder } = this.groups[0] as Group;
    const file = ["memory.peak", "memory.max_usage_in_bytes"].map((name) => join(folder, name)).find(existsSync);
    return file === undefined ? Number.NaN : Number(readFileSync(file, "utf8")) / 2 ** 20;
  }

  /** All processes in the cgroups must have exited first. */
  remove(): void {
    for (const { folder } of this.groups) if (existsSync(folder)) rmdirSync(folder);
  }
}
