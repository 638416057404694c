// Converts the user and token forms to request bodies and equivalent commands, and derives user and token statuses.

import { typeable } from "../../base/values.ts";
import { isoOf } from "../editor/draft.ts";
import { EVERY, grantWords, grantsIn } from "./permissions.ts";
import type { AccessToken, User } from "../app/types.ts";

export const ROLES = ["viewer", "submitter", "operator", "admin"];
const DAY_MS = 86_400_000;
const SOON_MS = 30 * DAY_MS;

/** An empty `space` means all namespaces. */
export type Granted = { readonly role: string; readonly space: string };
export type NewUser = Granted & { readonly name: string };
export type NewToken = NewUser & { readonly ends: string; readonly isOwn: boolean };

export function grantOf({ role, space }: Granted): string {
  return `${role}@${space.trim() || EVERY}`;
}

/** Describes the grants, like "May view jobs in reports; may run jobs in shop", or returns the validation error. */
export function mayWords(text: string): string {
  try {
    const words = grantsIn(text).map(grantWords).join("; ");
    return words === "" ? "May not do anything" : words.replace(/^m/, "M");
  } catch (error) {
    return error instanceof Error ? error.message : String(error);
  }
}

function named(name: string): string {
  if (name.trim() === "") throw new Error("Name is required");
  return name.trim();
}

const SECRET_NAME = /^[A-Za-z0-9]([A-Za-z0-9_.-]{0,61}[A-Za-z0-9])?$/;

/** Validated here because the name goes into a URL path, where an invalid one would only produce "not found". */
export function secretName(typed: string): string {
  const name = named(typed);
  if (!SECRET_NAME.test(name)) throw new Error("Name: use up to 63 letters, digits and . _ -, starting and ending with a letter or digit");
  return name;
}

/** Builds the request body. Throws if a field is missing or invalid. */
export function userBody(typed: NewUser): object {
  return { name: named(typed.name), grants: grantsIn(grantOf(typed)) };
}

export function tokenBody(typed: NewToken): object {
  const expires = typed.ends.trim() === "" ? undefined : isoOf(typed.ends);
  if (expires === undefined && typed.ends.trim() !== "") throw new Error("Expires after: enter a duration, like 90d");
  const shared = { name: named(typed.name), ...(expires === undefined ? {} : { expires }) };
  return typed.isOwn ? { ...shared, own: true } : { ...shared, grants: grantsIn(grantOf(typed)) };
}

export function userCommand(typed: NewUser): string {
  return typeable(["pawl", "user", "add", typed.name.trim() || "anna", "--grant", grantOf(typed)]);
}

export function tokenCommand(typed: NewToken): string {
  const ends = isoOf(typed.ends);
  const may = typed.isOwn ? ["--own"] : ["--grant", grantOf(typed)];
  return typeable(["pawl", "token", "add", typed.name.trim() || "ci", ...may, ...(ends === undefined ? [] : ["--expires", ends])]);
}

type Standing = { readonly state: string; readonly word: string };

export function userStanding({ has_password: hasPassword, code_expires_at: code, company }: User, nowMs: number): Standing {
  if (company === true) return { state: "up", word: "Company login" };
  if (hasPassword) return { state: "up", word: "Ready" };
  const isOpen = code !== null && Date.parse(code) > nowMs;
  return isOpen ? { state: "scheduled", word: "Has a code" } : { state: "retrying", word: "Needs a new code" };
}

export function tokenStanding({ expires_at: end }: AccessToken, nowMs: number): Standing {
  const leftMs = end === null ? Infinity : Date.parse(end) - nowMs;
  if (leftMs <= 0) return { state: "down", word: "Expired" };
  return leftMs < SOON_MS ? { state: "retrying", word: "Expires soon" } : { state: "up", word: "Ready" };
}
