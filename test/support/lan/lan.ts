// Builds test machines from Linux namespaces, on an isolated network. Each machine runs real systemd as PID 1. One extra machine has no
// systemd and acts as the admin's computer. On that machine, `ssh` and `scp` are stubs that enter the other machines' namespaces.
// Everything runs as root.

import { execFile, execFileSync, spawn, spawnSync, type ChildProcess } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdirSync, mkdtempSync, readFileSync, readdirSync, readlinkSync, rmdirSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { testCertificate } from "../certificate.ts";
import { underLoad } from "../load.ts";
import { until } from "../processes.ts";

export type LanOutput = { readonly code: number; readonly text: string };
export type Mail = { readonly login: string; readonly to: readonly string[]; readonly raw: string };

export const ADMIN = "admin";
const SYSTEMD = "/usr/lib/systemd/systemd";
const PATH = "/usr/local/bin:/usr/sbin:/usr/bin";
const BOOT = join(import.meta.dirname, "boot.sh");
const ENTER = `--all env -i -C /root HOME=/root PATH=${PATH}`;
/** The stub for ssh ignores its flags, and reports every name as an alias. */
const SSH_FLAGS = "while :; do case $1 in -G) echo hostname stub; exit;; -o) shift 2;; -*) shift;; *) break;; esac; done";
/** A stub for scp. `scp [-FLAGS] FILE... MACHINE:` copies to a home folder; `scp MACHINE:PATH FILE` fetches a program. */
const SCP = `case $1 in -*) shift;; esac
case $1 in *:*) ssh "\${1%%:*}" cat "\${1#*:}" > "$2" && chmod +x "$2"; exit;; esac
for target; do :; done
while [ $# -gt 1 ]; do tar -C "$(dirname "$1")" -c "$(basename "$1")" | ssh "\${target%:}" tar -x || exit; shift; done`;

function cgroupMount(): string | undefined {
  return /^\S+ (\S+) cgroup2 rw/m.exec(readFileSync("/proc/mounts", "utf8"))?.[1];
}

/** Returns why this host can't run the test machines, or undefined if it can. */
export function lanObstacle(): string | undefined {
  if (process.platform !== "linux" || process.getuid?.() !== 0) return "namespaces need root on Linux";
  const missing = [SYSTEMD, "/usr/sbin/useradd", "/usr/bin/nsenter", "/usr/bin/setpriv"].find((file) => !existsSync(file));
  if (missing !== undefined) return `${missing} is missing`;
  if (cgroupMount() === undefined) return "there is no writable cgroup2 file system";
  const probe = "mount -t proc proc /proc && ip link add lan type bridge && ip link add one type veth peer name two";
  const { status, stderr } = spawnSync("unshare", ["-mnuiCpf", "sh", "-c", probe], { encoding: "utf8", env: { PATH } });
  return status === 0 ? undefined : `namespaces with a bridge are not allowed here (${stderr})`;
}

export class Lan {
  private readonly pids = new Map<string, number>();
  private readonly children: ChildProcess[] = [];
  private readonly mountPoint = mkdtempSync(join(tmpdir(), "pawl-lan-"));
  private readonly cgroup = mkdtempSync(join(cgroupMount() ?? "", "pawl-lan-"));
  private mailbox = (): string => "";
  private network = 0;

  /** Starts the machines, and a mail server at mail.example.com:587. `machines` maps names to addresses in 10.0.0.0/24. */
  async start(machines: Readonly<Record<string, string>>): Promise<void> {
    const { cert, key } = await testCertificate("mail.example.com", ["mail.example.com"]);
    const mailServer = [process.execPath, join(import.meta.dirname, "mailserver.ts"), JSON.stringify({ cert, key })];
    const { pid, output } = await this.spawned(["unshare", "--net", ...mailServer]);
    [this.network, this.mailbox] = [pid, output];
    ip(pid, "link add lan type bridge", "address add 10.0.0.25/24 dev lan", "link set lan up");
    for (const [name, address] of Object.entries(machines)) this.plugIn(name, await this.boot(name), address);
    this.plugIn(ADMIN, (await this.spawned(["unshare", "-mnui", "sh", BOOT, this.mountPoint, ADMIN, "cat"])).pid, "10.0.0.100");
    for (const machine of this.pids.values()) {
      // Every machine trusts the mail server's certificate.
      const folder = `/proc/${machine}/root/etc/ssl/certs`;
      mkdirSync(folder, { recursive: true });
      writeFileSync(join(folder, "ca-certificates.crt"), cert);
    }
    const pidOf = Object.keys(machines)
      .map((name) => `${name}) pid=${this.pids.get(name)};;`)
      .join(" ");
    this.addCommand(ADMIN, "ssh", `${SSH_FLAGS}\ncase $1 in ${pidOf} esac\nshift\nexec nsenter -t $pid ${ENTER} sh -c "$*"`);
    this.addCommand(ADMIN, "scp", SCP);
    for (const name of this.pids.keys()) this.addCommand(name, "sudo", 'exec "$@"');
    for (const name of Object.keys(machines)) {
      await until(`${name} has booted`, 20_000, async () => (await this.type(name, "systemctl is-active multi-user.target")).code === 0);
    }
  }

  get mails(): readonly Mail[] {
    return this.mailbox()
      .split("\n")
      .slice(1, -1)
      .map((line) => JSON.parse(line) as Mail);
  }

  /** Returns the host path of a file on a test machine. */
  path(machine: string, path: string): string {
    return `/proc/${this.pids.get(machine)}/root${path}`;
  }

  addCommand(machine: string, name: string, script: string): void {
    writeFileSync(this.path(machine, `/usr/local/bin/${name}`), `#!/bin/sh\n${script}\n`, { mode: 0o755 });
  }

  /** Runs a shell command on the machine, in root's home folder. */
  type(machine: string, line: string): Promise<LanOutput> {
    const argv = ["-t", String(this.pids.get(machine)), ...ENTER.split(" "), "sh", "-c", `exec 2>&1 </dev/null; ${line}`];
    return new Promise((resolve) => {
      const child = execFile("nsenter", argv, { timeout: underLoad(120_000) }, (_, stdout, stderr) =>
        resolve({ code: child.exitCode ?? 1, text: `${stdout}${stderr}` }),
      );
    });
  }

  /** Kills every process of the machine at once. */
  pullPlug(machine: string): void {
    process.kill(this.pids.get(machine) as number, "SIGKILL");
  }

  async stop(): Promise<void> {
    // Kill the processes on the admin's computer explicitly. On the other machines, all processes die when PID 1 exits, but the admin's
    // computer has no PID 1 of its own.
    const network = networkOf(String(this.pids.get(ADMIN)));
    if (network !== undefined && network !== networkOf("self")) {
      const left = readdirSync("/proc").filter((pid) => /^\d+$/.test(pid) && networkOf(pid) === network);
      spawnSync("sh", ["-c", `kill -9 ${left.filter((pid) => Number(pid) !== this.pids.get(ADMIN)).join(" ")}`]);
    }
    const running = this.children.filter(({ exitCode, signalCode }) => exitCode === null && signalCode === null);
    await Promise.all(running.map((child) => (child.kill("SIGKILL"), once(child, "exit"))));
    await until("the machines are off", 20_000, () => readFileSync(join(this.cgroup, "cgroup.events"), "utf8").includes("populated 0"));
    removeCgroup(this.cgroup);
    rmdirSync(this.mountPoint);
  }

  /** Boots a machine and returns the pid of its systemd. */
  private async boot(name: string): Promise<number> {
    const cgroup = join(this.cgroup, name);
    mkdirSync(cgroup);
    const unshare = ["unshare", "-mnuiCpf", "--kill-child", "sh", BOOT, this.mountPoint, name, SYSTEMD, "--unit=multi-user.target"];
    const { pid } = await this.spawned(["sh", "-c", 'echo $$ > "$0/cgroup.procs" && exec "$@"', cgroup, ...unshare]);
    const isInit = (each: number): boolean => each > 0 && each !== pid && parentOf(each) === pid;
    const members = (folder: string): number[] => readFileSync(join(folder, "cgroup.procs"), "utf8").split("\n").map(Number);
    const scope = join(cgroup, "init.scope");
    return until(`systemd runs on ${name}`, 20_000, () => existsSync(scope) && members(scope).find(isInit));
  }

  /** Spawns a process that is killed when the test process exits, even on a crash. */
  private async spawned(argv: readonly string[]): Promise<{ readonly pid: number; readonly output: () => string }> {
    const child = spawn("setpriv", ["--pdeathsig", "KILL", ...argv], { env: { PATH } });
    this.children.push(child);
    let [output, errors] = ["", ""];
    child.stdout.setEncoding("utf8").on("data", (text: string) => (output += text));
    child.stderr.setEncoding("utf8").on("data", (text: string) => (errors += text));
    await until(`${argv.join(" ")} has started`, 20_000, () => output.startsWith("booted") || child.exitCode !== null);
    if (child.exitCode !== null) throw new Error(`${argv.join(" ")}: ${errors}`);
    return { pid: child.pid as number, output: () => output };
  }

  private plugIn(name: string, pid: number, address: string): void {
    this.pids.set(name, pid);
    ip(this.network, `link add to-${name} type veth peer name eth0 netns ${pid}`, `link set to-${name} master lan up`);
    ip(pid, "link set lo up", `address add ${address}/24 dev eth0`, "link set eth0 up");
  }
}

function ip(pid: number, ...commands: readonly string[]): void {
  execFileSync("nsenter", ["-t", String(pid), "--net", "ip", "-batch", "-"], { input: commands.join("\n"), env: { PATH } });
}

/** Returns a process's network namespace, or undefined if the process has ended. */
function networkOf(pid: string): string | undefined {
  try {
    return readlinkSync(`/proc/${pid}/ns/net`);
  } catch {
    return undefined;
  }
}

function parentOf(pid: number): number {
  return Number(/^PPid:\s+(\d+)/m.exec(readFileSync(`/proc/${pid}/status`, "utf8"))?.[1]);
}

function removeCgroup(folder: string): void {
  for (const each of readdirSync(folder, { withFileTypes: true })) if (each.isDirectory()) removeCgroup(join(folder, each.name));
  rmdirSync(folder);
}
