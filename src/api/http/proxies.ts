// Finds the caller's address behind reverse proxies. It is used for logs and login backoff, and never grants access.

import type { IncomingHttpHeaders } from "node:http";
import { isIP } from "node:net";
import { AddressSet } from "../../base/address-set.ts";

export const FORWARDED_FOR = "x-forwarded-for";

export class TrustedProxies {
  private readonly addresses: AddressSet | undefined;

  constructor(ranges: readonly string[] = []) {
    this.addresses = ranges.length === 0 ? undefined : new AddressSet(ranges, "api.trusted_proxies");
  }

  has(address: string): boolean {
    return this.addresses !== undefined && isIP(address) !== 0 && this.addresses.has(address);
  }

  /**
   * Each proxy appends the address that it saw, so the rightmost untrusted address is the caller, who could have made up anything to its
   * left. If an entry isn't an address, the proxy that passed it on counts as the caller.
   */
  callerOf(peer: string, headers: IncomingHttpHeaders): string {
    if (!this.has(peer)) return peer;
    const entries = String(headers[FORWARDED_FOR] ?? "").split(",");
    let caller = peer;
    for (const entry of entries.toReversed()) {
      const address = parseEntry(entry.trim());
      if (address === undefined) break;
      caller = address;
      if (!this.has(caller)) break;
    }
    return caller;
  }
}

/** Drops the port that some load balancers add. Rejects an IPv6 zone, which can be any text. */
function parseEntry(entry: string): string | undefined {
  const [, v6, v4] = /^(?:\[(.+)\]|([\d.]+))(?::\d{1,5})?$/.exec(entry) ?? [];
  const address = v6 ?? v4 ?? entry;
  return isIP(address) === 0 || address.includes("%") ? undefined : address.toLowerCase();
}
