// A set of IP addresses and networks.

import net from "node:net";
import { PawlError } from "./errors.ts";

/** Keeps one list per family, because an IPv4-mapped address must match the IPv4 ranges, not the IPv6 ones. */
export class AddressSet {
  private readonly v4 = new net.BlockList();
  private readonly v6 = new net.BlockList();

  constructor(ranges: readonly string[], field: string) {
    for (const range of ranges) this.add(range, field);
  }

  private add(range: string, field: string): void {
    const [address = "", bits, ...rest] = range.split("/");
    const family = net.isIP(address);
    const most = family === 4 ? 32 : 128;
    const prefix = bits === undefined ? most : /^\d{1,3}$/.test(bits) ? Number(bits) : -1;
    if (family === 0 || rest.length > 0 || prefix < 0 || prefix > most) {
      const expected = 'expected a range like "10.0.0.0/8" or an address like "::1"';
      throw new PawlError("config", `${field}: ${expected}, got ${JSON.stringify(range)}`, { field });
    }
    if (family === 4) this.v4.addSubnet(address, prefix, "ipv4");
    else this.v6.addSubnet(address, prefix, "ipv6");
  }

  has(address: string): boolean {
    const bare = address.replace(/%.*$/, "");
    if (net.isIPv4(bare)) return this.v4.check(bare, "ipv4");
    // BlockList compares a mapped address (::ffff:a.b.c.d) with ranges of IPv4 by itself.
    return isMapped(bare) ? this.v4.check(bare, "ipv6") : this.v6.check(bare, "ipv6");
  }
}

const mapped = new net.BlockList();
mapped.addSubnet("::ffff:0:0", 96, "ipv6");

function isMapped(address: string): boolean {
  return mapped.check(address, "ipv6");
}
