// Reads the OS process table. Where /proc exists, it also reads each process's environment. The environment shows which run started a
// process, even after the process has left its session and lost its parent.

import fs from "node:fs";
import { spawnSync } from "node:child_process";
import { orElse } from "../../base/values.ts";

export type Process = {
  readonly parent: number;
  readonly group: number;
  /** The session id, or the process group id if that isn't available. */
  readonly session: number;
  /** The start time in the OS's format (ticks since boot on Linux). With the PID, it identifies a process until the next boot. */
  readonly startedAt: string;
  /** The process has exited, whether or not it has been reaped. */
  readonly hasEnded: boolean;
};

/** The ids that Pawl puts in a command's environment, which its children inherit. */
export type RunIds = { readonly executionId: string; readonly token: string };

export interface ProcessTable {
  /** Whether `idsOf` is supported. On systems where it isn't, scans are also slow. */
  readonly tellsIds: boolean;
  list(): readonly number[];
  /** Returns a process's start time without a full scan, or "" if it doesn't exist. */
  startOf(pid: number): string;
  read(pid: number): Process | undefined;
  /** Returns "untold" if the process is in the middle of exec, when its environment is briefly unreadable. */
  idsOf(pid: number): RunIds | undefined | "untold";
}

export function processTable(platform: NodeJS.Platform = process.platform): ProcessTable {
  return platform === "linux" ? procTable : new PsTable();
}

/** Field indexes in /proc/<pid>/stat. Counting starts after the parenthesized process name, which may contain any character. */
const field = { state: 0, parent: 1, group: 2, session: 3, flags: 6, threads: 17, startedAt: 19 } as const;
const PF_KTHREAD = 0x20_0000;
const EXECUTION = "\0PAWL_EXECUTION_ID=";
const TOKEN = "\0PAWL_FENCING_TOKEN=";

const procTable: ProcessTable = {
  tellsIds: true,
  list: () =>
    orElse(() => fs.readdirSync("/proc"), [])
      .map(Number)
      .filter((pid) => pid > 0),
  startOf: (pid) => procTable.read(pid)?.startedAt ?? "",
  read(pid) {
    const fields = statOf(pid);
    return (
      fields && {
        parent: Number(fields[field.parent]),
        group: Number(fields[field.group]),
        session: Number(fields[field.session]),
        startedAt: fields[field.startedAt] ?? "",
        // Check the thread count too: a process whose main thread has exited looks like a zombie even if other threads still run.
        hasEnded: /[ZX]/.test(fields[field.state] ?? "") && Number(fields[field.threads]) <= 1,
      }
    );
  },
  idsOf(pid) {
    const environ = (): string => readProcFile(`/proc/${pid}/environ`);
    // If the environment is empty, check the arguments too: a process in the middle of exec has neither.
    const text = environ() || (readProcFile(`/proc/${pid}/cmdline`) && `\0${environ()}`);
    if (text === "") return Number(statOf(pid)?.[field.flags]) & PF_KTHREAD ? undefined : "untold";
    const executionId = valueIn(`\0${text}`, EXECUTION);
    return executionId === undefined ? undefined : { executionId, token: valueIn(`\0${text}`, TOKEN) ?? "" };
  },
};

function statOf(pid: number): readonly string[] | undefined {
  const stat = readProcFile(`/proc/${pid}/stat`);
  return stat === "" ? undefined : stat.slice(stat.lastIndexOf(")") + 2).split(" ");
}

function valueIn(environ: string, name: string): string | undefined {
  const at = environ.indexOf(name);
  return at < 0 ? undefined : environ.slice(at + name.length).split("\0", 1)[0];
}

/** One shared buffer, large enough for most /proc files. readFileSync would allocate 64 KiB for every file. */
const readBuffer = Buffer.allocUnsafe(4096);

/** Returns "" if the file can't be read, since a process can exit at any moment. */
export function readProcFile(file: string): string {
  let fd: number | undefined;
  try {
    fd = fs.openSync(file, "r");
    let text = "";
    for (let bytes = -1; bytes !== 0;) {
      bytes = fs.readSync(fd, readBuffer);
      text += readBuffer.toString("latin1", 0, bytes);
    }
    return text;
  } catch {
    return "";
  } finally {
    if (fd !== undefined) fs.closeSync(fd);
  }
}

class PsTable implements ProcessTable {
  readonly tellsIds = false;
  private rows = new Map<number, Process>();

  list(): readonly number[] {
    const columns = ["pid", "ppid", "pgid", "stat", "lstart"].flatMap((name) => ["-o", `${name}=`]);
    const { stdout } = spawnSync("ps", ["-A", ...columns], { encoding: "utf8" });
    this.rows = new Map(
      (stdout ?? "").split("\n").flatMap((line) => {
        const [, pid, parent, group, state = "", startedAt = ""] = /^\s*(\d+)\s+(\d+)\s+(\d+)\s+(\S+)\s+(.*\S)/.exec(line) ?? [];
        const numbers = { parent: Number(parent), group: Number(group), session: Number(group) };
        return pid === undefined ? [] : [[Number(pid), { ...numbers, startedAt, hasEnded: state.startsWith("Z") }] as const];
      }),
    );
    return [...this.rows.keys()];
  }

  startOf(pid: number): string {
    const { stdout } = spawnSync("ps", ["-o", "lstart=", "-p", String(pid)], { encoding: "utf8" });
    return (stdout ?? "").trim();
  }

  read(pid: number): Process | undefined {
    return this.rows.get(pid);
  }

  idsOf(): undefined {
    return undefined;
  }
}
