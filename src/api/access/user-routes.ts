// Routes for managing users, their grants and their password reset codes.
// (U1) An admin of a namespace sees only the users and grants in that namespace. The admin can't change a user who also has grants outside
//      the admin's namespaces. Otherwise the admin could reset that user's password, log in as the user, and gain those grants.

import { PawlError } from "../../base/errors.ts";
import { formatInstant } from "../../base/time.ts";
import { parseGrant } from "../../jobs/access.ts";
import type { Principal, PrincipalFields } from "../../jobs/access/principals.ts";
import { limits } from "../../limits.ts";
import type { System } from "../../system.ts";
import type { Json } from "../present.ts";
import { changes, reads } from "../endpoint.ts";
import { PREFIX, route, type Route } from "../registry.ts";
import { readQuery } from "../schemas.ts";
import type { Requester } from "./authentication.ts";
import { newCode } from "./credentials.ts";
import * as forms from "../../protocol/access.ts";
import { updatePrincipal, editableFields, awaitFresh, createPrincipal, unknownName, type PrincipalRows } from "./principals.ts";

export function userRoutes(rows: PrincipalRows, system: System): readonly Route[] {
  const path = `${PREFIX}/users`;
  const userPath = `${path}/{user}`;
  return [
    route({
      ...reads("GET", path, "access:admin", "list"),
      summary: "Lists users and their grants, by name",
      answers: { 200: forms.users },
      query: readQuery,
      handle: async ({ caller, query }) => {
        const headers = await awaitFresh(rows.backend, query.consistency);
        const users = [...rows.people.all()].filter((row) => row.kind === "user" && canSee(caller, row));
        return { body: users.sort(byName).map((row) => presentUser(row, caller)), headers };
      },
    }),
    route({
      ...reads("GET", userPath, "access:admin", "list"),
      summary: "Returns a user",
      answers: { 200: forms.user },
      query: readQuery,
      handle: async ({ caller, param, query }) => {
        const headers = await awaitFresh(rows.backend, query.consistency);
        return { body: presentUser(visibleUser(rows, caller, param("user")), caller), headers };
      },
    }),
    route({
      ...changes("POST", path, "access:admin", "list"),
      body: forms.newUser,
      answers: { 201: forms.userCode },
      summary: "Creates a user, and returns a one-time code for setting their password",
      handle: async ({ body: { name, grants = [], rate }, origin }) => {
        checkGrants(grants);
        const { code, hash } = newCode(rows.backend.loginState().epoch);
        const expiresAtMs = system.wallMs() + limits.userCodeMs;
        await createPrincipal(rows, { kind: "user", name, grants, ...(rate && { rate }), code: { hash, expiresAtMs } }, origin);
        return { status: 201, body: presentCode(rows, name, code, hash) };
      },
    }),
    route({
      ...changes("PUT", userPath, "access:admin", "list"),
      body: forms.userChange,
      answers: { 200: forms.user },
      summary: "Updates a user. The given grants replace all existing ones",
      handle: async ({ body: { grants, rate }, param, origin, caller }) => {
        checkGrants(grants ?? []);
        const name = param("user");
        const granted = (row: Principal): PrincipalFields => {
          const fields = editableFields(requireEditable(requireUser(row), caller));
          return grants === undefined
            ? fields
            : { ...requireLocal(fields, "their grants come from their groups (`pawl access map`)"), grants };
        };
        await updatePrincipal(rows, name, (row) => withRate(granted(row), rate), origin);
        return { body: presentUser(visibleUser(rows, caller, name), caller) };
      },
    }),
    route({
      ...changes("DELETE", userPath, "access:admin", "list"),
      summary: "Deletes a user and revokes their tokens and logins",
      answers: { 200: forms.deleted },
      handle: async ({ param, origin, caller }) => {
        const name = param("user");
        await updatePrincipal(rows, name, (row) => void requireEditable(requireUser(row), caller), origin);
        return { body: { status: "deleted", name } };
      },
    }),
    ...loginRoutes(rows, system, userPath),
  ];
}

function loginRoutes(rows: PrincipalRows, system: System, userPath: string): readonly Route[] {
  return [
    route({
      ...changes("POST", `${userPath}/code`, "access:admin", "list"),
      answers: { 201: forms.userCode },
      summary: "Creates a one-time code with which the user sets a new password",
      handle: async ({ param, origin, caller }) => {
        const name = param("user");
        const { code, hash } = newCode(rows.backend.loginState().epoch);
        const made = { hash, expiresAtMs: system.wallMs() + limits.userCodeMs };
        const withCode = (row: Principal): PrincipalFields => {
          return {
            ...requireLocal(editableFields(requireEditable(requireUser(row), caller)), "they can't have a password in Pawl"),
            code: made,
          };
        };
        await updatePrincipal(rows, name, withCode, origin);
        return { status: 201, body: presentCode(rows, name, code, hash) };
      },
    }),
    route({
      ...changes("POST", `${userPath}/logout`, "access:admin", "list"),
      answers: { 200: forms.user },
      summary: "Logs a user out everywhere, such as after a lost laptop. The password stays",
      handle: async ({ param, origin, caller }) => {
        const name = param("user");
        const loggedOut = (row: Principal): PrincipalFields => {
          return {
            ...editableFields(requireEditable(requireUser(row), caller)),
            loginsFrom: (row.loginsFrom ?? 0) + 1,
            endedLogins: undefined,
          };
        };
        await updatePrincipal(rows, name, loggedOut, origin);
        return { body: presentUser(visibleUser(rows, caller, name), caller) };
      },
    }),
  ];
}

/** Rejects OIDC users, because a local password or grant would outlive their company account. */
function requireLocal(fields: PrincipalFields, why: string): PrincipalFields {
  if (fields.company === undefined) return fields;
  throw new PawlError("unprocessable", `${fields.name} logs in with a company account, so ${why}`);
}

/** null removes the rate limit, and undefined leaves it unchanged. */
function withRate(fields: PrincipalFields, rate: number | null | undefined): PrincipalFields {
  return rate === undefined ? fields : { ...fields, rate: rate ?? undefined };
}

/**
 * Builds the response for a new login code. A retry with the same Idempotency-Key gets a null `code`. The original code still works, but we
 * can't resend it because only its hash is stored.
 */
function presentCode({ people }: PrincipalRows, name: string, code: string, hash: string): Json {
  const stored = people.named(name)?.code;
  return { name, code: stored?.hash === hash ? code : null, expires_at: formatInstant(stored?.expiresAtMs ?? 0) };
}

export function checkGrants(grants: readonly string[]): void {
  const wrong = grants.findIndex((text) => parseGrant(text) === undefined);
  if (wrong < 0) return;
  const field = `grants.${wrong}`;
  const how = "write role@namespace, like submitter@reports or viewer@*; roles are viewer, submitter, operator and admin";
  throw new PawlError("unprocessable", `${field}: ${JSON.stringify(grants[wrong])} is not a valid grant; ${how}`, { field });
}

export function byName(a: Principal, b: Principal): number {
  return a.name < b.name ? -1 : 1;
}

export function visibleGrants({ rights }: Requester, { grants }: Pick<Principal, "grants">): readonly string[] {
  return grants.filter((text) => rights.may("access:admin", parseGrant(text)?.namespace ?? "*"));
}

export function canSee(caller: Requester, row: Principal): boolean {
  return caller.rights.may("access:admin", "*") || visibleGrants(caller, row).length > 0;
}

/** Throws if the row is a token. A lookup by name can find either a user or a token, but only users have passwords. */
function requireUser(row: Principal): Principal {
  if (row.kind === "user") return row;
  throw unknownName(row.name);
}

function visibleUser({ people }: PrincipalRows, caller: Requester, name: string): Principal {
  const row = people.named(name);
  if (row?.kind === "user" && canSee(caller, row)) return row;
  throw unknownName(name);
}

/** Throws if the user or token has any grant that the caller isn't allowed to give (U1). */
export function requireEditable(row: Principal, caller: Requester): Principal {
  if (!canSee(caller, row)) throw unknownName(row.name);
  if (row.grants.every((grant) => caller.rights.mayGrant(grant))) return row;
  throw new PawlError("forbidden", `${row.name} has grants that ${caller.name} can't give; ask an admin of all namespaces`);
}

function presentUser(row: Principal, caller: Requester): Json {
  return {
    name: row.name,
    grants: visibleGrants(caller, row),
    rate: row.rate ?? null,
    made_at: formatInstant(row.madeAtMs),
    made_by: row.madeBy,
    has_password: row.password !== undefined,
    code_expires_at: row.code === undefined ? null : formatInstant(row.code.expiresAtMs),
    ...(row.company && { company: true }),
  };
}
