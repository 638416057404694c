// Owns: changes of the rows of users and tokens on their way to the core.
// (R1) The face sees rows as its core has applied them: before one is changed, and after, it waits until that is what the cluster has.
// (R2) What somebody does to his own (a password, a login, a token that may do no more than he) is vouched for by the face, which knows who
//      he is: the core asks for the right to grant, which he need not have.

import { PawlError } from "../../base/errors.ts";
import type { Principal, PrincipalFields } from "../../jobs/tables/principals.ts";
import type { Change, ChangeOrigin, Consistency } from "../../jobs/views.ts";
import { limits } from "../../limits.ts";
import type { Backend } from "../backend.ts";
import { read } from "../reading.ts";
import type { People } from "./principals.ts";

/** (R1) Returns the headers that say how fresh the rows are. */
export async function fresh(backend: Backend, consistency?: Consistency): Promise<Readonly<Record<string, string>>> {
  return (await read(backend, "itself", { kind: "cluster" }, consistency)).headers;
}

/** (R2) */
export function vouched(name: string, { from, route }: ChangeOrigin, via: string | undefined): ChangeOrigin {
  return { principal: name, from, route, via };
}

export type PrincipalRows = { readonly backend: Backend; readonly people: People };

export async function make({ backend }: PrincipalRows, value: PrincipalFields, origin: ChangeOrigin): Promise<void> {
  await backend.change({ kind: "principal", name: value.name, number: 0, from: 0, value }, origin);
  await fresh(backend);
}

/** As often as others change it too. `next` answers what is to become of it, nothing to take it away; it throws to refuse. */
export async function change(
  { backend, people }: PrincipalRows,
  name: string,
  next: (row: Principal) => PrincipalFields | undefined,
  origin: ChangeOrigin,
): Promise<void> {
  await merged(backend, origin, () => {
    const row = people.named(name);
    if (row === undefined) throw unknownName(name);
    return { kind: "principal", name, number: row.number, from: row.index, value: next(row) };
  });
}

/** Makes a change from the newest state, and again when somebody else was faster (R1). */
export async function merged(backend: Backend, origin: ChangeOrigin, next: () => Change): Promise<void> {
  for (let left: number = limits.changeMergesMax; ; left--) {
    await fresh(backend);
    try {
      await backend.change(next(), origin);
      await fresh(backend);
      return;
    } catch (error) {
      if (left === 0 || !(error instanceof PawlError) || error.code !== "conflict") throw error;
    }
  }
}

/** All but what the core says of a row. */
export function fieldsOf(row: Principal): PrincipalFields {
  const { kind, name, grants, rate, id, hash, expiresAtMs, owner, password, code, loginsFrom, endedLogins, company } = row;
  return { kind, name, grants, rate, id, hash, expiresAtMs, owner, password, code, loginsFrom, endedLogins, ...(company && { company }) };
}

export function unknownName(name: string): PawlError {
  return new PawlError("not_found", `there is no user or token ${name}`, { field: "name" });
}
