// Owns: why this machine does not let a program listen, as its owner is told.

import { formatAddress, type Address } from "./address.ts";
import { PawlError, messageOf } from "./errors.ts";

const advice: Readonly<Record<string, string>> = {
  EADDRINUSE: "another process is using this port; stop it or choose another port",
  EADDRNOTAVAIL: "this machine has no interface with this address; check the address",
  EACCES: "ports below 1024 require privileges; choose a higher port",
};

/** `what`: for whom, like "links". */
export function cannotListen(what: string, address: Address, cause: unknown): PawlError {
  const code = cause instanceof Error && "code" in cause ? String(cause.code) : messageOf(cause);
  const next = advice[code] ?? "check this node's address in the configuration";
  return new PawlError("config", `can't listen for ${what} on ${formatAddress(address)}: ${code}; ${next}`, { cause });
}
