// Sends the "ready", "watchdog" and "stopping" notifications to systemd. Node has no Unix datagram sockets, so this module runs
// `systemd-notify`. With Pawl's unit file, that costs 15 ms of CPU time every 40 s.
// (D1) Does nothing unless NOTIFY_SOCKET is set.
// (D2) Watchdog pings are sent only while both the core and main threads are responsive. If the pings stop, systemd restarts the node.

import { execFile } from "node:child_process";
import { messageOf, PawlError } from "../../base/errors.ts";
import { limits } from "../../limits.ts";
import { serviceLimits } from "../../limits/services.ts";
import type { Timer } from "../../system.ts";
import type { Context } from "../context.ts";

type ServiceNode = { readonly apiAddress: string; isAnswering(): boolean; stop(): Promise<void> };

/** Number of WATCHDOG=1 pings per watchdog timeout. */
const BEATS = 3;

/** Tells systemd that the node is ready. Returns a wrapper around the node that keeps systemd up to date. */
export function toldToSystemd<T extends ServiceNode>(node: T, { io: { env, system }, complain }: Pick<Context, "io" | "complain">): T {
  const { NOTIFY_SOCKET: socket, PATH: path, WATCHDOG_USEC: watchdogUs } = env;
  if (!socket) return node;
  let hasFailed = false;
  const fail = (error: PawlError): void => {
    if (!hasFailed) complain(error);
    hasFailed = true;
  };
  const options = { env: { PATH: path, NOTIFY_SOCKET: socket }, timeout: serviceLimits.systemdNotifyMs };
  const notify = (...states: readonly string[]): void => {
    try {
      execFile("systemd-notify", states, options, (error) => error && fail(notifyError(error)));
    } catch (cause) {
      // Node.js throws some errors, such as ENOMEM, instead of passing them to the callback.
      fail(new PawlError("unavailable", `can't start systemd-notify to report this node's status: ${messageOf(cause)}`, { cause }));
    }
  };
  let timer: Timer | undefined;
  const beatMs = Number(watchdogUs) / 1_000 / BEATS;
  const beat = (): void => {
    const isAlive = node.isAnswering();
    if (isAlive) notify("WATCHDOG=1");
    timer = system.after(isAlive ? beatMs : Math.min(beatMs, limits.coreAskMs), beat);
  };
  notify("READY=1", `STATUS=API at ${node.apiAddress}`);
  if (beatMs > 0) timer = system.after(beatMs, beat);
  const stop = (): Promise<void> => {
    timer?.cancel();
    notify("STOPPING=1");
    return node.stop();
  };
  return { ...node, stop };
}

function notifyError(cause: Error): PawlError {
  const instead = "put it on the PATH, or set Type=exec and remove WatchdogSec in the unit";
  return new PawlError("unavailable", `can't report this node's status with systemd-notify; ${instead}`, { cause });
}
