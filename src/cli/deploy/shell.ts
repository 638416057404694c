// A root shell on one machine, which stays open for a whole deploy. So ssh and sudo ask for a password only once.
// (S1) The shell holds the machine's deploy lock. If the connection ends, it finishes its current command, deletes the uploads and exits.
// (S2) The shell runs only lines that start with a random mark, so it can never mistake an upload or a password for a command.

import { spawn, spawnSync, type ChildProcessWithoutNullStreams } from "node:child_process";
import { randomUUID } from "node:crypto";
import { lookup } from "node:dns/promises";
import { PawlError } from "../../base/errors.ts";
import { shellQuote, typeable } from "../../base/values.ts";
import { serviceLimits } from "../../limits/services.ts";
import type { System } from "../../system.ts";
import type { MachineAddress } from "../install/cluster-plan.ts";
import { Machine } from "../install/machine.ts";
import { uploads } from "./scripts.ts";

/** Returns the sudo password. `isRetry` means that this machine rejected the previous one. */
export type AskPassword = (id: string, isRetry: boolean) => Promise<string>;

const LOCK = "/run/pawl-deploy.lock";
const PROMPT = "pawl-needs-the-sudo-password";
const SSH_OPTIONS = "-T -o ConnectTimeout=15 -o ServerAliveInterval=15";
const LOCKED = 75;

function loopOf(mark: string): string {
  const clean = `rm -rf ${uploads.folder} ${uploads.program}`;
  return [
    "export PATH=/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin:$PATH; cd /",
    `reply() { printf "%s\\n${mark} %s\\n" "$2" "$1"; }`,
    `umask 077; exec 9>> ${LOCK}; umask 022`,
    `flock -n 9 || { [ $? = 1 ] && reply ${LOCKED} "$(cat ${LOCK})"; exit; }`,
    `echo $$ > ${LOCK}; trap "${clean}" EXIT; trap exit HUP INT PIPE TERM`,
    `${clean}; mkdir -m 700 ${uploads.folder} || exit; reply 0 ""`,
    `while read -r word line && [ "$word" = ${mark} ]; do text=$(exec 2>&1 9>&-; eval "$line"); reply $? "$text"; done`,
  ].join("; ");
}

/**
 * Returns the ssh destination of a machine, or undefined for this machine. It uses the machine's name only if the user's ssh
 * configuration defines that name or it resolves to the machine's address, because it could otherwise belong to an unrelated host.
 */
export async function destinationOf({ id, host }: MachineAddress, ssh: string): Promise<string | undefined> {
  if (await new Machine().isAt(host)) return undefined;
  const { stdout } = spawnSync("sh", ["-c", `${ssh} -G ${shellQuote(id)}`], { encoding: "utf8", timeout: serviceLimits.deployWaitMs });
  const isAlias = (/^hostname (.*)$/m.exec(stdout)?.[1] ?? id).toLowerCase() !== id.toLowerCase();
  return isAlias || (await haveSameAddress(id, host)) ? id : host;
}

async function haveSameAddress(...names: readonly [string, string]): Promise<boolean> {
  const [some = [], others = []] = await Promise.all(names.map((name) => lookup(name, { all: true }).catch(() => [])));
  return some.some(({ address }) => others.some((each) => each.address === address));
}

export class RootShell {
  private readonly id: string;
  private readonly system: System;
  private readonly mark = randomUUID();
  private readonly child: ChildProcessWithoutNullStreams;
  private stdout = "";
  private stderr = "";
  private hasExited = false;
  private wake = (): void => undefined;

  /** Without a `destination`, the shell runs on this machine. */
  constructor(id: string, ssh: string, destination: string | undefined, system: System) {
    this.id = id;
    this.system = system;
    const asRoot = `[ "$(id -u)" = 0 ] && exec sh -c "$0"; exec sudo -S -p ${PROMPT} sh -c "$0"`;
    const local = typeable(["sh", "-c", asRoot, loopOf(this.mark)]);
    const command = destination === undefined ? local : `${ssh} ${SSH_OPTIONS} -- ${typeable([destination, local])}`;
    // Ctrl-C reaches all of the terminal's processes, but the connection is still needed to finish the current step.
    this.child = spawn("sh", ["-c", `trap "" INT; exec ${command}`]);
    for (const name of ["stdout", "stderr"] as const) {
      this.child[name].setEncoding("utf8").on("data", (text: string) => {
        this[name] = (this[name] + text).slice(-serviceLimits.deployOutputMaxChars);
        this.wake();
      });
    }
    const exited = (): void => {
      this.hasExited = true;
      this.wake();
    };
    this.child.on("close", exited).on("error", exited);
    this.child.stdin.on("error", () => this.wake());
  }

  /** Logs in and takes the lock. Throws "in_use" if another deploy has it. */
  async open(askPassword: AskPassword): Promise<void> {
    for (let isRetry = false; ; isRetry = true) {
      await this.until(() => this.stderr.includes(PROMPT) || this.stdout.includes(this.mark), serviceLimits.installCommandMs);
      if (this.hasExited || !this.stderr.includes(PROMPT)) break;
      this.stderr = "";
      this.child.stdin.write(`${await askPassword(this.id, isRetry)}\n`);
    }
    const reply = await this.reply(serviceLimits.installAloneMs);
    if (reply === undefined) throw new PawlError("unavailable", `can't log in to ${this.id} as root: ${this.lastError}`);
    if (reply.code !== LOCKED) return;
    const hint = `Wait for it to finish. If its computer is gone, run \`sudo kill ${reply.text.split("\n").at(-1)}\` on ${this.id}`;
    throw new PawlError("in_use", `another deploy is working on ${this.id}. ${hint}`);
  }

  /** Runs a one-line command and returns its output. Throws if it fails. */
  run(command: string): Promise<string> {
    return this.send(`{ ${command}; } < /dev/null`);
  }

  async upload(path: string, bytes: Uint8Array, mode: "600" | "755"): Promise<void> {
    // If the disk is full, the rest of the upload must still be read.
    await this.send(`head -c ${bytes.length} | { cat > ${path} || { cat > /dev/null; false; }; } && chmod ${mode} ${path}`, bytes);
  }

  async close(): Promise<void> {
    this.child.stdin.end();
    await this.until(() => false, serviceLimits.installAloneMs);
    this.child.kill();
  }

  private get lastError(): string {
    return this.stderr.trim().split(/\r?\n/).at(-1) || "no response";
  }

  private async send(line: string, bytes?: Uint8Array): Promise<string> {
    this.child.stdin.write(`${this.mark} ${line}\n`);
    if (bytes !== undefined) this.child.stdin.write(bytes);
    const reply = await this.reply(serviceLimits.deployStepMs);
    if (reply?.code === 0) return reply.text;
    if (reply !== undefined) {
      const why = reply.text.split("\n").at(-1) || `a command exited with ${reply.code}`;
      throw new PawlError("conflict", `${this.id}: ${why.replace(/^pawl: /, "")}`);
    }
    // A late reply must not be taken for that of the next command.
    this.child.kill();
    this.child.stdout.destroy();
    throw new PawlError("unavailable", `lost the connection to ${this.id}: ${this.lastError}`, { outcome: "unknown" });
  }

  private async reply(withinMs: number): Promise<{ readonly code: number; readonly text: string } | undefined> {
    const end = new RegExp(`\\n${this.mark} (\\d+)\\n`);
    await this.until(() => end.test(this.stdout), withinMs);
    const [text = "", code] = this.stdout.split(end);
    this.stdout = "";
    return code === undefined ? undefined : { code: Number(code), text };
  }

  /** Also returns if the shell exits or the time is up. */
  private until(holds: () => boolean, withinMs: number): Promise<void> {
    return new Promise((resolve) => {
      const timer = this.system.after(withinMs, resolve);
      this.wake = (): void => {
        if (!this.hasExited && !holds()) return;
        timer.cancel();
        resolve();
      };
      this.wake();
    });
  }
}
