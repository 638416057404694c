// What the health check says about an upgrade in progress: members on different builds, and holds on the state version.

import { NEWEST_STATE_VERSION } from "../../base/state-versions.ts";
import { joinWithAnd } from "../../base/values.ts";
import type { Finding, HealthFacts, MemberFacts } from "./facts.ts";

type Match = Pick<Finding, "text"> & Partial<Pick<Finding, "subject" | "command">>;

function namesOf(members: readonly MemberFacts[]): string {
  return joinWithAnd(members.map(({ id }) => id));
}

export function differentVersions({ members }: HealthFacts): Match[] {
  const known = members.filter(({ version }) => version);
  const hasOneNumber = new Set(known.map(({ version }) => version)).size === 1;
  // A hold hides which state version a member's build has.
  const builds = hasOneNumber
    ? Map.groupBy(
        known.filter(({ heldVersion }) => heldVersion === undefined),
        ({ stateVersion }) => `state version ${stateVersion}`,
      )
    : Map.groupBy(known, ({ version }) => version);
  const lists = [...builds].map(([build, group]) => `${build} on ${namesOf(group)}`);
  return builds.size > 1 ? [{ text: `members run different versions (${lists.join(", ")})` }] : [];
}

export function versionHolds({ members, stateVersion = 0 }: HealthFacts): Match[] {
  return [...Map.groupBy(members, ({ heldVersion }) => heldVersion)].flatMap(([version, group]) => {
    if (version === undefined) return [];
    const text = `PAWL_CLUSTER_MAX_STATE_VERSION on ${namesOf(group)} ${holdText(version, stateVersion)}`;
    return [{ subject: String(version), text, command: `pawl node settings ${group[0]?.id}` }];
  });
}

/** Continues a sentence that begins with the setting's name. */
export function holdText(heldVersion: number, stateVersion: number): string {
  if (stateVersion > heldVersion) {
    return `came too late: the data already has state version ${stateVersion}, so a rollback to ${heldVersion} needs a backup`;
  }
  const effect = heldVersion < NEWEST_STATE_VERSION ? "so newer features wait until you remove it" : "which no earlier release can read";
  return `holds the data at state version ${heldVersion}, ${effect}`;
}
