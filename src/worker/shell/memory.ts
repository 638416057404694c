// Owns: holding commands to the memory that their jobs may use, by looking again and again at what runs in their control groups. The
// system's own limit would need a tree of groups in which no other process is, this one included.
// (M1) Memory that several processes share counts once. To tell it takes long: it is asked for only where the plain sum is too much.
// - One timer for all commands. A look takes a few milliseconds at most; where it did not reach all, the next one goes on from there.

import path from "node:path";
import { limits } from "../../limits.ts";
import type { System, Timer } from "../../system.ts";
import { entryOf, killCgroup } from "./cgroups.ts";
import { textOf } from "./processes.ts";

type Held = { readonly maxKib: number; highestKib: number; usedMore: boolean };

const KIB_PER_MIB = 1_024;
/** Between two looks there is so many times what the last one took. */
const REST_TIMES = 20;

export class MemoryWatch {
  private readonly system: System;
  /** By control group; the one that was looked at longest ago comes first. */
  private readonly held = new Map<string, Held>();
  private timer: Timer | undefined;

  constructor(system: System) {
    this.system = system;
  }

  /** From now on all that runs in a group is killed when it uses more. */
  hold(group: string, maxMib: number): void {
    this.held.set(group, { maxKib: maxMib * KIB_PER_MIB, highestKib: 0, usedMore: false });
    this.timer ??= this.system.after(limits.memoryLookMs, () => this.look());
  }

  /** Whether it was killed for that. */
  usedMore(group: string): boolean {
    return this.held.get(group)?.usedMore === true;
  }

  /** Returns the highest use that was seen; undefined when it was not held, or ended before the first look. */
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
    this.timer = this.system.after(Math.max(limits.memoryLookMs, REST_TIMES * tookMs), () => this.look());
  }
}

/** Up to `maxKib` what is shared may count several times. */
function usedKib(group: string, maxKib: number): number {
  const pids = textOf(entryOf(group))
    .split("\n")
    .filter((pid) => pid !== "");
  const sum = (file: string, fields: RegExp): number => pids.reduce((kib, pid) => kib + kibOf(path.join("/proc", pid, file), fields), 0);
  const most = sum("status", /^Rss(?:Anon|Shmem):\s+(\d+) kB$/gm);
  return most <= maxKib ? most : sum("smaps_rollup", /^Pss_(?:Anon|Shmem):\s+(\d+) kB$/gm); // (M1)
}

function kibOf(file: string, fields: RegExp): number {
  return [...textOf(file).matchAll(fields)].reduce((kib, [, found]) => kib + Number(found), 0);
}
