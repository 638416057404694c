// Owns: whose a node's number was before, since workers come and go under ever new names and numbers are used again (nodes.ts, N1): records
// of the history tell the node by its number.
// - The newest of them are kept, in memory and as cold rows; of a record that is older than these nobody knows the node.

import { limits } from "../../limits.ts";
import { utf8Bytes, utf8Text } from "../../base/bytes.ts";
import { coldKeys, type ColdRows } from "./cold.ts";

/** `until`: the newest record of the history when it lost its number. */
type Former = { readonly number: number; readonly until: number; readonly id: string };

export class FormerNodes {
  private readonly cold: ColdRows;
  /** The oldest first. */
  private readonly all: Former[] = [];
  private readonly byNumber = new Map<number, Former[]>();

  constructor(cold: ColdRows) {
    this.cold = cold;
  }

  add(former: Former): void {
    this.cold.put(coldKeys.formerNode(former.until, former.number), utf8Bytes(former.id));
    this.keep(former);
    if (this.all.length <= limits.formerNodesMax) return;
    const { number, until } = this.all.shift() as Former;
    this.cold.del(coldKeys.formerNode(until, number));
    const left = (this.byNumber.get(number) as Former[]).slice(1);
    if (left.length === 0) this.byNumber.delete(number);
    else this.byNumber.set(number, left);
  }

  private keep(former: Former): void {
    this.all.push(former);
    const ofNumber = this.byNumber.get(former.number);
    if (ofNumber === undefined) this.byNumber.set(former.number, [former]);
    else ofNumber.push(former);
  }

  /** Rows come in the order of their keys, which is that in which they were added. */
  restore(key: string, value: Uint8Array): void {
    const [until = "", number = ""] = key.split("/");
    this.keep({ until: Number.parseInt(until, 16), number: Number.parseInt(number, 16), id: utf8Text(value) });
  }

  /** Who had this number when a record was written; undefined when its present holder had. */
  at(number: number, ordinal: number): string | undefined {
    return this.byNumber.get(number)?.find(({ until }) => ordinal <= until)?.id;
  }
}
