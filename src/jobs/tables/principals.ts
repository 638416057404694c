// Owns: users and tokens: who they are, what they were granted, and by what they are known. Few, so all are in memory; each is a cold row.
// The admin's token is none of them: it is in a file of each node, and may do everything.
// (P1) A number is never used again, so that what is remembered of somebody is of nobody else. A name may be.
// (P2) A row says at which entry it last changed: what was judged by an older one does not count (apply/applyaccess.ts).

import { utf8Bytes, utf8Text } from "../../base/bytes.ts";
import { Rights } from "../access.ts";
import { coldKeys, type ColdRows } from "./cold.ts";

export type Principal = {
  readonly number: number;
  /** Log index of its newest change (P2). */
  readonly index: number;
  readonly kind: "user" | "token" | "group";
  readonly name: string;
  readonly grants: readonly string[];
  readonly madeAtMs: number;
  readonly madeBy: string;
  /** Requests a second at each node. */
  readonly rate?: number | undefined;
  // Of tokens: by which it is looked up, the hash of all of it, until when it is good, and whose it is if it is a user's.
  readonly id?: string | undefined;
  readonly hash?: string | undefined;
  readonly expiresAtMs?: number | undefined;
  readonly owner?: number | undefined;
  // Of users: the hash of the password, a code that is good once for a new one, and which logins count.
  readonly password?: string | undefined;
  readonly code?: { readonly hash: string; readonly expiresAtMs: number } | undefined;
  readonly loginsFrom?: number | undefined;
  readonly endedLogins?: readonly { readonly id: string; readonly untilMs: number }[] | undefined;
  /** Of a user with a company login: a hash of issuer and subject, and the mapped groups. Apply derives `grants` from these (H19f). */
  readonly company?: { readonly subject: string; readonly groups: readonly string[] } | undefined;
};

/** What callers set of one. */
export type PrincipalFields = Omit<Principal, "number" | "index" | "madeAtMs" | "madeBy">;

export class Principals {
  readonly rows = new Map<number, Principal>();
  /** The highest number that was ever given (P1). */
  last = 0;
  /** How often a row was changed. */
  changes = 0;
  private readonly cold: ColdRows;
  private readonly rights = new Map<number, Rights>();

  constructor(cold: ColdRows) {
    this.cold = cold;
  }

  named(name: string): Principal | undefined {
    for (const row of this.rows.values()) if (row.name === name) return row;
    return undefined;
  }

  /** What somebody may do now; undefined when there is no such one any more. */
  rightsOf(number: number): Rights | undefined {
    const known = this.rights.get(number);
    if (known !== undefined) return known;
    const row = this.rows.get(number);
    const owner = row?.owner === undefined ? undefined : this.rows.get(row.owner);
    if (row === undefined || (row.owner !== undefined && owner === undefined)) return undefined;
    const made = new Rights(row.grants, ...(owner === undefined ? [] : [owner.grants]));
    this.rights.set(number, made);
    return made;
  }

  /** The entry at which the rights of somebody last changed; 0 when there is no such one. */
  indexOf(number: number): number {
    const row = this.rows.get(number);
    const owner = row?.owner === undefined ? row : this.rows.get(row.owner);
    return row === undefined || owner === undefined ? 0 : Math.max(row.index, owner.index);
  }

  put(row: Principal): void {
    this.cold.put(coldKeys.principal(row.number), utf8Bytes(JSON.stringify(row)));
    this.hold(row);
  }

  /** With the tokens that are a user's own. */
  remove(number: number): void {
    for (const row of this.rows.values()) if (row.owner === number) this.remove(row.number);
    if (!this.rows.delete(number)) return;
    this.cold.del(coldKeys.principal(number));
    this.changed();
  }

  /** Load: a row as it was stored. */
  restore(value: Uint8Array): void {
    this.hold(JSON.parse(utf8Text(value)) as Principal);
  }

  private hold(row: Principal): void {
    this.rows.set(row.number, row);
    this.last = Math.max(this.last, row.number);
    this.changed();
  }

  private changed(): void {
    this.changes++;
    this.rights.clear();
  }
}
