// Routes for service tokens and personal tokens.
// (T1) A token is returned only once, when it is created.
// - Creating a personal token requires a login, so a stolen token can't be used to create more.

import { PawlError } from "../../base/errors.ts";
import { formatDuration, formatInstant, parseDuration } from "../../base/time.ts";
import type { Principal } from "../../jobs/tables/principals.ts";
import { limits } from "../../limits.ts";
import type { System } from "../../system.ts";
import type { Json } from "../present.ts";
import { changes, reads } from "../endpoint.ts";
import { PREFIX, route, type Route } from "../registry.ts";
import { readQuery } from "../schemas.ts";
import { need, type Requester } from "./authentication.ts";
import { newToken } from "./credentials.ts";
import * as forms from "./schemas.ts";
import type { NewTokenBody } from "./schemas.ts";
import { ALL_OF_HIS, grantsOf } from "./principals.ts";
import { change, fresh, make, unknownName, vouched, type PrincipalRows } from "./principal-changes.ts";
import { byName, changeable, checkGrants, grantsSeen, sees } from "./user-routes.ts";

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
        const headers = await fresh(rows.backend, query.consistency);
        const tokens = [...people.all()].filter((row) => row.kind === "token" && (isOf(row, caller) || sees(caller, row)));
        return { body: tokens.sort(byName).map((row) => presentToken(rows, row, caller)), headers };
      },
    }),
    route({
      ...changes("POST", path, "signed-in", "list"),
      body: forms.newOwnOrService,
      answers: { 201: forms.madeToken },
      summary: "Creates a token for a program, or with `own` a personal one. Only this response contains it",
      handle: async ({ body, caller, origin }) => {
        checkGrants(body.grants ?? []);
        if (body.own === true && people.of(caller.number)?.row.company !== undefined) throw outlivesAccount();
        const { id, token, hash } = newToken();
        const expiresAtMs = system.wallMs() + validFor(body.expires);
        const rate = body.rate === undefined ? {} : { rate: body.rate };
        const value = { kind: "token", id, hash, expiresAtMs, ...rate, ...placeOf(body, caller) } as const;
        const by = body.own === true ? { ...vouched(caller.name, origin, "login"), key: origin.key, bodyHash: origin.bodyHash } : origin;
        await make(rows, value, by);
        const kept = people.named(value.name);
        const told = kept?.hash === hash ? token : null;
        const body_ = { id: kept?.id ?? id, name: value.name, expires_at: formatInstant(kept?.expiresAtMs ?? expiresAtMs), token: told };
        return { status: 201, body: body_ };
      },
    }),
    route({
      ...changes("DELETE", `${path}/{token}`, "signed-in", "list"),
      answers: { 200: forms.deleted },
      summary: "Revokes a token. For a personal token of yours, you can omit the user name",
      handle: async ({ param, caller, origin }) => {
        await fresh(rows.backend);
        const given = param("token");
        const row = people.named(`${caller.name}:${given}`) ?? people.named(given);
        if (row?.kind !== "token") throw unknownName(given);
        const isOwn = isOf(row, caller);
        const check = (present: Principal): undefined => void (isOwn || changeable(present, caller));
        await change(rows, row.name, check, isOwn ? vouched(caller.name, origin, "login") : origin);
        return { body: { status: "deleted", name: row.name } };
      },
    }),
  ];
}

function outlivesAccount(): PawlError {
  const how = "Use `pawl login` for yourself, and ask an admin for a token for a program";
  return new PawlError("forbidden", `own: a token of your own would outlive your company account. ${how}`, { field: "own" });
}

function isOf({ owner }: Principal, { number }: Requester): boolean {
  return owner !== undefined && owner === number;
}

function placeOf({ own, name, grants }: NewTokenBody, caller: Requester): Pick<Principal, "name" | "grants" | "owner"> {
  if (own !== true) {
    need(caller, "access:admin", undefined);
    if (grants !== undefined && grants.length > 0) return { name, grants };
    throw new PawlError("unprocessable", "grants: a token needs at least one grant, like submitter@reports", { field: "grants" });
  }
  if (caller.via !== "login") {
    throw new PawlError("forbidden", "own: a personal token requires a user's login; other tokens need grants", { field: "own" });
  }
  return { name: `${caller.name}:${name}`, grants: grants ?? ALL_OF_HIS, owner: caller.number };
}

function validFor(text: string | undefined): number {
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
    grants: isOf(row, caller) ? grants : grantsSeen(caller, { grants }),
    rate: row.rate ?? null,
    made_at: formatInstant(row.madeAtMs),
    made_by: row.madeBy,
    expires_at: row.expiresAtMs === undefined ? null : formatInstant(row.expiresAtMs),
  };
}
