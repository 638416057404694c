// Routes to log in, log out and identify the caller, for browsers and the CLI.

import { CALL_HEADER, COPIES_HEADER } from "../../base/call-copies.ts";
import { MINUTE_MS } from "../../base/duration.ts";
import { formatInstant } from "../../base/time.ts";
import { permissions } from "../../jobs/access.ts";
import { settingNames } from "../../jobs/tables/settings.ts";
import { limits } from "../../limits.ts";
import type { Credential, Requester } from "../access/authentication.ts";
import * as forms from "../../protocol/access.ts";
import { adminLogoutsIn, withoutLogin } from "../access/login-tokens.ts";
import type { LogIn, LoginParts } from "../access/login-route.ts";
import { waitForAudit, type Warn } from "../access/audited-actions.ts";
import { changeWithRetry, editableFields, grantsOf, trustedOrigin, updatePrincipal } from "../access/principals.ts";
import * as answers from "../answers.ts";
import { refuseCrossSite } from "../auth.ts";
import type { Backend } from "../backend.ts";
import { reads } from "../endpoint.ts";
import { PREFIX, route, type Call, type Result, type Route } from "../registry.ts";
import { read } from "../reading.ts";
import { newCode, noQuery } from "../schemas.ts";
import { securedFor } from "../http/session-cookie.ts";

export type SignInParts = Pick<LoginParts, "rows" | "callers" | "codes" | "system"> & { readonly logIn: LogIn; readonly warn: Warn };

export function signInRoutes(parts: SignInParts): readonly Route[] {
  const { codes, system, warn } = parts;
  const { backend } = parts.rows;
  return [
    ...sessionRoutes(parts),
    route({
      ...reads("GET", `${PREFIX}/auth/me`, "signed-in", "any"),
      summary: "Returns the caller, their permissions, and the cluster they are calling",
      answers: { 200: answers.me },
      handle: ({ caller, header }) => withNode(backend, describeCaller(caller, parts), header(CALL_HEADER) !== undefined),
    }),
    route({
      method: "POST",
      path: `${PREFIX}/auth/codes`,
      permission: "signed-in",
      reach: "any",
      change: false,
      summary: "Creates a one-time code that logs a browser in as the caller, at this node",
      body: newCode,
      query: noQuery,
      answers: { 201: answers.madeCode },
      handle: async (call) => {
        const { body, caller, origin } = call;
        const { code, expiresAtMs } = codes.make(caller, credentialOf(call), (body.valid_minutes ?? limits.signInCodeMinutes) * MINUTE_MS);
        const action = "dashboard.code";
        const by = trustedOrigin(caller.name, origin, caller.via);
        // Continue if the audit write fails. The code grants no new rights, and users need the dashboard most when quorum is lost.
        await waitForAudit(backend.change({ kind: "record", action, permission: "cluster:read" }, by), { action, by }, system, warn);
        return { status: 201, body: { code, expires_at: formatInstant(expiresAtMs) } };
      },
    }),
  ];
}

function sessionRoutes(parts: SignInParts): readonly Route[] {
  const { logIn } = parts;
  const { sessions } = parts.callers;
  const open = { method: "POST", reach: "any", change: false, query: noQuery } as const;
  return [
    route({
      ...open,
      path: `${PREFIX}/auth/login`,
      permission: "public",
      body: forms.login,
      answers: { 200: answers.signedIn },
      summary: "Logs in with a name and password, a one-time code, or the admin token. A browser gets a cookie",
      handle: async (call) => {
        checkSite(call);
        const who = await logIn.by(call.body, call.origin);
        if ("kind" in who && call.body.cookie !== true) {
          const { text, expiresAtMs } = sessions.logins.begin("terminal", who);
          return { body: { name: who.name, expires_at: formatInstant(expiresAtMs), token: text } };
        }
        const { cookie, expiresAtMs } = "kind" in who ? sessions.begin(who) : who;
        return { body: { name: who.name, expires_at: formatInstant(expiresAtMs) }, headers: setCookie(call, cookie) };
      },
    }),
    route({
      ...open,
      path: `${PREFIX}/auth/logout`,
      permission: "public",
      answers: { 200: answers.signedOut },
      summary: "Logs out: ends this login on every node",
      handle: (call) => logOut(parts, call),
    }),
    route({
      ...open,
      path: `${PREFIX}/auth/password`,
      permission: "signed-in",
      body: forms.newPassword,
      answers: { 200: answers.signedIn },
      summary: "Changes your own password. Ends all your logins, and returns a new one",
      handle: async ({ body: { password, new_password: next }, caller, origin, header }) => {
        const user = await logIn.changePassword(caller.name, password, next, origin);
        if (caller.isBrowser) {
          const { cookie, expiresAtMs } = sessions.begin(user);
          return { body: { name: user.name, expires_at: formatInstant(expiresAtMs) }, headers: setCookie({ header }, cookie) };
        }
        const { text, expiresAtMs } = sessions.logins.begin("terminal", user);
        return { body: { name: user.name, expires_at: formatInstant(expiresAtMs), token: text } };
      },
    }),
  ];
}

export function checkSite({ header }: Pick<Call<unknown, unknown>, "header">): void {
  const host = header("host") ?? header(":authority") ?? "";
  refuseCrossSite({ site: header("sec-fetch-site"), origin: header("origin"), host });
}

function setCookie({ header }: Pick<Call<unknown, unknown>, "header">, cookie: string): Record<string, string> {
  return { "set-cookie": securedFor(header("origin"), cookie) };
}

function credentialOf({ header }: Pick<Call<unknown, unknown>, "header">): Credential {
  return { authorization: header("authorization"), cookie: header("cookie") };
}

async function logOut(parts: SignInParts, call: Call<unknown, unknown>): Promise<Result> {
  checkSite(call);
  const { callers } = parts;
  const caller = callers.find(credentialOf(call));
  if (caller === undefined) callers.needCaughtUp();
  else await endLogin(parts, caller, call);
  return { body: { status: "signed_out" }, headers: setCookie(call, callers.sessions.ended()) };
}

/** Revokes the login across the cluster, so any copy of it stops working too. */
async function endLogin(
  { rows, system }: SignInParts,
  { name, number, via, login }: Requester,
  call: Call<unknown, unknown>,
): Promise<void> {
  if (login === undefined) return;
  const origin = trustedOrigin(name, call.origin, via);
  const row = rows.people.of(number)?.row;
  if (row !== undefined) {
    return updatePrincipal(
      rows,
      row.name,
      (present) => ({ ...editableFields(present), ...withoutLogin(present, login, system.wallMs()) }),
      origin,
    );
  }
  await changeWithRetry(rows.backend, origin, () => {
    const state = rows.backend.loginState();
    const present = adminLogoutsIn(state);
    const value = { ...present, ...withoutLogin(present, login, system.wallMs()) };
    return { kind: "set", name: settingNames.adminLogouts, what: "logout", value, from: state.adminLogouts };
  });
}

function describeCaller({ name, number, rights, via, expiresAtMs }: Requester, { callers: { people } }: SignInParts): object {
  const known = people.of(number);
  const grants = known === undefined ? ["admin@*"] : grantsOf(known);
  return {
    name,
    may: permissions.filter((each) => rights.mayAnywhere(each)),
    grants,
    via: via ?? null,
    may_everywhere: permissions.filter((each) => rights.may(each, "*")),
    expires_at: expiresAtMs === undefined ? null : formatInstant(expiresAtMs),
    ...(known?.row.company && { company: true }),
  };
}

/** Clients check a member with this route, and learn from its header whether they may copy a change (H56). */
async function withNode(backend: Backend, caller: object, hasCallHeader: boolean): Promise<Result> {
  const { selfId, version } = backend.memberApi();
  const { cluster } = (await read(backend, "itself", { kind: "cluster" }, "stale")).answer;
  const node = { node_id: selfId, version, cluster: { id: cluster.clusterId, name: cluster.name }, ...(backend.inbox && { inbox: true }) };
  return { body: { ...caller, ...node }, headers: { [COPIES_HEADER]: hasCallHeader ? "1" : "0" } };
}
