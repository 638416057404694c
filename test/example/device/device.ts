// A device that runs the example gateway, with a disk, clocks and a name server of its own. Nothing outside its process is faked.

import assert from "node:assert/strict";
import { execFileSync, spawnSync } from "node:child_process";
import { mkdirSync, readFileSync, renameSync, rmSync, statfsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { FakeClock } from "../../chaos/fakeclock.ts";
import { DiskFaults } from "../../chaos/shim/diskfaults.ts";
import { until } from "../../support/processes.ts";
import type { StartedCommand, Workspace } from "../workspace.ts";

const DISK_SIZE = "128M";
const BOOT_MAX_MS = 60_000;
/** The mounts are private, so they end with the program. */
const BOOT_SCRIPT = `set -e
mount -o loop disk.img disk
mount --bind resolv.conf /etc/resolv.conf
LD_PRELOAD=$FAULTS exec node --require ${JSON.stringify(join(import.meta.dirname, "uptime.cjs"))} main.js
`;

export class Device {
  private readonly workspace: Workspace;
  private readonly env: Readonly<Record<string, string>>;
  private readonly clock: FakeClock;
  private readonly faults: DiskFaults;
  private readonly boots: StartedCommand[] = [];
  /** How far the trial's true time is ahead of this machine's. */
  private skippedS = 0;
  private clockErrorS = 0;

  constructor(workspace: Workspace, nameServer: string, env: Readonly<Record<string, string>>) {
    this.workspace = workspace;
    this.clock = new FakeClock(this.path("clock"));
    this.faults = new DiskFaults(this.path("faults"));
    const { LD_PRELOAD: clockLibrary, ...clockEnv } = this.clock.env;
    const { LD_PRELOAD: diskLibrary, ...diskEnv } = this.faults.env;
    const own = { FAULTS: `${diskLibrary} ${clockLibrary}`, SKIPPED_FILE: this.path("skipped"), DATA_DIR: "disk/pawl" };
    this.env = { ...env, ...clockEnv, ...diskEnv, ...own };
    workspace.write("boot.sh", BOOT_SCRIPT);
    workspace.write("resolv.conf", `nameserver ${nameServer}\n`);
    mkdirSync(this.path("disk"));
    execFileSync("mkfs.ext4", ["-q", "-m0", "-b4096", "-Elazy_itable_init=0", this.path("disk.img"), DISK_SIZE]);
    this.skip(0);
  }

  get bootCount(): number {
    return this.boots.length;
  }

  /** What the program has printed in all its life. */
  get output(): string {
    return this.boots.map(({ output }) => output).join("\n");
  }

  get adminToken(): string {
    return readFileSync(join(this.disk, "pawl", "admin.token"), "utf8").trim();
  }

  get usedBytes(): number {
    const { blocks, bfree, bsize } = statfsSync(this.disk);
    return (blocks - bfree) * bsize;
  }

  /** Doesn't wait for the program. */
  powerOn(): void {
    this.boots.push(this.workspace.start("unshare --mount sh boot.sh", this.env));
  }

  async printed(text: RegExp): Promise<void> {
    await until(`the device prints ${text}`, BOOT_MAX_MS, () => text.test(this.running.output));
  }

  /** Keeps only what has reached the block device. A kill alone would also keep the writes that were never synced. */
  async cutPower(): Promise<void> {
    const { child, closed } = this.running;
    const images = [this.path("disk.img"), this.path("cut.img")] as const;
    child.kill("SIGSTOP");
    await until("the disk rests", BOOT_MAX_MS, () => spawnSync("cp", images).status === 0 && spawnSync("cmp", images).status === 0);
    child.kill("SIGKILL");
    await closed;
    renameSync(images[1], images[0]);
  }

  /** Lets time pass at once, for both the wall clock and the uptime. */
  skip(seconds: number): void {
    this.skippedS += seconds;
    writeFileSync(this.path("skipped.new"), String(this.skippedS));
    renameSync(this.path("skipped.new"), this.path("skipped"));
    this.setClock(this.clockErrorS);
  }

  setClock(errorS: number): void {
    this.clockErrorS = errorS;
    this.clock.set(this.skippedS + errorS);
  }

  resetClockTo1970(): void {
    this.setClock(-Math.floor(Date.now() / 1_000) - this.skippedS);
  }

  /** Another program takes every free block. */
  fillDisk(): void {
    const script = 'for size in 1M 4k; do dd if=/dev/zero bs=$size >> "$0"; sync -f "$0"; done';
    assert.match(spawnSync("sh", ["-c", script, join(this.disk, "filler")], { encoding: "utf8" }).stderr, /No space left/);
  }

  freeDisk(): void {
    rmSync(join(this.disk, "filler"));
    execFileSync("sync", ["-f", this.disk]);
  }

  delaySyncs(delayMs: number): void {
    const path = this.path("disk");
    this.faults.set([delayMs === Infinity ? { call: "sync", hang: true, path } : { call: "sync", delayMs, path }]);
  }

  /** Nobody restarts the program, so it must never exit. */
  private get running(): StartedCommand {
    const boot = this.boots.at(-1) ?? assert.fail("the device was never on");
    assert.equal(boot.child.exitCode ?? boot.child.signalCode, null, `the program has exited:\n${boot.output}`);
    return boot;
  }

  private get disk(): string {
    return `/proc/${this.running.child.pid}/root${this.path("disk")}`;
  }

  private path(name: string): string {
    return join(this.workspace.project, name);
  }
}
