// Simulates group mappings and OIDC logins, and checks I29: after every entry, each OIDC user has exactly their groups' grants. Every
// replica is compared with the reference state, so I29 is also checked after restarts and snapshot installs.

import { rowNameOfGroup } from "../../src/jobs/access/company-groups.ts";
import type { State } from "../../src/jobs/state.ts";
import type { PrincipalFields } from "../../src/jobs/access/principals.ts";
import type { Change } from "../../src/jobs/views.ts";
import { demand } from "./oracle.ts";
import type { World } from "./world.ts";

const GROUPS = ["data", "ops"] as const;
const GRANTS = ["admin@*", "admin@reports", "viewer@*"] as const;

/**
 * Returns a random change: a group mapping, a login or a removal. `state` may be stale. Each login deliberately carries grants of its own,
 * which Pawl must ignore.
 */
export function groupChange(world: World, state: State | undefined): Change {
  const [grants, person] = [[world.pick(GRANTS)], world.pick(["anna", "ben"])];
  const value: PrincipalFields = world.chance(0.6)
    ? { kind: "group", name: rowNameOfGroup(world.pick(GROUPS)), grants }
    : { kind: "user", name: person, grants, company: { subject: person, groups: GROUPS.filter(() => world.chance(0.7)) } };
  const row = state?.principals.named(value.name);
  const isRemoved = row !== undefined && world.chance(0.4);
  return { kind: "principal", name: value.name, number: row?.number ?? 0, from: row?.index ?? 0, value: isRemoved ? undefined : value };
}

export function grantsFollowGroups({ principals }: State, index: number): void {
  for (const { name, grants, company } of principals.rows.values()) {
    if (company === undefined) continue;
    const due = new Set(company.groups.flatMap((group) => principals.named(rowNameOfGroup(group))?.grants ?? []));
    const isRight = grants.length === due.size && grants.every((grant) => due.has(grant));
    demand(isRight, "I29", `at ${index}, ${name} has [${grants.join()}], but their groups give [${[...due].join()}]`);
  }
}
