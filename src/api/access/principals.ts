// The main thread's copy of all users and tokens, refreshed after every change. The core rechecks permissions against its own state.

import { Rights } from "../../jobs/access.ts";
import type { Principal, PrincipalFields } from "../../jobs/access/principals.ts";
import type { Backend } from "../backend.ts";
import { PawlError } from "../../base/errors.ts";
import type { Change, ChangeOrigin, Consistency } from "../../jobs/views.ts";
import { limits } from "../../limits.ts";
import { read } from "../reading.ts";

/** A user or token with its current rights. Two principals with the same rights have the same `scope`. */
export type KnownPrincipal = {
  readonly row: Principal;
  readonly owner: Principal | undefined;
  readonly rights: Rights;
  readonly scope: string;
};

/** A token with these grants has all of its owner's rights. "admin@*" is safe, since a token can never do more than its owner. */
export const INHERIT_ALL: readonly string[] = ["admin@*"];

export function grantsOf({ row, owner }: Pick<KnownPrincipal, "row" | "owner">): readonly string[] {
  return owner !== undefined && row.grants.join() === INHERIT_ALL.join() ? owner.grants : row.grants;
}

export class PrincipalCache {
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

  /** Returns undefined if the principal, or the token's owner, no longer exists. */
  of(number: number): KnownPrincipal | undefined {
    const cached = this.known.get(number);
    if (cached !== undefined) return cached;
    const row = this.rows.get(number);
    const owner = row?.owner === undefined ? undefined : this.rows.get(row.owner);
    if (row === undefined || (row.owner !== undefined && owner === undefined)) return undefined;
    const holders = [row.grants, ...(owner === undefined ? [] : [owner.grants])];
    const principal = { row, owner, rights: new Rights(...holders), scope: JSON.stringify(holders) };
    this.known.set(number, principal);
    return principal;
  }
}

// Asks the core to change users and tokens.
// (R1) The main thread sees only what this node has applied, so it waits for the node to catch up before and after each change.
// (R2) Users may manage their own password, logins and tokens, within their existing rights. The core would reject these changes unless the
//      user were allowed to grant rights. So the main thread authorizes them itself.

/** Waits for this node to catch up (R1), and returns the response headers that report freshness. */
export async function awaitFresh(backend: Backend, consistency?: Consistency): Promise<Readonly<Record<string, string>>> {
  return (await read(backend, "itself", { kind: "cluster" }, consistency)).headers;
}

/** Returns the origin for a self-service change that the main thread has already authorized (R2). */
export function trustedOrigin(name: string, { from, route }: ChangeOrigin, via: string | undefined): ChangeOrigin {
  return { principal: name, from, route, via };
}

export type PrincipalRows = { readonly backend: Backend; readonly people: PrincipalCache };

export async function createPrincipal({ backend }: PrincipalRows, value: PrincipalFields, origin: ChangeOrigin): Promise<void> {
  await backend.change({ kind: "principal", name: value.name, number: 0, from: 0, value }, origin);
  await awaitFresh(backend);
}

/** Updates a row, retrying on conflict. `next` returns the new fields, or undefined to delete the row. It can throw to abort. */
export async function updatePrincipal(
  { backend, people }: PrincipalRows,
  name: string,
  next: (row: Principal) => PrincipalFields | undefined,
  origin: ChangeOrigin,
): Promise<void> {
  await changeWithRetry(backend, origin, () => {
    const row = people.named(name);
    if (row === undefined) throw unknownName(name);
    return { kind: "principal", name, number: row.number, from: row.index, value: next(row) };
  });
}

/** Builds a change from the latest state and submits it, retrying on conflict (R1). */
export async function changeWithRetry(backend: Backend, origin: ChangeOrigin, next: () => Change): Promise<void> {
  for (let left: number = limits.changeMergesMax; ; left--) {
    await awaitFresh(backend);
    try {
      await backend.change(next(), origin);
      await awaitFresh(backend);
      return;
    } catch (error) {
      if (left === 0 || !(error instanceof PawlError) || error.code !== "conflict") throw error;
    }
  }
}

/** Returns the row without the fields that the core assigns. */
export function editableFields(row: Principal): PrincipalFields {
  const { kind, name, grants, rate, id, hash, expiresAtMs, owner, password, code, loginsFrom, endedLogins, company } = row;
  return { kind, name, grants, rate, id, hash, expiresAtMs, owner, password, code, loginsFrom, endedLogins, ...(company && { company }) };
}

export function unknownName(name: string): PawlError {
  return new PawlError("not_found", `there is no user or token ${name}`, { field: "name" });
}
