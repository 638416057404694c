// Owns: the memory of running commands that can outlive this process. One small file for each, named by the number of its session, in the
// data folder; written before the command runs, removed after its end. What became of them is the business of shell/kill.ts.
// (J1) A record is written before the command may run. It needs no sync: it must survive the end of this process, not of the
//      machine, with which the commands end too; a record of an earlier boot is recognised by the boot id.

import fs from "node:fs";
import path from "node:path";
import { checkedJson, soundJson } from "../base/one-bit.ts";

export type CommandRecord = {
  /** Number of the process group and session, which is the number of the first process. */
  readonly group: number;
  /** Absent in what earlier versions wrote. */
  readonly jobId?: string | undefined;
  readonly executionId: string;
  /** Of the attempt; "" in what earlier versions wrote. */
  readonly token: string;
  /** When the first process started, as the system tells it (ticks after boot on Linux); "" when it could not be told. */
  readonly startedAt: string;
  /** Folder of its control group, if it has one. */
  readonly cgroup: string | undefined;
};

const BOOT_ID = "/proc/sys/kernel/random/boot_id";

export class Journal {
  private readonly folder: string;
  private readonly bootId = bytesOf(BOOT_ID).toString().trim();

  /** `folder` is made when it is missing and belongs to this node alone. */
  constructor(folder: string) {
    this.folder = folder;
    fs.mkdirSync(folder, { recursive: true, mode: 0o700 });
  }

  /** Notes a command whose first process has been started (J1). Throws when the disk refuses: the command must then not run. */
  add({ group, jobId, executionId, token, startedAt, cgroup }: CommandRecord): void {
    const record = { group, jobId, executionId, token, startedAt, bootId: this.bootId, cgroup };
    fs.writeFileSync(path.join(this.folder, String(group)), checkedJson(record), { mode: 0o600 });
  }

  remove(group: number): void {
    fs.rmSync(path.join(this.folder, String(group)), { force: true });
  }

  /** What an earlier process noted since the machine started. Everything else is forgotten. */
  records(): CommandRecord[] {
    return fs.readdirSync(this.folder).flatMap((name) => {
      const bytes = bytesOf(path.join(this.folder, name));
      const record = this.parse(soundJson(bytes) ?? bytes.toString());
      if (record !== undefined) return [record];
      fs.rmSync(path.join(this.folder, name), { force: true });
      return [];
    });
  }

  private parse(text: string): CommandRecord | undefined {
    try {
      const noted = JSON.parse(text) as Partial<CommandRecord & { bootId: string }>;
      const { group, jobId, executionId, token = "", startedAt, bootId, cgroup } = noted;
      if (!Number.isSafeInteger(group) || group === undefined || group <= 1 || bootId !== this.bootId) return undefined;
      return executionId === undefined || startedAt === undefined ? undefined : { group, jobId, executionId, token, startedAt, cgroup };
    } catch {
      // Cut short by the end of the process that wrote it: its command never ran (J1).
      return undefined;
    }
  }
}

/** Empty if the file can't be read. */
function bytesOf(file: string): Buffer {
  try {
    return fs.readFileSync(file);
  } catch {
    return Buffer.alloc(0);
  }
}
