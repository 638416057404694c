// Connects to the mail server using the system resolver, because Nodemailer's resolver would query DNS before /etc/hosts.

import dns from "node:dns";
import { connect, type LookupFunction, type Socket } from "node:net";
import type { Address } from "../../base/address.ts";
import { limits } from "../../limits.ts";
import { realSystem } from "../../system.ts";
import { NameResolver } from "../http/dns.ts";

type ConnectCallback = (error: Error | null, opened?: { readonly connection: Socket }) => void;

/** How long to try each of the server's addresses. Node's default of 250 ms is too short for a distant server. */
const ADDRESS_TIMEOUT_MS = limits.emailConnectTimeoutMs / 4;

/** Errors use Nodemailer's codes so that failures.ts recognizes them. */
export function connector({ host, port }: Address): (options: unknown, done: ConnectCallback) => void {
  // Allow only one lookup at a time, because a hung lookup ties up a thread in the pool that LevelDB uses.
  const names = new NameResolver({ system: realSystem, resolve: dns.lookup, ownMax: 1 });
  const lookup: LookupFunction = (name, options, found) => {
    names.find(name, { ...options, all: true }, (error, addresses) => found(error, error === null ? [...addresses] : []));
  };
  return (_, done) => {
    const socket = connect({ host, port, lookup, autoSelectFamily: true, autoSelectFamilyAttemptTimeout: ADDRESS_TIMEOUT_MS });
    const timer = realSystem.after(limits.emailConnectTimeoutMs, () => socket.destroy(new Error("timed out")));
    const fail = ({ code, message }: NodeJS.ErrnoException): void => {
      timer.cancel();
      done(Object.assign(new Error(message), code === undefined ? { code: "ETIMEDOUT" } : { code: "ESOCKET", originalCode: code }));
    };
    socket.once("error", fail).once("connect", () => {
      timer.cancel();
      done(null, { connection: socket.off("error", fail) });
    });
  };
}
