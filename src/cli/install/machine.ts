// Access to the local machine's files, users and commands for `pawl install`.
// (M1) Only `replace` and `remove` modify an existing file.

import { spawnSync } from "node:child_process";
import { lookup } from "node:dns/promises";
import * as fs from "node:fs";
import { hostname, networkInterfaces } from "node:os";
import { dirname, join } from "node:path";
import { isLoopback } from "../../base/address.ts";
import { packed } from "../../base/packed.ts";
import { PawlError, messageOf } from "../../base/errors.ts";
import { makeAdminToken } from "../../config/admin-token.ts";
import { serviceLimits } from "../../limits/services.ts";
import type { Program } from "./service.ts";

const STDERR_LINES = 4;

type Owner = { readonly uid: number; readonly gid: number };

export class Machine {
  readonly program: Program;
  readonly isRoot: boolean;
  /** The file system root. Tests override it. */
  private readonly root: string;

  constructor(program = ownProgram(), isRoot = process.geteuid?.() === 0, root = "/") {
    this.program = program;
    this.isRoot = isRoot;
    this.root = root;
  }

  get nodeId(): string {
    return /[a-z0-9][a-z0-9._-]{0,62}/i.exec(hostname().split(".")[0] ?? "")?.[0] ?? "node-a";
  }

  at(path: string): string {
    return path.startsWith("/") ? join(this.root, path) : path;
  }

  has(path: string): boolean {
    return fs.existsSync(this.at(path));
  }

  read(path: string): string | undefined {
    return this.has(path) ? wrapFileErrors(path, "read", () => fs.readFileSync(this.at(path), "utf8")) : undefined;
  }

  write(path: string, text: string, mode: number): void {
    wrapFileErrors(path, "written", () => {
      fs.mkdirSync(dirname(this.at(path)), { recursive: true, mode: 0o755 });
      fs.writeFileSync(this.at(path), text, { flag: "wx" });
      fs.chmodSync(this.at(path), mode); // Override the umask.
    });
  }

  makeFolder(path: string, mode: number): void {
    if (this.has(path)) return;
    wrapFileErrors(path, "created", () => {
      fs.mkdirSync(this.at(path), { recursive: true, mode });
      fs.chmodSync(this.at(path), mode);
    });
  }

  /** Replaces a file atomically. By default, the file gets the same owner as its folder. */
  replace(path: string, content: string | Uint8Array, mode: number, owner?: Owner): void {
    const tempPath = `${this.at(path)}.new`;
    wrapFileErrors(path, "written", () => {
      fs.mkdirSync(dirname(tempPath), { recursive: true });
      fs.rmSync(tempPath, { force: true });
      // Work on a file descriptor rather than the path. The folder's owner could replace the file with a symlink between calls.
      const fd = fs.openSync(tempPath, "wx", 0o600);
      try {
        const { uid, gid } = owner ?? fs.statSync(dirname(tempPath));
        fs.writeFileSync(fd, content);
        fs.fchmodSync(fd, mode);
        fs.fchownSync(fd, uid, gid);
        fs.fsyncSync(fd);
      } finally {
        fs.closeSync(fd);
      }
      fs.renameSync(tempPath, this.at(path));
    });
  }

  remove(path: string): void {
    const at = this.at(path);
    wrapFileErrors(path, "removed", () => {
      const stats = fs.lstatSync(at, { throwIfNoEntry: false });
      // A mount point can't be removed, so remove its contents instead.
      const isMounted = stats?.isDirectory() === true && stats.dev !== fs.statSync(dirname(at)).dev;
      const all = isMounted ? fs.readdirSync(at).map((name) => join(at, name)) : [at];
      for (const each of all) fs.rmSync(each, { recursive: true, force: true });
    });
  }

  targetOf(path: string): string | undefined {
    return this.has(path) && fs.lstatSync(this.at(path)).isSymbolicLink() ? fs.realpathSync(this.at(path)) : undefined;
  }

  /** Whether `path` is a regular file. Returns false for a symlink, such as the link that npm creates for a command. */
  hasFile(path: string): boolean {
    return fs.lstatSync(this.at(path), { throwIfNoEntry: false })?.isFile() === true;
  }

  isThisProgram(path: string): boolean {
    return wrapFileErrors(path, "read", () => fs.readFileSync(this.at(path)).equals(fs.readFileSync(this.program.argv[0] as string)));
  }

  /**
   * Copies the Pawl executable to `path`, owned by the current user. With copyFile, the copy would still belong to whoever uploaded the
   * original, and that user could then modify a program that root runs.
   */
  copyProgram(path: string): void {
    const source = this.program.argv[0] as string;
    const self = { uid: process.geteuid?.() ?? 0, gid: process.getegid?.() ?? 0 };
    this.replace(
      path,
      wrapFileErrors(source, "read", () => fs.readFileSync(source)),
      0o755,
      self,
    );
  }

  /** Excludes loopback and link-local addresses. */
  get addresses(): readonly string[] {
    const all = Object.values(networkInterfaces()).flatMap((list = []) => list.map(({ address }) => address));
    return all.filter((address) => !isLoopback(address) && !address.startsWith("fe80:"));
  }

  /** Whether an address or host name resolves to this machine. */
  async isAt(host: string): Promise<boolean> {
    const found = await lookup(host, { all: true }).catch(() => []);
    return found.some(({ address }) => isLoopback(address) || this.addresses.includes(address));
  }

  makeToken(path: string): void {
    wrapFileErrors(path, "written", () => makeAdminToken(this.at(path)));
  }

  hasUser(name: string): boolean {
    return spawnSync("id", ["-u", name]).status === 0;
  }

  /** Returns a command's stdout, or undefined if it fails. */
  ask([command = "", ...args]: readonly string[]): string | undefined {
    const { status, stdout } = spawnSync(command, args, { encoding: "utf8", timeout: serviceLimits.installCommandMs });
    return status === 0 ? stdout : undefined;
  }

  run([command = "", ...args]: readonly string[], extraMs = 0): void {
    const timeout = serviceLimits.installCommandMs + extraMs;
    // `su` and some sudo configurations keep the user's PATH, which may lack useradd.
    const env = { ...process.env, PATH: `${process.env["PATH"] ?? "/usr/bin:/bin"}:/usr/sbin:/sbin` };
    const { status, signal, stderr, error } = spawnSync(command, args, { encoding: "utf8", timeout, env });
    if (status === 0) return;
    const stderrTail = (): string => stderr.trim().split("\n").slice(-STDERR_LINES).join(" ");
    const why = error === undefined ? stderrTail() : signal === null ? "it couldn't be started" : "it timed out";
    throw new PawlError("conflict", `\`${[command, ...args].join(" ")}\` failed: ${why}; run it manually, then run this again`);
  }
}

export function ownProgram(): Program {
  if (packed !== undefined) return { argv: [process.execPath], isPacked: true };
  return { argv: [process.execPath, process.argv[1] ?? ""], isPacked: false };
}

function wrapFileErrors<T>(path: string, verb: string, run: () => T): T {
  try {
    return run();
  } catch (error) {
    throw new PawlError("conflict", `${path} cannot be ${verb} (${messageOf(error).split(":", 1)[0]})`, { cause: error });
  }
}
