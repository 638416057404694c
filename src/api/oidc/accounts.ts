// Maps a verified OIDC identity to a user. Users are looked up by issuer and subject, never by name, so nobody can take over an account by
// choosing a name. The user's row lists only the groups that are mapped to roles, and is rewritten only when that list changes.

import { PawlError } from "../../base/errors.ts";
import { digest } from "../../base/checksum.ts";
import { groupGrantsIn, rowNameOfGroup } from "../../jobs/companygroups.ts";
import type { Principal } from "../../jobs/tables/principals.ts";
import type { ChangeOrigin } from "../../jobs/views.ts";
import { limits } from "../../limits.ts";
import { isPrincipalName } from "../../protocol/access.ts";
import { editableFields, awaitFresh, trustedOrigin, type PrincipalRows } from "../access/principal-changes.ts";
import type { OidcIdentity } from "./provider.ts";

const GROUPS_SHOWN = 10;

/** Throws "forbidden" if the person isn't allowed to log in. A user who has left every mapped group also loses their grants. */
export async function userFor(rows: PrincipalRows, person: OidcIdentity, origin: ChangeOrigin, groupsClaim: string): Promise<Principal> {
  const { backend, people } = rows;
  // The provider omitted the groups, so leave the user's grants unchanged.
  if (person.hasTooManyGroups) {
    const how = "An admin should have it send only the groups that are assigned to Pawl's application";
    throw new PawlError("forbidden", `${person.name} is in too many groups, so the provider sent none. ${how}`);
  }
  const subject = digest(JSON.stringify([person.issuer, person.subject]));
  for (let left: number = limits.changeMergesMax; left > 0; left--) {
    await awaitFresh(backend);
    const row = [...people.all()].find(({ company }) => company?.subject === subject);
    const groups = [...new Set(person.groups)].filter((group) => people.named(rowNameOfGroup(group)) !== undefined).sort();
    if (JSON.stringify(groups) === JSON.stringify(row?.company?.groups ?? [])) {
      if (row === undefined || groups.length === 0) throw noAccess(person, groupsClaim);
      return row;
    }
    if (groups.length > limits.companyGroupsMax) {
      throw new PawlError("forbidden", `${person.name} is in ${groups.length} mapped groups; the limit is ${limits.companyGroupsMax}`);
    }
    if (row === undefined) checkUserLimit(rows);
    const current = row === undefined ? ({ kind: "user", name: freeName(rows, person) } as const) : editableFields(row);
    const value = { ...current, grants: groupGrantsIn(people.all())(groups), company: { subject, groups } };
    const change = { kind: "principal", name: value.name, number: row?.number ?? 0, from: row?.index ?? 0, value } as const;
    await backend.change(change, trustedOrigin(value.name, origin, "company login")).catch((error: unknown) => {
      // Retry if a concurrent login by the same person won the race.
      if (!(error instanceof PawlError) || (error.code !== "conflict" && error.code !== "exists")) throw error;
    });
  }
  throw new PawlError("conflict", `the user ${person.name} keeps changing; try again`);
}

function checkUserLimit({ people }: PrincipalRows): void {
  if ([...people.all()].filter(({ company }) => company !== undefined).length < limits.companyUsersMax) return;
  const how = "An admin can remove users who have left with `pawl user rm`";
  throw new PawlError("forbidden", `Pawl already has ${limits.companyUsersMax} company users, which is the limit. ${how}`);
}

function freeName({ people }: PrincipalRows, { name }: OidcIdentity): string {
  const other = "set login.name_claim to another claim, such as email";
  if (!isPrincipalName(name)) throw new PawlError("forbidden", `"${name}" can't be a user's name in Pawl. An admin can ${other}`);
  const taken = people.named(name);
  if (taken === undefined) return name;
  const holder = taken.company === undefined ? `a local ${taken.kind}` : "another company account";
  const how = `An admin can remove it with \`pawl ${taken.kind} rm ${name}\`, or ${other}`;
  throw new PawlError("forbidden", `the name ${name} already belongs to ${holder}. ${how}`);
}

function noAccess({ name, groups, hasDomain }: OidcIdentity, groupsClaim: string): PawlError {
  if (groups === undefined) {
    const how = hasDomain
      ? 'Google sends no groups. An admin can set login.groups_claim to "hd" and map your domain, or to "email" and map each address'
      : "An admin should check login.groups_claim, login.scopes, and which groups the provider sends to Pawl";
    return new PawlError("forbidden", `${name} has no access, because the provider sent no "${groupsClaim}" claim. ${how}`);
  }
  const shown = groups
    .slice(0, GROUPS_SHOWN)
    .map((group) => JSON.stringify(group.slice(0, limits.groupNameMaxChars)))
    .join(", ");
  const more = groups.length > GROUPS_SHOWN ? ` and ${groups.length - GROUPS_SHOWN} more` : "";
  const how = "Ask an admin to run `pawl access map GROUP --grant ROLE@NAMESPACE`";
  return new PawlError("forbidden", `${name} isn't in any group that has access to Pawl. Your groups: ${shown || "none"}${more}. ${how}`);
}
