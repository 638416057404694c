// The $PAWL_CHECKPOINT file, where a command saves its progress and reads what the previous attempt saved.

import fs from "node:fs";
import { limits } from "../../limits.ts";
import type { System, Timer } from "../../system.ts";
import type { RunContext } from "../executor.ts";
import { ProgressSaver, checkpointFileText } from "../output/job-files.ts";
import type { Account } from "../../base/children.ts";
import { readJobFile, writeOwnFile } from "./read-job-file.ts";

export class CheckpointFile {
  readonly name: string;
  private readonly checkpoint: string | undefined;
  private readonly progress: ProgressSaver;
  private readonly system: System;
  private readonly account: Account | undefined;
  private timer: Timer | undefined;
  /** The file's inode, mtime and size when it was last read. */
  private seen = "";

  constructor(name: string, context: Pick<RunContext, "save" | "output" | "checkpoint">, system: System, account: Account | undefined) {
    this.name = name;
    this.checkpoint = context.checkpoint;
    this.progress = new ProgressSaver(context);
    this.system = system;
    this.account = account;
  }

  /** Throws if the file can't be written. */
  begin(): void {
    if (this.checkpoint !== undefined) {
      writeOwnFile(this.name, checkpointFileText(this.checkpoint), this.account);
      this.seen = this.look();
    }
    this.watch();
  }

  /** Removes the file. If the attempt failed, its last checkpoint is saved first, for the next attempt to use. */
  end(hasFailed: boolean): void {
    this.timer?.cancel();
    if (hasFailed) this.take();
    fs.rmSync(this.name, { force: true, recursive: true });
  }

  private watch(): void {
    this.timer = this.system.after(limits.progressEveryMs, () => {
      this.take();
      this.watch();
    });
  }

  private take(): void {
    const now = this.look();
    if (now === "" || now === this.seen) return;
    this.seen = now;
    this.progress.take(() => readJobFile(this.name, this.account?.uid));
  }

  private look(): string {
    const stat = fs.lstatSync(this.name, { throwIfNoEntry: false });
    return stat === undefined ? "" : `${stat.ino} ${stat.mtimeMs} ${stat.size}`;
  }
}
