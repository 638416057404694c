// A node's notifications to systemd, recorded by a fake `systemd-notify` script.

import assert from "node:assert/strict";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import { toldToSystemd } from "../../src/cli/daemon/systemd-notify.ts";
import { limits } from "../../src/limits.ts";
import { realSystem } from "../../src/system.ts";
import { until } from "../support/processes.ts";
import { folder } from "./helpers.ts";

class Service {
  isAnswering = true;
  stops = 0;
  readonly complaints: unknown[] = [];
  readonly told: string;
  readonly node: { readonly apiAddress: string; isAnswering(): boolean; stop(): Promise<void> };
  private next: { readonly delayMs: number; readonly run: () => void } | undefined;

  constructor(t: TestContext, env: Readonly<Record<string, string>>, hasCommand = true) {
    const dir = folder(t);
    this.told = join(dir, "told");
    const script = `#!/bin/sh\necho "$NOTIFY_SOCKET $*" >> ${this.told}\n`;
    if (hasCommand) writeFileSync(join(dir, "systemd-notify"), script, { mode: 0o755 });
    const after = (delayMs: number, run: () => void): { cancel(): void } => {
      this.next = { delayMs, run };
      return { cancel: () => (this.next = undefined) };
    };
    const sink = { write: () => undefined };
    const io = { stdout: sink, stderr: sink, env: { PATH: dir, ...env }, system: { ...realSystem, after }, input: async function* () {} };
    const stop = async (): Promise<void> => void this.stops++;
    const node = { apiAddress: "http://127.0.0.1:7500", isAnswering: () => this.isAnswering, stop };
    this.node = toldToSystemd(node, { io, complain: (error) => void this.complaints.push(error) });
  }

  /** Fires the pending timer and returns its delay. */
  tick(): number | undefined {
    const due = this.next;
    this.next = undefined;
    due?.run();
    return due?.delayMs;
  }

  async hears(...lines: readonly string[]): Promise<void> {
    const read = (): string[] => (existsSync(this.told) ? readFileSync(this.told, "utf8").split("\n").slice(0, -1) : []);
    await until(`${lines.length} messages`, 10_000, () => read().length >= lines.length);
    assert.deepEqual(
      read(),
      lines.map((line) => `/run/n ${line}`),
    );
  }
}

const READY = "READY=1 STATUS=API at http://127.0.0.1:7500";

test("systemd gets READY, watchdog pings while the core thread responds, and STOPPING (D2)", async (t) => {
  const service = new Service(t, { NOTIFY_SOCKET: "/run/n", WATCHDOG_USEC: "120000000" });
  await service.hears(READY);
  assert.equal(service.tick(), 40_000);
  await service.hears(READY, "WATCHDOG=1");
  service.isAnswering = false;
  assert.equal(service.tick(), 40_000);
  assert.equal(service.tick(), limits.coreAskMs, "it looks again soon");
  service.isAnswering = true;
  service.tick();
  await service.hears(READY, "WATCHDOG=1", "WATCHDOG=1");
  await service.node.stop();
  await service.hears(READY, "WATCHDOG=1", "WATCHDOG=1", "STOPPING=1");
  assert.deepEqual([service.tick(), service.stops, service.complaints], [undefined, 1, []]);
});

test("there are no pings without a watchdog, and no messages without NOTIFY_SOCKET (D1)", async (t) => {
  const plain = new Service(t, { NOTIFY_SOCKET: "/run/n" });
  await plain.hears(READY);
  assert.equal(plain.tick(), undefined);
  const alone = new Service(t, { WATCHDOG_USEC: "120000000" });
  assert.equal(alone.tick(), undefined);
  await alone.node.stop();
  assert.equal(existsSync(alone.told), false);
});

test("a failure to notify systemd is reported once, with a fix", async (t) => {
  const service = new Service(t, { NOTIFY_SOCKET: "/run/n", WATCHDOG_USEC: "3000000" }, false);
  await until("a complaint", 10_000, () => service.complaints.length > 0);
  service.tick();
  await service.node.stop();
  assert.match(String(service.complaints), /systemd-notify; put it on the PATH/);
  assert.equal(service.complaints.length, 1);
});

test("a node goes on if the kernel refuses to start systemd-notify", async (t) => {
  // Node.js throws E2BIG at once, as it does ENOMEM, instead of passing it to the callback.
  const service = new Service(t, { NOTIFY_SOCKET: "n".repeat(2 ** 22), WATCHDOG_USEC: "3000000" });
  assert.equal(service.tick(), 1_000);
  await service.node.stop();
  assert.equal(service.stops, 1);
  assert.equal(service.complaints.length, 1);
  assert.match(String(service.complaints), /can't start systemd-notify.*E2BIG/);
});
