// Owns: who is linked with this node, and where the members of the cluster are reached as far as it knows: by its links, and of itself by
// what the others found. What a leader makes of it is members.ts's.
// (W1) What decides is where a member was reached. What its settings say besides, the address of its API, is believed when they name the
//      very address at which it was reached: settings that a change of the members left behind name another one.
// (W2) Of itself a node knows it from the others: one of them reached it where its settings list it. One that is alone asks nobody.
// (W3) So it is with its own removal: others may turn to the membership without it before the log brings it here, and then it never does.

import { formatAddress, isSameAddress, type Address } from "../../base/address.ts";
import { readAddress, type PeerAddress } from "../../net/address.ts";
import type { LinkIdentity } from "../../net/identity.ts";
import { decodePlace, type Reached } from "./members.ts";

/** This node by its own settings. */
export type Self = { readonly id: string; readonly peer: string; readonly api: string };

export class Whereabouts {
  private readonly self: Self;
  private readonly linked = new Map<string, { readonly identity: LinkIdentity; readonly address: Address }>();
  private isReachedAsListed = false;
  isRemoved = false;

  constructor(self: Self) {
    this.self = self;
  }

  found(id: string, identity: LinkIdentity, address: Address): void {
    this.linked.set(id, { identity, address });
    this.isRemoved = false;
  }

  lost(id: string): void {
    this.linked.delete(id);
  }

  /** Another node reached this one where its settings list it. */
  reachedAsListed(): void {
    this.isReachedAsListed = true;
  }

  /** A member does not let this node in (W3). */
  refused(reason: string): void {
    this.isRemoved ||= reason === "removed_node";
  }

  /** What a node that is linked says of itself. */
  identityOf(id: string): LinkIdentity | undefined {
    return this.linked.get(id)?.identity;
  }

  /** Undefined while nothing is known. */
  placeOf(id: string, isAlone: boolean): Reached | undefined {
    const { self } = this;
    if (id === self.id) return isAlone || this.isReachedAsListed ? { peer: self.peer, api: self.api } : undefined; // (W2)
    const found = this.linked.get(id);
    if (found === undefined) return undefined;
    const peer = formatAddress(found.address);
    const { place } = found.identity;
    return { peer, api: place !== undefined && formatAddress(place.address) === peer ? place.api : undefined }; // (W1)
  }
}

/**
 * Where the members are looked for: where the log's membership has them, and else where this node's own settings do. As long as nobody
 * changed what the settings name (index 0) it is the other way round.
 */
export function peersOf(places: ReadonlyMap<string, string>, listed: readonly PeerAddress[], index: number): PeerAddress[] {
  return [...places].flatMap(([id, text]) => {
    const own = listed.find((member) => member.id === id);
    const told = readAddress(decodePlace(text)?.peer);
    const [first, second] = index === 0 ? [own ?? told, told] : [told ?? own, own];
    if (first === undefined) return [];
    const { host, port } = first;
    return [{ id, host, port, also: second === undefined || isSameAddress(first, second) ? [] : [second] }];
  });
}
