// Users and tokens with their grants and credentials, held in memory and as one cold row each. The admin token isn't among them: it lives
// in a file on each node and has every permission.
// (P1) A principal's number is never reused, so a stored reference can't point to someone else. Names can be reused.
// (P2) A row records the log index of its last change. A command authorized before that change has no effect (access/apply.ts).

import { utf8Bytes, utf8Text } from "../../base/bytes.ts";
import { Rights } from "../access.ts";
import { coldKeys, type ColdRows } from "../tables/cold.ts";

export type Principal = {
  readonly number: number;
  /** The log index of the row's last change (P2). */
  readonly index: number;
  readonly kind: "user" | "token" | "group";
  readonly name: string;
  readonly grants: readonly string[];
  readonly madeAtMs: number;
  readonly madeBy: string;
  /** The rate limit, in requests per second per node. */
  readonly rate?: number | undefined;
  // Tokens only: the lookup id, the hash of the whole token, its expiry, and the user who owns it, if any.
  readonly id?: string | undefined;
  readonly hash?: string | undefined;
  readonly expiresAtMs?: number | undefined;
  readonly owner?: number | undefined;
  // Users only: the password hash, a one-time password reset code, and which logins are still valid.
  readonly password?: string | undefined;
  readonly code?: { readonly hash: string; readonly expiresAtMs: number } | undefined;
  readonly loginsFrom?: number | undefined;
  readonly endedLogins?: readonly { readonly id: string; readonly untilMs: number }[] | undefined;
  /** OIDC users only: a hash of the issuer and subject, plus the user's mapped groups. The groups determine `grants` (H19f). */
  readonly company?: { readonly subject: string; readonly groups: readonly string[] } | undefined;
};

export type PrincipalFields = Omit<Principal, "number" | "index" | "madeAtMs" | "madeBy">;

export class Principals {
  readonly rows = new Map<number, Principal>();
  /** The highest number ever assigned (P1). */
  last = 0;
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

  rightsOf(number: number): Rights | undefined {
    const cached = this.rights.get(number);
    if (cached !== undefined) return cached;
    const row = this.rows.get(number);
    const owner = row?.owner === undefined ? undefined : this.rows.get(row.owner);
    if (row === undefined || (row.owner !== undefined && owner === undefined)) return undefined;
    const computed = new Rights(row.grants, ...(owner === undefined ? [] : [owner.grants]));
    this.rights.set(number, computed);
    return computed;
  }

  /** The log index at which a principal's rights last changed, or 0 if it doesn't exist. */
  indexOf(number: number): number {
    const row = this.rows.get(number);
    const owner = row?.owner === undefined ? row : this.rows.get(row.owner);
    return row === undefined || owner === undefined ? 0 : Math.max(row.index, owner.index);
  }

  put(row: Principal): void {
    this.cold.put(coldKeys.principal(row.number), utf8Bytes(JSON.stringify(row)));
    this.hold(row);
  }

  /** Removing a user also removes their tokens. */
  remove(number: number): void {
    for (const row of this.rows.values()) if (row.owner === number) this.remove(row.number);
    if (!this.rows.delete(number)) return;
    this.cold.del(coldKeys.principal(number));
    this.changed();
  }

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
