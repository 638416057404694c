// Turns listen errors into messages that suggest a fix.

import { formatAddress, type Address } from "./address.ts";
import { PawlError, messageOf } from "./errors.ts";

const advice: Readonly<Record<string, string>> = {
  EADDRINUSE: "another process is using this port; stop it or choose another port",
  EADDRNOTAVAIL: "this machine has no interface with this address; check the address",
  EACCES: "ports below 1024 require privileges; choose a higher port",
};

/** `what` names the listener's purpose, such as "links". */
export function cannotListen(what: string, address: Address, cause: unknown): PawlError {
  const code = cause instanceof Error && "code" in cause ? String(cause.code) : messageOf(cause);
  const next = advice[code] ?? "check this node's address in the configuration";
  return new PawlError("config", `can't listen for ${what} on ${formatAddress(address)}: ${code}; ${next}`, { cause });
}
