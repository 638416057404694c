// Owns: what a node's process costs, read from /proc: processor time by role of the thread, and resident memory. Elsewhere than on
// Linux there is no such figure.
// (U1) A thread is known by its name: the main thread is the face, "pawl-core" the core, libuv's pool is storage (LevelDB's reads,
//      writes and its compaction thread, which inherits the name), everything else is V8's (garbage collection, compilation).

import { readFileSync, readdirSync } from "node:fs";
import { orElse } from "../src/base/values.ts";

export const roles = ["core", "face", "storage", "v8"] as const;
export type Role = (typeof roles)[number];
/** Seconds of processor time since the process began. */
export type Cpu = Readonly<Record<Role, number>>;

/** Linux counts processor time in hundredths of a second for every program, whatever the kernel's own tick is. */
const TICKS_PER_SECOND = 100;

function roleOf(name: string, isMain: boolean): Role {
  if (isMain) return "face";
  if (name === "pawl-core") return "core";
  return name === "libuv-worker" ? "storage" : "v8";
}

/** Processor time of a process by role (U1); undefined where /proc does not tell. */
export function cpuOf(pid: number): Cpu | undefined {
  if (process.platform !== "linux") return undefined;
  const seconds = { core: 0, face: 0, storage: 0, v8: 0 };
  for (const thread of readdirSync(`/proc/${pid}/task`)) {
    const stat = fileOf(`/proc/${pid}/task/${thread}/stat`);
    if (stat === undefined) continue;
    const name = stat.slice(stat.indexOf("(") + 1, stat.lastIndexOf(")"));
    const fields = stat.slice(stat.lastIndexOf(")") + 2).split(" ");
    const role = roleOf(name, thread === String(pid));
    seconds[role] += (Number(fields[11]) + Number(fields[12])) / TICKS_PER_SECOND;
  }
  return seconds;
}

/** Seconds since the process began in which its core was ready to run and had no processor; undefined where /proc does not tell. */
export function coreWaitOf(pid: number): number | undefined {
  return coreScheduled(pid)?.waited;
}

/** Seconds since the process began in which its core ran, much finer than `cpuOf` tells them; undefined where /proc does not tell. */
export function coreRanOf(pid: number): number | undefined {
  return coreScheduled(pid)?.ran;
}

/** Seconds of processor time of all threads, much finer than `cpuOf`. NaN where /proc doesn't have them. */
export function ranOf(pid: number): number {
  if (process.platform !== "linux") return Number.NaN;
  const folder = `/proc/${pid}/task`;
  return readdirSync(folder).reduce((sum, thread) => sum + Number.parseInt(fileOf(`${folder}/${thread}/schedstat`) ?? "0", 10) / 1e9, 0);
}

/** Like `ranOf`, for each thread. Linux only. */
export function threadSecondsOf(pid: number): { readonly id: string; readonly role: Role; readonly seconds: number }[] {
  const folder = `/proc/${pid}/task`;
  return readdirSync(folder).flatMap((id) => {
    const [name, times] = [fileOf(`${folder}/${id}/comm`), fileOf(`${folder}/${id}/schedstat`)];
    if (name === undefined || times === undefined) return [];
    return { id, role: roleOf(name.trim(), id === String(pid)), seconds: Number.parseInt(times, 10) / 1e9 };
  });
}

/** Like `ranOf`, with the children that have ended. A process that is gone counts 0, because its time has passed to its parent. */
export function ranWithChildrenOf(pid: number): number {
  const stat = fileOf(`/proc/${pid}/stat`);
  if (stat === undefined) return 0;
  const fields = stat.slice(stat.lastIndexOf(")") + 2).split(" ");
  return orElse(() => ranOf(pid), 0) + (Number(fields[13]) + Number(fields[14])) / TICKS_PER_SECOND;
}

function coreScheduled(pid: number): { readonly ran: number; readonly waited: number } | undefined {
  if (process.platform !== "linux") return undefined;
  const folder = `/proc/${pid}/task`;
  const core = readdirSync(folder).find((thread) => fileOf(`${folder}/${thread}/comm`)?.trim() === "pawl-core");
  const told = core === undefined ? undefined : fileOf(`${folder}/${core}/schedstat`);
  if (told === undefined) return undefined;
  const [ran = 0, waited = 0] = told.split(" ").map((text) => Number(text) / 1e9);
  return { ran, waited };
}

/** A thread or process may end between the listing and the reading. */
function fileOf(path: string): string | undefined {
  try {
    return readFileSync(path, "utf8");
  } catch (error) {
    if (error instanceof Error && "code" in error && (error.code === "ENOENT" || error.code === "ESRCH")) return undefined;
    throw error;
  }
}

/** `fileMib` is backed by files (code, mapped tables), which the system may drop when others need the room; the rest is not. */
export type Memory = { readonly residentMib: number; readonly anonymousMib: number; readonly sharedMib: number; readonly fileMib: number };

/** Resident memory of a process; undefined where /proc does not tell, or when the process is gone. */
export function memoryOf(pid: number): Memory | undefined {
  const status = process.platform === "linux" ? fileOf(`/proc/${pid}/status`) : undefined;
  if (status === undefined) return undefined;
  const mib = (field: string): number => Number(new RegExp(`^${field}:\\s+(\\d+) kB`, "m").exec(status)?.[1] ?? Number.NaN) / 1024;
  return { residentMib: mib("VmRSS"), anonymousMib: mib("RssAnon"), sharedMib: mib("RssShmem"), fileMib: mib("RssFile") };
}
