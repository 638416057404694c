// Owns: reading the table of the machine's processes, as far as it tells what a command has started. Which command that was is said by
// process-tree.ts.
// - Where there is /proc, a process also tells its environment, so that one that left session and parents is still known.

import fs from "node:fs";
import { spawnSync } from "node:child_process";

export type Process = {
  readonly parent: number;
  readonly group: number;
  /** Number of its session; where that is not told, of its process group. */
  readonly session: number;
  /** As the system tells it: ticks after boot on Linux. With the number it names one process of this boot. */
  readonly startedAt: string;
  /** It runs no more, whether or not its parent has taken note. */
  readonly hasEnded: boolean;
};

/** What Pawl puts into the environment of a command, and what its children inherit. */
export type RunIds = { readonly executionId: string; readonly token: string };

export interface ProcessTable {
  /** False where ids are never told, and a look takes long. */
  readonly tellsIds: boolean;
  /** The numbers of all processes, as they are now. */
  list(): readonly number[];
  /** Start time of a process, without a look at the others; "" when there is none. */
  startOf(pid: number): string;
  /** Undefined when there is no such process any more. */
  read(pid: number): Process | undefined;
  /** "untold" while the process is about to become another program: what it carries is told a moment later. */
  idsOf(pid: number): RunIds | undefined | "untold";
}

export function processTable(platform: NodeJS.Platform = process.platform): ProcessTable {
  return platform === "linux" ? procTable : new PsTable();
}

/** Fields of /proc/<pid>/stat behind the name, which is in parentheses and may hold anything. */
const field = { state: 0, parent: 1, group: 2, session: 3, flags: 6, threads: 17, startedAt: 19 } as const;
const OF_THE_KERNEL = 0x20_0000;
const EXECUTION = "\0PAWL_EXECUTION_ID=";
const TOKEN = "\0PAWL_FENCING_TOKEN=";

const procTable: ProcessTable = {
  tellsIds: true,
  list: () =>
    fs
      .readdirSync("/proc")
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
        // A first thread that has ended looks like a dead process while others still run.
        hasEnded: /[ZX]/.test(fields[field.state] ?? "") && Number(fields[field.threads]) <= 1,
      }
    );
  },
  idsOf(pid) {
    const environ = (): string => textOf(`/proc/${pid}/environ`);
    // Between two programs a process has neither environment nor arguments.
    const text = environ() || (textOf(`/proc/${pid}/cmdline`) && `\0${environ()}`);
    if (text === "") return Number(statOf(pid)?.[field.flags]) & OF_THE_KERNEL ? undefined : "untold";
    const executionId = valueIn(`\0${text}`, EXECUTION);
    return executionId === undefined ? undefined : { executionId, token: valueIn(`\0${text}`, TOKEN) ?? "" };
  },
};

function statOf(pid: number): readonly string[] | undefined {
  const stat = textOf(`/proc/${pid}/stat`);
  return stat === "" ? undefined : stat.slice(stat.lastIndexOf(")") + 2).split(" ");
}

function valueIn(environ: string, name: string): string | undefined {
  const at = environ.indexOf(name);
  return at < 0 ? undefined : environ.slice(at + name.length).split("\0", 1)[0];
}

/** Most files of /proc fit into it; Node's own way to read them takes 64 KiB anew for each. */
const room = Buffer.allocUnsafe(4096);

/** The text of a file, "" when it cannot be read: processes end while they are looked at. */
export function textOf(file: string): string {
  let fd: number | undefined;
  try {
    fd = fs.openSync(file, "r");
    let text = "";
    for (let bytes = -1; bytes !== 0;) {
      bytes = fs.readSync(fd, room);
      text += room.toString("latin1", 0, bytes);
    }
    return text;
  } catch {
    return "";
  } finally {
    if (fd !== undefined) fs.closeSync(fd);
  }
}

/** Without /proc: what `ps` tells. */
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
