// Routes for service tokens and personal tokens.
// (T1) A token is returned only once, when it is created.
// - Creating a personal token requires a login, so a stolen token can't be used to create more.

import { PawlError } from "../../base/errors.ts";
import { formatDuration, formatInstant, parseDuration } from "../../base/time.ts";
import type { Principal } from "../../jobs/access/principals.ts";
import { limits } from "../../limits.ts";
import type { System } from "../../system.ts";
import type { Json } from "../present.ts";
import { changes, reads } from "../endpoint.ts";
import { PREFIX, route, type Route } from "../registry.ts";
import { readQuery } from "../schemas.ts";
import { need, type Requester } from "./authentication.ts";
import { newToken } from "./credentials.ts";
import * as forms from "../../protocol/access.ts";
import type { NewTokenBody } from "../../protocol/access.ts";
import {
  awaitFresh,
  createPrincipal,
  grantsOf,
  INHERIT_ALL,
  trustedOrigin,
  unknownName,
  updatePrincipal,
  type PrincipalRows,
} from "./principals.ts";
import { byName, requireEditable, checkGrants, visibleGrants, canSee } from "./user-routes.ts";

export function tokenRoutes(rows: PrincipalRows, system: System): readonly Route[] {
  const path = `${PREFIX}/tokens`;
  const { people } = rows;
  return [
    route({
      ...reads("GET", path, "signed-in", "list"),
      summary: "Lists your own tokens and those whose grants you can give",
      query: readQuery,
      answers: { 200: forms.tokens },
      handle: async ({ caller, query }) => {
        const headers = await awaitFresh(rows.backend, query.consistency);
        const tokens = [...people.all()].filter((row) => row.kind === "token" && (isOwnedBy(row, caller) || canSee(caller, row)));
        return { body: tokens.sort(byName).map((row) => presentToken(rows, row, caller)), headers };
      },
    }),
    route({
      ...changes("POST", path, "signed-in", "list"),
      body: forms.tokenRequest,
      answers: { 201: forms.createdToken },
      summary: "Creates a token for a program, or with `own` a personal one. Only this response contains it",
      handle: async ({ body, caller, origin }) => {
        checkGrants(body.grants ?? []);
        if (body.own === true && people.of(caller.number)?.row.company !== undefined) throw outlivesAccount();
        const { id, token, hash } = newToken();
        const expiresAtMs = system.wallMs() + parseLifetime(body.expires);
        const rate = body.rate === undefined ? {} : { rate: body.rate };
        const value = { kind: "token", id, hash, expiresAtMs, ...rate, ...tokenFields(body, caller) } as const;
        const by =
          body.own === true ? { ...trustedOrigin(caller.name, origin, "login"), key: origin.key, bodyHash: origin.bodyHash } : origin;
        await createPrincipal(rows, value, by);
        const stored = people.named(value.name);
        const secret = stored?.hash === hash ? token : null;
        const response = {
          id: stored?.id ?? id,
          name: value.name,
          expires_at: formatInstant(stored?.expiresAtMs ?? expiresAtMs),
          token: secret,
        };
        return { status: 201, body: response };
      },
    }),
    route({
      ...changes("DELETE", `${path}/{token}`, "signed-in", "list"),
      answers: { 200: forms.deleted },
      summary: "Revokes a token. For a personal token of yours, you can omit the user name",
      handle: async ({ param, caller, origin }) => {
        await awaitFresh(rows.backend);
        const given = param("token");
        const row = people.named(`${caller.name}:${given}`) ?? people.named(given);
        if (row?.kind !== "token") throw unknownName(given);
        const isOwn = isOwnedBy(row, caller);
        const check = (current: Principal): undefined => void (isOwn || requireEditable(current, caller));
        await updatePrincipal(rows, row.name, check, isOwn ? trustedOrigin(caller.name, origin, "login") : origin);
        return { body: { status: "deleted", name: row.name } };
      },
    }),
  ];
}

function outlivesAccount(): PawlError {
  const how = "Use `pawl login` for yourself, and ask an admin for a token for a program";
  return new PawlError("forbidden", `own: a token of your own would outlive your company account. ${how}`, { field: "own" });
}

function isOwnedBy({ owner }: Principal, { number }: Requester): boolean {
  return owner !== undefined && owner === number;
}

function tokenFields({ own, name, grants }: NewTokenBody, caller: Requester): Pick<Principal, "name" | "grants" | "owner"> {
  if (own !== true) {
    need(caller, "access:admin", undefined);
    if (grants !== undefined && grants.length > 0) return { name, grants };
    throw new PawlError("unprocessable", "grants: a token needs at least one grant, like submitter@reports", { field: "grants" });
  }
  if (caller.via !== "login") {
    throw new PawlError("forbidden", "own: a personal token requires a user's login; other tokens need grants", { field: "own" });
  }
  return { name: `${caller.name}:${name}`, grants: grants ?? INHERIT_ALL, owner: caller.number };
}

function parseLifetime(text: string | undefined): number {
  const ms = text === undefined ? limits.tokenDefaultMs : parseDuration(text, "expires");
  if (ms > 0 && ms <= limits.tokenMaxMs) return ms;
  throw new PawlError("unprocessable", `expires: must be at most ${formatDuration(limits.tokenMaxMs)}`, { field: "expires" });
}

function presentToken({ people }: PrincipalRows, row: Principal, caller: Requester): Json {
  const owner = people.of(row.number)?.owner;
  const grants = grantsOf({ row, owner });
  return {
    id: row.id,
    name: row.name,
    owner: owner?.name ?? null,
    grants: isOwnedBy(row, caller) ? grants : visibleGrants(caller, { grants }),
    rate: row.rate ?? null,
    made_at: formatInstant(row.madeAtMs),
    made_by: row.madeBy,
    expires_at: row.expiresAtMs === undefined ? null : formatInstant(row.expiresAtMs),
  };
}
