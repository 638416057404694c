// Reads a person's name and groups from the claims that a provider sends.

import type { CompanySettings } from "../../base/oidc.ts";

type Claims = Readonly<Record<string, unknown>>;

const NAME_MAX_CHARS = 63;

/** Tries an exact claim name before a dotted path, because some providers use URLs as names. */
function claimAt(claims: Claims, path: string): unknown {
  // Ignore an unverified email address. Some providers let users enter any address, so it could be someone else's.
  if (path === "email" && String(claims["email_verified"]) === "false") return undefined;
  if (Object.hasOwn(claims, path)) return claims[path];
  let value: unknown = claims;
  for (const part of path.split(".")) {
    value = typeof value === "object" && value !== null && Object.hasOwn(value, part) ? (value as Claims)[part] : undefined;
  }
  return value;
}

/** Returns the group names, or undefined if the claim is absent. Accepts a list, a single name, or an object keyed by name. */
export function groupsIn(claims: Claims, { groupsClaim }: Pick<CompanySettings, "groupsClaim">): readonly string[] | undefined {
  const value = claimAt(claims, groupsClaim);
  if (typeof value === "string") return [value];
  if (Array.isArray(value)) return value.filter((each) => typeof each === "string" || typeof each === "number").map(String);
  if (typeof value !== "object" || value === null) return undefined;
  return Object.entries(value)
    .filter(([, held]) => held !== false && held !== null)
    .map(([name]) => name);
}

/** True if Entra ID replaced the groups claim with a link to its API, which it does for users in more than 200 groups. */
export function hasTooManyGroups(claims: Claims, { groupsClaim }: Pick<CompanySettings, "groupsClaim">): boolean {
  return claimAt(claims, `_claim_names.${groupsClaim}`) !== undefined || (groupsClaim === "groups" && claims["hasgroups"] === true);
}

/** Returns a sanitized user name. It is only a label, since users are identified by issuer and subject. */
export function nameIn(claims: Claims, { nameClaim }: Pick<CompanySettings, "nameClaim">): string | undefined {
  const paths = nameClaim === undefined ? ["preferred_username", "email"] : [nameClaim];
  return paths.map((path) => userNameOf(claimAt(claims, path))).find((name) => name !== "");
}

export function userNameOf(value: unknown): string {
  if (typeof value !== "string") return "";
  const plain = value.normalize("NFKD").replaceAll(/\p{M}/gu, "").toLowerCase();
  return plain
    .replaceAll(/[^a-z0-9._@+-]+/g, "-")
    .replace(/^[^a-z0-9]+/, "")
    .slice(0, NAME_MAX_CHARS);
}
