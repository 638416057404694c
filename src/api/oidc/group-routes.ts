// Routes that map OIDC groups to grants. A namespace admin sees only the grants in their namespaces, and can't change a group that also has
// grants elsewhere.

import { PawlError } from "../../base/errors.ts";
import { formatInstant } from "../../base/time.ts";
import { groupOfRow, rowNameOfGroup } from "../../jobs/access/company-groups.ts";
import type { Principal } from "../../jobs/access/principals.ts";
import type { Requester } from "../access/authentication.ts";
import { deleted } from "../../protocol/access.ts";
import { awaitFresh, changeWithRetry, type PrincipalRows } from "../access/principals.ts";
import { byName, checkGrants, visibleGrants, canSee } from "../access/user-routes.ts";
import type { Json } from "../present.ts";
import { changes, reads } from "../endpoint.ts";
import { PREFIX, route, type Route } from "../registry.ts";
import { readQuery } from "../schemas.ts";
import * as forms from "../../protocol/access.ts";

export function groupRoutes(rows: PrincipalRows): readonly Route[] {
  const { backend, people } = rows;
  const path = `${PREFIX}/groups`;
  const visibleGroup = (group: string, caller: Requester): Principal => {
    const row = people.named(rowNameOfGroup(group));
    if (row !== undefined && canSee(caller, row)) return row;
    throw new PawlError("not_found", `the group ${group} isn't mapped`, { field: "group" });
  };
  return [
    route({
      ...reads("GET", path, "access:admin", "list"),
      query: readQuery,
      answers: { 200: forms.groups },
      summary: "Lists the groups of the company login that have grants",
      handle: async ({ caller, query }) => {
        const headers = await awaitFresh(backend, query.consistency);
        const groups = [...people.all()].filter((row) => row.kind === "group" && canSee(caller, row));
        return { body: groups.sort(byName).map(presenter(rows, caller)), headers };
      },
    }),
    route({
      ...changes("PUT", `${path}/{group}`, "access:admin", "list"),
      body: forms.mapping,
      answers: { 200: forms.group },
      summary: "Sets the grants of a group of the company login, replacing the ones it had",
      handle: async ({ body: { grants }, param, origin, caller }) => {
        checkGrants(grants);
        const group = param("group");
        const value = { kind: "group", name: rowNameOfGroup(group), grants } as const;
        await changeWithRetry(backend, origin, () => {
          const row = people.named(value.name);
          if (row !== undefined) checkChangeable(row, caller);
          return { kind: "principal", name: group, number: row?.number ?? 0, from: row?.index ?? 0, value };
        });
        return { body: presenter(rows, caller)(visibleGroup(group, caller)) };
      },
    }),
    route({
      ...changes("DELETE", `${path}/{group}`, "access:admin", "list"),
      answers: { 200: deleted },
      summary: "Removes a group's grants, also from members who are logged in",
      handle: async ({ param, origin, caller }) => {
        const group = param("group");
        await changeWithRetry(backend, origin, () => {
          const row = visibleGroup(group, caller);
          checkChangeable(row, caller);
          return { kind: "principal", name: group, number: row.number, from: row.index, value: undefined };
        });
        return { body: { status: "deleted", name: group } };
      },
    }),
  ];
}

/** Throws if the group has a grant that the caller can't give. The leader checks too, but its error could reveal a hidden grant. */
function checkChangeable(row: Principal, { name, rights }: Requester): void {
  if (row.grants.every((grant) => rights.mayGrant(grant))) return;
  throw new PawlError("forbidden", `the group ${groupOfRow(row)} has grants that ${name} can't give; ask an admin of all namespaces`);
}

function presenter({ people }: PrincipalRows, caller: Requester): (row: Principal) => Json {
  const counts = new Map<string, number>();
  for (const { company } of people.all()) for (const group of company?.groups ?? []) counts.set(group, (counts.get(group) ?? 0) + 1);
  return (row) => {
    const group = groupOfRow(row);
    const made = { made_at: formatInstant(row.madeAtMs), made_by: row.madeBy };
    return { group, grants: visibleGrants(caller, row), users: counts.get(group) ?? 0, ...made };
  };
}
