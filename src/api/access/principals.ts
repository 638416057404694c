// Owns: users and tokens as the face knows them: all of them, since the core tells it after each change. What they may do is decided by
// the core once more, from the state that it has applied.

import { Rights } from "../../jobs/access.ts";
import type { Principal } from "../../jobs/tables/principals.ts";
import type { Backend } from "../backend.ts";

/** Somebody and what he may do now; `scope` is the same text for the same rights. */
export type KnownPrincipal = {
  readonly row: Principal;
  readonly owner: Principal | undefined;
  readonly rights: Rights;
  readonly scope: string;
};

/** Of a user's own token that may do all that he may: what both allow together is his. */
export const ALL_OF_HIS: readonly string[] = ["admin@*"];

/** What somebody may do, as it is told to people. */
export function grantsOf({ row, owner }: Pick<KnownPrincipal, "row" | "owner">): readonly string[] {
  return owner !== undefined && row.grants.join() === ALL_OF_HIS.join() ? owner.grants : row.grants;
}

export class People {
  /** How often they have changed. */
  changes = 0;
  private rows = new Map<number, Principal>();
  private byId = new Map<string, Principal>();
  private byName = new Map<string, Principal>();
  private readonly known = new Map<number, KnownPrincipal>();

  constructor(backend: Backend) {
    backend.watchPrincipals((rows) => {
      this.rows = new Map(rows.map((row) => [row.number, row]));
      this.byId = new Map(rows.flatMap((row) => (row.id === undefined ? [] : [[row.id, row]])));
      this.byName = new Map(rows.map((row) => [row.name, row]));
      this.known.clear();
      this.changes++;
    });
  }

  all(): Iterable<Principal> {
    return this.rows.values();
  }

  named(name: string): Principal | undefined {
    return this.byName.get(name);
  }

  withId(id: string): Principal | undefined {
    return this.byId.get(id);
  }

  /** Undefined when there is no such one any more, or nobody whose token it was. */
  of(number: number): KnownPrincipal | undefined {
    const present = this.known.get(number);
    if (present !== undefined) return present;
    const row = this.rows.get(number);
    const owner = row?.owner === undefined ? undefined : this.rows.get(row.owner);
    if (row === undefined || (row.owner !== undefined && owner === undefined)) return undefined;
    const holders = [row.grants, ...(owner === undefined ? [] : [owner.grants])];
    const made = { row, owner, rights: new Rights(...holders), scope: JSON.stringify(holders) };
    this.known.set(number, made);
    return made;
  }
}
