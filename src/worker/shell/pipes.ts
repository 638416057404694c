// Gives a command real pipes and files for stdio. Node would use sockets, which can't be opened by name, so `echo x > /dev/stderr` would
// fail.
// (I1) A pipe is reused only after EOF, when it has no writers left.

import { spawnSync } from "node:child_process";
import fs from "node:fs";
import net from "node:net";
import path from "node:path";
import { PawlError } from "../../base/errors.ts";
import type { Account } from "../../base/children.ts";
import { makeTemporaryFolder } from "../../base/temporary.ts";

export type OutputPipe = {
  /** The command's end of the pipe. Close it in this process once the command has started. */
  readonly writeFd: number;
  readonly reader: net.Socket;
};

const INITIAL_PIPES = 16;
/** World-writable, so a command running as another user can reopen its pipe by name. The folder itself is private. */
const PIPE_MODE = "622";
const INPUT_MODE = 0o644;
const OTHERS_MODE = 0o1730;
/** If results are stored outside the pipes folder, a file with this name holds the path to them. */
const RESULTS = "results";

export class Pipes {
  private readonly folder: string;
  private readonly results: string;
  private readonly free: string[] = [];
  private made = 0;
  private areRefused: boolean;

  /** `folder` must be private to this node, and is wiped first. `account` is set if commands run as another user. */
  constructor(folder: string, account?: Account, platform: NodeJS.Platform = process.platform) {
    this.folder = folder;
    // Avoid named pipes on macOS, where kqueue doesn't report when the last writer closes. If we used them, every command would end with
    // Pawl waiting the whole grace period for more output.
    this.areRefused = platform === "darwin";
    fs.rmSync(folder, { recursive: true, force: true });
    fs.mkdirSync(folder, { recursive: true, mode: 0o700 });
    this.results = account === undefined ? folder : folderFor(account);
    if (account !== undefined) fs.writeFileSync(path.join(folder, RESULTS), this.results);
  }

  /** Returns undefined on macOS or if the file system has no named pipes. The caller then falls back to Node's sockets. */
  output(): OutputPipe | undefined {
    if (this.free.length === 0 && !this.areRefused) this.makeMore();
    const name = this.free.pop();
    if (name === undefined) return undefined;
    const readFd = fs.openSync(name, fs.constants.O_RDONLY | fs.constants.O_NONBLOCK);
    const reader = new net.Socket({ fd: readFd, readable: true, writable: false });
    reader.on("error", () => undefined);
    reader.once("close", () => void (reader.readableEnded ? this.free.push(name) : fs.rmSync(name, { force: true })));
    try {
      return { reader, writeFd: fs.openSync(name, fs.constants.O_WRONLY) };
    } catch (error) {
      reader.destroy();
      throw error;
    }
  }

  /** Returns the descriptor of an unlinked file that contains `text`. */
  input(text: string): number {
    const name = path.join(this.folder, "input");
    fs.writeFileSync(name, text, { mode: INPUT_MODE });
    try {
      return fs.openSync(name, "r");
    } finally {
      fs.rmSync(name, { force: true });
    }
  }

  /** The path for a command's result. The file doesn't exist yet. */
  resultFile(token: number): string {
    return path.join(this.results, `result-${token}`);
  }

  upstreamFile(token: number): string {
    return path.join(this.results, `upstream-${token}`);
  }

  checkpointFile(token: number): string {
    return path.join(this.results, `checkpoint-${token}`);
  }

  /** Doubles the number of pipes, so a node with many slots rarely waits for mkfifo. */
  private makeMore(): void {
    const names = Array.from({ length: Math.max(INITIAL_PIPES, this.made) }, (_, n) => path.join(this.folder, String(this.made + n)));
    this.areRefused = spawnSync("mkfifo", ["-m", PIPE_MODE, ...names], { stdio: "ignore" }).status !== 0;
    if (this.areRefused) return;
    this.made += names.length;
    this.free.push(...names);
  }
}

/** Removes the results folder that a killed process left behind. `folder` is where that process kept its pipes. */
export function removeResults(folder: string): void {
  const note = path.join(folder, RESULTS);
  if (fs.existsSync(note)) fs.rmSync(fs.readFileSync(note, "utf8"), { recursive: true, force: true });
}

/** Returns systemd's runtime directory if jobs can enter it. A private folder in /tmp would make a job's `find /tmp` fail. */
export function runtimeFolder(): string | undefined {
  const folder = process.env["RUNTIME_DIRECTORY"];
  const stats = folder ? fs.statSync(folder, { throwIfNoEntry: false }) : undefined;
  return stats !== undefined && stats.uid === process.geteuid?.() && (stats.mode & fs.constants.S_IXOTH) !== 0 ? folder : undefined;
}

/** Creates a results folder that is removed at exit. File names are guessable, so only the account's group may enter the folder. */
function folderFor({ name, gid }: Account): string {
  const folder = makeTemporaryFolder("pawl-results-", runtimeFolder());
  process.once("exit", () => fs.rmSync(folder, { recursive: true, force: true }));
  // Running chgrp with the target gid avoids the need for CAP_CHOWN.
  if (spawnSync("chgrp", [String(gid), folder], { gid, stdio: "ignore" }).status !== 0) {
    throw new PawlError("config", `shell.user: chgrp couldn't change the group of ${folder} to that of ${name}`, { field: "shell.user" });
  }
  fs.chmodSync(folder, OTHERS_MODE);
  return folder;
}
