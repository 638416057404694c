// Tracks this node's connected peers and the addresses where members were actually reached.
// (W1) A member's configured API address is trusted only if the member was reached at its configured peer address. This check catches
//      settings left over from before a membership change.
// (W2) A node trusts its own configured address only if a peer has reached it there, or if the cluster has no other members.
// (W3) A node may never receive the log entry that removes it, because its peers may disconnect first. So the node can also learn of its
//      removal when a peer rejects its connection.

import { formatAddress, isSameAddress, type Address } from "../../base/address.ts";
import { readAddress, type PeerAddress } from "../../net/address.ts";
import type { LinkIdentity } from "../../net/identity.ts";
import { decodePlace, type Reached } from "./members.ts";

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

  reachedAsListed(): void {
    this.isReachedAsListed = true;
  }

  /** Called when a member rejects this node's connection (W3). */
  refused(reason: string): void {
    this.isRemoved ||= reason === "removed_node";
  }

  identityOf(id: string): LinkIdentity | undefined {
    return this.linked.get(id)?.identity;
  }

  unlinked(members: ReadonlySet<string>): string[] {
    return [...members].filter((id) => id !== this.self.id && !this.linked.has(id));
  }

  /** Returns undefined until the member's address has been confirmed. */
  placeOf(id: string, isAlone: boolean): Reached | undefined {
    const { self } = this;
    if (id === self.id) return isAlone || this.isReachedAsListed ? { peer: self.peer, api: self.api } : undefined; // See W2.
    const found = this.linked.get(id);
    if (found === undefined) return undefined;
    const peer = formatAddress(found.address);
    const { place } = found.identity;
    return { peer, api: place !== undefined && formatAddress(place.address) === peer ? place.api : undefined }; // See W1.
  }
}

/** Returns the addresses to dial. Addresses in the log override local settings, except in the initial membership (index 0). */
export function peersOf(places: ReadonlyMap<string, string>, listed: readonly PeerAddress[], index: number): PeerAddress[] {
  return [...places].flatMap(([id, text]) => {
    const configured = listed.find((member) => member.id === id);
    const fromLog = readAddress(decodePlace(text)?.peer);
    const [first, second] = index === 0 ? [configured ?? fromLog, fromLog] : [fromLog ?? configured, configured];
    if (first === undefined) return [];
    const { host, port } = first;
    return [{ id, host, port, also: second === undefined || isSameAddress(first, second) ? [] : [second] }];
  });
}
