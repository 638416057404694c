// Safely reads and writes the files shared with a command. Links and pipes are rejected. If the command runs as another user, that user
// must own the file. Otherwise the command could trick Pawl into revealing a file that the user can't read.

import fs from "node:fs";
import { limits } from "../../limits.ts";
import { checkpointFileText, ProgressSaver, resultIn, type WrittenText } from "../output/job-files.ts";
import { messageOf } from "../../base/errors.ts";
import type { RunContext, RunOutcome } from "../executor.ts";
import { RESULT_SOURCE_MAX_BYTES, resultOmitted } from "../../handler/values.ts";
import type { System, Timer } from "../../system.ts";
import type { Account } from "../../base/children.ts";

const { O_RDONLY, O_NOFOLLOW, O_NONBLOCK } = fs.constants;

/** Returns the file's text or why it was rejected. Throws system errors such as ENOENT. */
function readJobFile(file: string, owner: number | undefined, maxBytes: number = limits.responseMaxBytes): WrittenText {
  const fd = fs.openSync(file, O_RDONLY | O_NOFOLLOW | O_NONBLOCK);
  try {
    const stat = fs.fstatSync(fd);
    if (owner !== undefined && (stat.uid !== owner || stat.nlink !== 1)) return { problem: "doesn't belong to the command" };
    if (!stat.isFile()) return { problem: "is not a regular file" };
    if (stat.size > maxBytes) return { problem: `is too large (${stat.size} bytes)` };
    return { text: fs.readFileSync(fd, "utf8") };
  } finally {
    fs.closeSync(fd);
  }
}

/** Creates a file that only the command's user can read. */
export function writeOwnFile(name: string, text: string, owner: { readonly uid: number; readonly gid: number } | undefined): void {
  // Remove the path first. Another command may have planted a link here, to trick this process into overwriting a protected file.
  fs.rmSync(name, { force: true });
  const fd = fs.openSync(name, "wx", 0o600);
  try {
    fs.writeFileSync(fd, text);
    if (owner !== undefined) fs.fchownSync(fd, owner.uid, owner.gid);
  } finally {
    fs.closeSync(fd);
  }
}

// Collects the result that a command wrote to $PAWL_RESULT.

/** Adds the file's contents to a successful outcome, and deletes the file. */
export function takeResult(file: string, outcome: RunOutcome, context: RunContext, owner?: number): RunOutcome {
  try {
    return outcome.ok ? resultIn(readJobFile(file, owner, RESULT_SOURCE_MAX_BYTES), context) : outcome;
  } catch (error) {
    const exists = !(error instanceof Error && "code" in error && error.code === "ENOENT");
    return exists ? resultOmitted(`$PAWL_RESULT cannot be read: ${messageOf(error)}`, context) : outcome;
  } finally {
    fs.rmSync(file, { force: true, recursive: true });
  }
}

/** The $PAWL_CHECKPOINT file, where a command saves its progress and reads what the previous attempt saved. */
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
