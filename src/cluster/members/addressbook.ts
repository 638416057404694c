// Tracks this node's connected peers and the addresses where members were actually reached.
// (W1) A member's configured API address is only trusted if its configured peer address is the one it was reached at. Settings left over
//      from before a membership change fail this check.
// (W2) A node only trusts its own configured address once a peer has reached it there, or if it is the only member.
// (W3) A node also learns of its own removal from peers, since they may drop it before that log entry reaches it.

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

/** Returns the addresses to dial. The log's membership overrides local settings, unless it is the initial one (index 0). */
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
