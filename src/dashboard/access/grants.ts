// Converts the forms for users and tokens into request bodies and CLI commands. Also works out the status of a user or token.

import { DAY_MS } from "../../base/duration.ts";
import { operand, typeable } from "../../base/values.ts";
import { toIsoDuration } from "../editor/draft.ts";
import { ALL_NAMESPACES, describeGrant, parseGrants } from "./permissions.ts";
import type { AccessToken, User } from "../app/types.ts";

export const ROLES = ["viewer", "submitter", "operator", "admin"];
export const TOKEN_ROLES = [...ROLES, "worker:run"];
const SOON_MS = 30 * DAY_MS;

/** An empty `space` means all namespaces. */
export type GrantInput = { readonly role: string; readonly space: string };
export type NewUser = GrantInput & { readonly name: string };
export type NewToken = NewUser & { readonly ends: string; readonly isOwn: boolean };

export function grantOf({ role, space }: GrantInput): string {
  return `${role}@${space.trim() || ALL_NAMESPACES}`;
}

/** Describes the grants, like "May view jobs in reports; may run jobs in shop", or returns the validation error. */
export function explainGrants(text: string): string {
  try {
    const words = parseGrants(text).map(describeGrant).join("; ");
    return words === "" ? "May not do anything" : words.replace(/^m/, "M");
  } catch (error) {
    return error instanceof Error ? error.message : String(error);
  }
}

function requireName(name: string): string {
  if (name.trim() === "") throw new Error("Name is required");
  return name.trim();
}

const SECRET_NAME = /^[A-Za-z0-9]([A-Za-z0-9_.-]{0,61}[A-Za-z0-9])?$/;

/**
 * Validates a secret's name in the browser. The name goes in the URL path, so the server would answer an invalid name with an unhelpful
 * "not found".
 */
export function secretName(input: string): string {
  const name = requireName(input);
  if (!SECRET_NAME.test(name)) throw new Error("Name: use up to 63 letters, digits and . _ -, starting and ending with a letter or digit");
  return name;
}

export function userBody(input: NewUser): object {
  return { name: requireName(input.name), grants: parseGrants(grantOf(input)) };
}

export function tokenBody(input: NewToken): object {
  const expires = input.ends.trim() === "" ? undefined : toIsoDuration(input.ends);
  if (expires === undefined && input.ends.trim() !== "") throw new Error("Expires after: enter a duration, like 90d");
  const shared = { name: requireName(input.name), ...(expires === undefined ? {} : { expires }) };
  return input.isOwn ? { ...shared, own: true } : { ...shared, grants: parseGrants(grantOf(input)) };
}

export function userCommand(input: NewUser): string {
  return typeable(["pawl", "user", "add", operand(input.name.trim() || "anna"), "--grant", grantOf(input)]);
}

export function tokenCommand(input: NewToken): string {
  const ends = toIsoDuration(input.ends);
  const may = input.isOwn ? ["--own"] : ["--grant", grantOf(input)];
  return typeable(["pawl", "token", "add", operand(input.name.trim() || "ci"), ...may, ...(ends === undefined ? [] : ["--expires", ends])]);
}

type StatusBadge = { readonly state: string; readonly word: string };

export function userStatus({ has_password: hasPassword, code_expires_at: code, company }: User, nowMs: number): StatusBadge {
  if (company === true) return { state: "up", word: "Company login" };
  if (hasPassword) return { state: "up", word: "Ready" };
  const isOpen = code !== null && Date.parse(code) > nowMs;
  return isOpen ? { state: "scheduled", word: "Has a code" } : { state: "retrying", word: "Needs a new code" };
}

export function tokenStatus({ expires_at: end }: AccessToken, nowMs: number): StatusBadge {
  const leftMs = end === null ? Infinity : Date.parse(end) - nowMs;
  if (leftMs <= 0) return { state: "down", word: "Expired" };
  return leftMs < SOON_MS ? { state: "retrying", word: "Expires soon" } : { state: "up", word: "Ready" };
}
