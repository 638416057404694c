// Owns: what systemd is told of a node that runs as its service: that it serves, that it lives, that it stops. Node has no datagram
// sockets, so that `systemd-notify` sends it, which comes with each systemd: 15 ms of processor time, every 40 s with our unit.
// (D1) Nothing is done unless systemd asks for it, by NOTIFY_SOCKET.
// (D2) The node lives only while its core thread answers, and this thread has turns: else systemd starts it anew.

import { execFile } from "node:child_process";
import { PawlError } from "../../base/errors.ts";
import { limits } from "../../limits.ts";
import { serviceLimits } from "../../limits/services.ts";
import type { Timer } from "../../system.ts";
import type { Context } from "../context.ts";

/** What is used of a node. */
type Served = { readonly apiAddress: string; isAnswering(): boolean; stop(): Promise<void> };

/** WATCHDOG=1 is said three times before systemd loses patience. */
const BEATS = 3;

/** The node, which tells systemd from now on how it is. */
export function toldToSystemd<T extends Served>(node: T, { io: { env, system }, complain }: Pick<Context, "io" | "complain">): T {
  const { NOTIFY_SOCKET: socket, PATH: path, WATCHDOG_USEC: patience } = env;
  if (!socket) return node;
  let hasFailed = false;
  const tell = (...states: readonly string[]): void => {
    execFile("systemd-notify", states, { env: { PATH: path, NOTIFY_SOCKET: socket }, timeout: serviceLimits.systemdNotifyMs }, (error) => {
      if (error !== null && !hasFailed) complain(untold(error));
      hasFailed ||= error !== null;
    });
  };
  let timer: Timer | undefined;
  const beatMs = Number(patience) / 1_000 / BEATS;
  const beat = (): void => {
    const lives = node.isAnswering();
    if (lives) tell("WATCHDOG=1");
    timer = system.after(lives ? beatMs : Math.min(beatMs, limits.coreAskMs), beat);
  };
  tell("READY=1", `STATUS=API at ${node.apiAddress}`);
  if (beatMs > 0) timer = system.after(beatMs, beat);
  const stop = (): Promise<void> => {
    timer?.cancel();
    tell("STOPPING=1");
    return node.stop();
  };
  return { ...node, stop };
}

function untold(cause: Error): PawlError {
  const instead = "put it on the PATH, or set Type=exec and remove WatchdogSec in the unit";
  return new PawlError("unavailable", `can't report this node's status with systemd-notify; ${instead}`, { cause });
}
