// Owns: the ends that a command reads from and writes to. They are real pipes and files, which a program may also open by name, as in
// `echo x > /dev/stderr`; the sockets that Node makes refuse that.
// (I1) A pipe is used again only when its end was read: by then nobody can write to it any more.

import { spawnSync } from "node:child_process";
import fs from "node:fs";
import net from "node:net";
import os from "node:os";
import path from "node:path";
import { PawlError } from "../../base/errors.ts";
import type { Account } from "../../base/children.ts";

export type OutputPipe = {
  /** For the command; to be closed here once that has started. */
  readonly writeFd: number;
  readonly reader: net.Socket;
};

const PIPES_FIRST = 16;
/** Who gets a command's pipe by its descriptor may write to it by name, also as another user; the folder is this user's alone. */
const PIPE_MODE = "622";
const INPUT_MODE = 0o644;
const OTHERS_MODE = 0o1730;
/** Holds the path of the folder for results, where that is a separate one. */
const RESULTS = "results";

export class Pipes {
  private readonly folder: string;
  /** Where commands write what they give back. */
  private readonly results: string;
  private readonly free: string[] = [];
  private made = 0;
  private areRefused: boolean;

  /** `folder` belongs to this node alone; what an earlier process left in it goes. With `account` commands run as another user. */
  constructor(folder: string, account?: Account, platform: NodeJS.Platform = process.platform) {
    this.folder = folder;
    // On macOS, kqueue doesn't report that a named pipe's last writer has closed it, so every command would wait out the grace period.
    this.areRefused = platform === "darwin";
    fs.rmSync(folder, { recursive: true, force: true });
    fs.mkdirSync(folder, { recursive: true, mode: 0o700 });
    this.results = account === undefined ? folder : folderFor(account);
    if (account !== undefined) fs.writeFileSync(path.join(folder, RESULTS), this.results);
  }

  /** Undefined on macOS, and where the data folder's file system has no pipes: Node's sockets must do then. */
  output(): OutputPipe | undefined {
    if (this.free.length === 0 && !this.areRefused) this.makeMore();
    const name = this.free.pop();
    if (name === undefined) return undefined;
    const readFd = fs.openSync(name, fs.constants.O_RDONLY | fs.constants.O_NONBLOCK);
    const reader = new net.Socket({ fd: readFd, readable: true, writable: false });
    reader.on("error", () => undefined);
    reader.once("close", () => void (reader.readableEnded ? this.free.push(name) : fs.rmSync(name, { force: true }))); // (I1)
    try {
      return { reader, writeFd: fs.openSync(name, fs.constants.O_WRONLY) };
    } catch (error) {
      reader.destroy();
      throw error;
    }
  }

  /** A file that holds `text` and has no name any more. */
  input(text: string): number {
    const name = path.join(this.folder, "input");
    fs.writeFileSync(name, text, { mode: INPUT_MODE });
    try {
      return fs.openSync(name, "r");
    } finally {
      fs.rmSync(name, { force: true });
    }
  }

  /** Of a file for what a command gives back; it is not there yet. */
  resultFile(token: number): string {
    return path.join(this.results, `result-${token}`);
  }

  /** Of a file with the runs that a command follows. */
  upstreamFile(token: number): string {
    return path.join(this.results, `upstream-${token}`);
  }

  /** Of a file for how far a command has got. */
  checkpointFile(token: number): string {
    return path.join(this.results, `checkpoint-${token}`);
  }

  /** As many as there are, so that a node with many slots seldom waits for this. */
  private makeMore(): void {
    const names = Array.from({ length: Math.max(PIPES_FIRST, this.made) }, (_, n) => path.join(this.folder, String(this.made + n)));
    this.areRefused = spawnSync("mkfifo", ["-m", PIPE_MODE, ...names], { stdio: "ignore" }).status !== 0;
    if (this.areRefused) return;
    this.made += names.length;
    this.free.push(...names);
  }
}

/** Removes the folder for results of a process that had its pipes in `folder` and was killed. */
export function removeResults(folder: string): void {
  const note = path.join(folder, RESULTS);
  if (fs.existsSync(note)) fs.rmSync(fs.readFileSync(note, "utf8"), { recursive: true, force: true });
}

/** systemd's for this service, if jobs can pass through it. In /tmp, a folder that can't be listed makes a job's `find /tmp` fail. */
export function runtimeFolder(): string | undefined {
  const folder = process.env["RUNTIME_DIRECTORY"];
  const stats = folder ? fs.statSync(folder, { throwIfNoEntry: false }) : undefined;
  return stats !== undefined && stats.uid === process.geteuid?.() && (stats.mode & fs.constants.S_IXOTH) !== 0 ? folder : undefined;
}

/** Only the account's group can enter it: the names in it are easy to guess. It goes with this process. */
function folderFor({ name, gid }: Account): string {
  const folder = fs.mkdtempSync(path.join(runtimeFolder() ?? os.tmpdir(), "pawl-results-"));
  process.once("exit", () => fs.rmSync(folder, { recursive: true, force: true }));
  // A child that has the group needs no CAP_CHOWN for this.
  if (spawnSync("chgrp", [String(gid), folder], { gid, stdio: "ignore" }).status !== 0) {
    throw new PawlError("config", `shell.user: chgrp couldn't change the group of ${folder} to that of ${name}`, { field: "shell.user" });
  }
  fs.chmodSync(folder, OTHERS_MODE);
  return folder;
}
