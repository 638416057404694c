// A root shell on one machine, which stays open for a whole deploy. So ssh and sudo ask for a password only once.
// (S1) The shell holds the machine's deploy lock. If the connection ends, it finishes its current command, deletes the uploads and exits.
// (S2) The shell runs only lines that start with a random mark, so it can never mistake an upload or a password for a command.
// (S3) Keys, tokens and passwords don't pass through sudo, which may log its input and output.

import { spawn, type ChildProcessWithoutNullStreams } from "node:child_process";
import { randomUUID } from "node:crypto";
import { PawlError } from "../../base/errors.ts";
import { typeable } from "../../base/values.ts";
import { serviceLimits } from "../../limits/services.ts";
import type { System } from "../../system.ts";
import { uploads } from "./scripts.ts";

/** Returns the sudo password. `isRetry` means that this machine rejected the previous one. */
export type AskPassword = (id: string, isRetry: boolean) => Promise<string>;

const SSH_OPTIONS = "-T -o ConnectTimeout=15 -o ServerAliveInterval=15";
const NEEDS_TERMINAL = /must have a tty/;
const TERMINAL_ADVICE = `Exempt your user from requiretty, log in as root with --ssh 'ssh -l root', or see "By hand" in docs/deploy.md`;

export class RootShell {
  channel: Channel = "direct";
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
    const local = shellProgram(this.mark);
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
    if (reply === undefined) {
      const advice = NEEDS_TERMINAL.test(this.stderr) ? `. ${TERMINAL_ADVICE}` : "";
      throw new PawlError("unavailable", `can't log in to ${this.id} as root: ${this.lastError}${advice}`);
    }
    this.channel = (/(?:private|direct)$/.exec(reply.text)?.[0] ?? "exposed") as Channel;
    if (reply.code !== LOCKED) return;
    const hint = `Wait for it to finish. If its computer is gone, run \`sudo kill ${reply.text.split("\n").at(-1)}\` on ${this.id}`;
    throw new PawlError("in_use", `another deploy is working on ${this.id}. ${hint}`);
  }

  /** Runs a one-line command and returns its output. Throws if it fails. */
  run(command: string): Promise<string> {
    return this.send(` { ${command}; } < /dev/null`);
  }

  /** Like `run`, for a command whose output is secret (S3). */
  runPrivately(command: string): Promise<string> {
    return this.channel === "private" ? this.send(`-private - { ${command}; } < /dev/null`) : this.run(command);
  }

  /** A file that only its owner may read is secret (S3), and must be small. */
  async upload(path: string, bytes: Buffer, mode: "600" | "755"): Promise<void> {
    const chmod = `chmod ${mode} ${path}`;
    if (mode === "600" && this.channel === "private")
      await this.send(`-private ${bytes.toString("base64")} base64 -d > ${path} && ${chmod}`);
    // If the disk is full, the rest of the upload must still be read.
    else await this.send(` head -c ${bytes.length} | { cat > ${path} || { cat > /dev/null; false; }; } && ${chmod}`, bytes);
  }

  async close(): Promise<void> {
    this.child.stdin.end();
    await this.until(() => false, serviceLimits.installAloneMs);
    this.child.kill();
  }

  private get lastError(): string {
    return this.stderr.trim().split(/\r?\n/).at(-1) || "no response";
  }

  private async send(afterMark: string, bytes?: Uint8Array): Promise<string> {
    this.child.stdin.write(`${this.mark}${afterMark}\n`);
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

// The shell code behind a RootShell, as one line for ssh. It needs only POSIX sh, flock and base64.
//
// sudo may record its input and output. Commands belong in that record, but keys and passwords don't. So a relay, which runs as the user
// in front of sudo, takes the data off each private line, and exchanges it and the reply with the root shell through two named pipes.

const PROMPT = "pawl-needs-the-sudo-password";
const LOCKED = 75;
/** The first reply ends with one of these. With "direct", there is no sudo. With "exposed", the pipes couldn't be set up. */
type Channel = "private" | "direct" | "exposed";

const LOCK = "/run/pawl-deploy.lock";

/** A line is "MARK COMMAND", or "MARK-private DATA COMMAND", whose command gets DATA as its input. */
function shellProgram(mark: string): string {
  const sudo = `sudo -S -p ${PROMPT} sh -c "$0" sh`;
  const start = [
    '[ "$(id -u)" = 0 ] && exec sh -c "$0"',
    `pipes=$(mktemp -d 2> /dev/null) && mkfifo "$pipes/lines" "$pipes/in" "$pipes/out" || exec ${sudo} none`,
    "exec 3<&0 4>&1",
    `{ ${relayLoop(mark)}; } <&3 > "$pipes/lines" 2> /dev/null & relay=$! `,
    // Opening the pipes releases whatever still waits at their other end.
    `trap 'exec 2> /dev/null; kill $relay; : <> "$pipes/in"; : <> "$pipes/out"; rm -rf "$pipes"' EXIT; trap exit HUP PIPE TERM`,
    `${sudo} "$pipes" < "$pipes/lines" 3<&- 4>&-`,
  ];
  return typeable(["sh", "-c", start.join("; "), rootLoop(mark)]);
}

function relayLoop(mark: string): string {
  const exchange = [
    "rest=${line#* }",
    `printf "%s\\n" "${mark}-private \${rest#* }"`,
    '(printf "%s\\n" "${rest%% *}" > "$pipes/in")',
    'cat "$pipes/out" >&4',
  ];
  const cases = [
    `"${mark}-private "*) ${exchange.join("; ")}`,
    `"${mark} head -c "*) printf "%s\\n" "$line"; rest=\${line#* head -c }; head -c "\${rest%% *}"`,
    '*) printf "%s\\n" "$line"',
  ];
  return `while IFS= read -r line; do case $line in ${cases.join(";; ")};; esac; done`;
}

function rootLoop(mark: string): string {
  const clean = `rm -rf ${uploads.folder} ${uploads.program}`;
  const run = 'text=$(exec 2>&1 9>&-; eval "$line")';
  const cases = [`${mark}) ${run}; reply $? "$text"`, `${mark}-private) { ${run}; } < "$1/in"; reply $? "$text" > "$1/out"`, "*) exit"];
  return [
    "export PATH=/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin:$PATH; cd /",
    `reply() { printf "%s\\n${mark} %s\\n" "$2" "$1"; }`,
    `umask 077; exec 9>> ${LOCK}; umask 022`,
    `flock -n 9 || { [ $? = 1 ] && reply ${LOCKED} "$(cat ${LOCK})"; exit; }`,
    `echo $$ > ${LOCK}; trap "${clean}" EXIT; trap exit HUP INT PIPE TERM`,
    `${clean}; mkdir -m 700 ${uploads.folder} || exit`,
    'if [ $# = 0 ]; then reply 0 direct; elif [ "$1" != none ] && [ -p "$1/in" ]; then reply 0 private; else reply 0 exposed; fi',
    `while read -r word line; do case $word in ${cases.join(";; ")};; esac; done`,
  ].join("; ");
}
