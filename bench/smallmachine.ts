// A small machine with a real kernel: User-mode Linux with one processor, no swap, default overcommit and no network but loopback.
// A control group can't stand in for it, because the kernel judges mappings by the whole machine's memory.
// The machine sees the host's files read-only, and has an ext4 disk of its own. Needs Debian's user-mode-linux, e2fsprogs and iproute2.

import { type ChildProcessWithoutNullStreams, execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { copyFileSync, mkdirSync, mkdtempSync, readFileSync, rmSync, statfsSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as wait } from "node:timers/promises";

const SCRIPT_MAX_MS = 600_000;
const POLL_MS = 20;
const CONSOLE_KEPT_CHARS = 20_000;

/** Runs a script for each line on the console. `folder` is the host's, and is mounted again to make it writable. */
const initScript = (folder: string): string => `#!/bin/sh
set -e
export PATH=/usr/sbin:/usr/bin:/sbin:/bin HOME=/mnt TMPDIR=/mnt SHARED='${folder}'
mount -t proc proc /proc
mount -t sysfs sysfs /sys
mount -t tmpfs tmpfs /run
mount -t hostfs -o "$SHARED" hostfs "$SHARED"
mount -t ext4 -o noatime /dev/ubda /mnt
ip link set lo up
cd /mnt
set +e
echo "status 0."
while read -r name; do
  sh -e "$SHARED/$name.sh" < /dev/null > "$SHARED/$name.out" 2>&1
  echo "status $?."
done
`;

/** The machine's memory is a file, which must be executable. On a disk, the host would keep writing it out. */
function memoryFolder(memoryMib: number, fallback: string): string {
  const { bavail, bsize } = statfsSync("/dev/shm");
  const isUsable = bavail * bsize > memoryMib * 2 ** 20 && !/ \/dev\/shm .*noexec/.test(readFileSync("/proc/mounts", "utf8"));
  return isUsable ? "/dev/shm" : fallback;
}

export class SmallMachine {
  /** A folder that both sides can write. Scripts have it as $SHARED. */
  readonly shared = mkdtempSync(join(tmpdir(), "pawl-small-"));
  private kernel: ChildProcessWithoutNullStreams | undefined;
  private console = "";
  private scripts = 0;

  /** Makes the disk, with `executable` on it as ./pawl. */
  constructor(executable: string) {
    const files = join(this.shared, "files");
    mkdirSync(files);
    copyFileSync(executable, join(files, "pawl"));
    // Otherwise the kernel would finish formatting in the background, and that would count as Pawl's writes.
    execFileSync("mkfs.ext4", ["-q", "-E", "lazy_itable_init=0,lazy_journal_init=0", "-d", files, join(this.shared, "disk"), "2G"]);
    rmSync(files, { recursive: true });
    writeFileSync(join(this.shared, "init"), initScript(this.shared), { mode: 0o755 });
  }

  async boot(memoryMib: number): Promise<void> {
    const { shared } = this;
    const devices = [`mem=${memoryMib}M`, `ubda=${shared}/disk`, "con=null", "con0=fd:0,fd:1", `uml_dir=${shared}`];
    const root = ["root=/dev/root", "rootfstype=hostfs", "ro", `init=${shared}/init`, "quiet"];
    const env = { PATH: process.env["PATH"], HOME: shared, TMPDIR: memoryFolder(memoryMib, shared) };
    // The kernel signals its whole process group when it ends, so it needs its own. `setpriv` ends it if this process dies.
    const kernel = spawn("setpriv", ["--pdeathsig", "TERM", "linux.uml", ...devices, ...root], { env, detached: true });
    kernel.once("exit", () => (this.kernel = undefined));
    // `status` reports a kernel that has ended.
    kernel.stdin.on("error", () => undefined);
    for (const stream of [kernel.stdout, kernel.stderr]) {
      stream.on("data", (bytes: Buffer) => (this.console = (this.console + bytes.toString()).slice(-CONSOLE_KEPT_CHARS)));
    }
    this.kernel = kernel;
    this.console = "";
    await this.status();
  }

  /** Runs a shell script on the disk, and returns its output. Rejects if one of its commands fails. */
  async run(script: string): Promise<string> {
    const path = join(this.shared, String(++this.scripts));
    writeFileSync(`${path}.sh`, script);
    this.kernel?.stdin.write(`${this.scripts}\n`);
    const status = await this.status();
    const output = readFileSync(`${path}.out`, "utf8");
    if (status !== 0) throw new Error(`this script exited with ${status}:\n${script}\n${output}\n${this.console}`);
    return output;
  }

  private async status(): Promise<number> {
    for (const endMs = performance.now() + SCRIPT_MAX_MS; this.kernel !== undefined && performance.now() < endMs; await wait(POLL_MS)) {
      const match = /status (\d+)\./.exec(this.console);
      if (match === null) continue;
      this.console = this.console.replace(match[0], "");
      return Number(match[1]);
    }
    throw new Error(`the small machine doesn't respond:\n${this.console}`);
  }

  /** Loses whatever the kernel hasn't written to the disk. */
  async cutPower(): Promise<void> {
    if (this.kernel?.pid === undefined) return;
    const closed = once(this.kernel, "close");
    // On this signal, the kernel kills its processes on the host and exits, without syncing.
    this.kernel.kill("SIGTERM");
    await closed;
  }

  async remove(): Promise<void> {
    await this.cutPower();
    rmSync(this.shared, { recursive: true, force: true });
  }
}
