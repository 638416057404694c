// The OIDC login flows. Each produces an ordinary login that lasts for `session_max`. The provider's tokens are never stored.

import { randomBytes } from "node:crypto";
import type { Static } from "typebox";
import type { CompanySettings } from "../../base/oidc.ts";
import { PawlError } from "../../base/errors.ts";
import { formatInstant } from "../../base/time.ts";
import { limits } from "../../limits.ts";
import type { System } from "../../system.ts";
import type { Callers } from "../access/authentication.ts";
import type { Warn } from "../access/audited-actions.ts";
import { RateLimiter } from "../access/rate-limit.ts";
import { awaitFresh, editableFields, trustedOrigin, type PrincipalRows } from "../access/principals.ts";
import type { Call, Result } from "../registry.ts";
import { securedFor } from "../http/session-cookie.ts";
import type * as forms from "../../protocol/access.ts";
import { Provider, type OidcIdentity } from "./provider.ts";
import { NotLoggedIn } from "./errors.ts";
import { MINUTE_MS } from "../../base/duration.ts";
import { digest } from "../../base/checksum.ts";
import { groupGrantsIn, rowNameOfGroup } from "../../jobs/access/company-groups.ts";
import type { Principal } from "../../jobs/access/principals.ts";
import type { ChangeOrigin } from "../../jobs/views.ts";
import { isPrincipalName } from "../../protocol/access.ts";
import { seal, unseal } from "../access/sealing.ts";
import type { Signers } from "../access/login-tokens.ts";

export type OidcOutcome = "ok" | "refused" | "no_access" | "provider_error";
export type OidcParts = { readonly rows: PrincipalRows; readonly callers: Callers; readonly system: System; readonly warn: Warn };
type Begin = Call<Static<typeof forms.begin>, unknown>;
type Finish = Call<Static<typeof forms.finish>, unknown>;

const DEVICE_INTERVAL_SECONDS = 5;
/** Matches a local path. Rejects a leading "//" or "/\", which names a host. Rejects tabs and newlines, which browsers strip. */
const OWN_PATH = /^\/(?![/\\])[!-~]*$/;

const random = (): string => randomBytes(32).toString("base64url");

export class Flows {
  private readonly settings: CompanySettings;
  private readonly parts: OidcParts;
  private readonly counts: Record<OidcOutcome, number>;
  private readonly provider: Provider;
  private readonly cookies: PendingCookies;
  private readonly rates: RateLimiter;
  private readonly loggedAtMs = new Map<OidcOutcome, number>();

  constructor(settings: CompanySettings, parts: OidcParts, counts: Record<OidcOutcome, number>) {
    this.settings = settings;
    this.parts = parts;
    this.counts = counts;
    this.provider = new Provider(settings, parts.system);
    this.rates = new RateLimiter(parts.system);
    this.cookies = new PendingCookies(settings.dashboardUrl.startsWith("https:"));
  }

  async begin(call: Begin): Promise<Result> {
    const { callers, system } = this.parts;
    const { flow, back = "/", silent = false, port } = call.body;
    this.admit(call);
    if (flow === "device") return this.beginDevice(call);
    if (flow === "browser" && port === undefined) throw new PawlError("invalid", "port: the browser flow needs one", { field: "port" });
    // The redirect page reads the CLI's port from the state parameter.
    const secrets = { verifier: random(), nonce: random(), state: flow === "browser" ? `${random()}.${port}` : random() };
    const url = await this.counted(call, () => this.provider.authorizationUrl(secrets, silent));
    const expiresAtMs = system.wallMs() + limits.companyPendingMs;
    const pending = sealPending(callers.signers, { flow, ...secrets, expiresAtMs, back: OWN_PATH.test(back) ? back : "/" });
    const body = { url, expires_at: formatInstant(expiresAtMs) };
    if (flow === "browser") return { body: { ...body, pending } };
    return { body, headers: { "set-cookie": this.cookies.add(secrets.state, pending, call.header("cookie")) } };
  }

  private async beginDevice(call: Begin): Promise<Result> {
    const verifier = random();
    const device = await this.counted(call, () => this.provider.beginDevice(verifier));
    const expiresAtMs = this.parts.system.wallMs() + Math.min(Math.round(device.expires_in * 1_000), limits.companyPendingMs);
    const pending = sealPending(this.parts.callers.signers, { flow: "device", verifier, deviceCode: device.device_code, expiresAtMs });
    const shown = { url: device.verification_uri, user_code: device.user_code, expires_at: formatInstant(expiresAtMs) };
    return { body: { ...shown, pending, interval_seconds: Math.ceil(device.interval ?? DEVICE_INTERVAL_SECONDS) } };
  }

  async finish(call: Finish): Promise<Result> {
    const { rows, system } = this.parts;
    const { sessions } = this.parts.callers;
    this.admit(call);
    const pending = await this.counted(call, async () => this.pendingOf(call));
    // Check for a quorum before redeeming the single-use code, so that the code can still be retried if there is no quorum.
    await awaitFresh(rows.backend);
    const person = await this.counted(call, () => {
      if (pending.flow === "device") return this.provider.pollDevice(pending.deviceCode, pending.verifier);
      return this.provider.redeem(call.body.answer ?? "", pending);
    });
    if (typeof person === "string") return { status: 202, body: { status: person } };
    const user = await userFor(rows, person, call.origin, this.settings.groupsClaim).catch((error: unknown) => {
      if (error instanceof PawlError && error.code === "forbidden") this.note("no_access", error, call);
      throw error;
    });
    this.counts.ok++;
    const bounded = { expiresAtMs: system.wallMs() + this.settings.sessionMaxMs };
    if (pending.flow !== "dashboard") {
      const { text, expiresAtMs } = sessions.logins.begin("terminal", user, bounded);
      return { body: { name: user.name, expires_at: formatInstant(expiresAtMs), token: text } };
    }
    const { cookie, expiresAtMs } = sessions.begin(user, bounded);
    const headers = { "set-cookie": [securedFor(call.header("origin"), cookie), this.cookies.drop(pending.state)] };
    return { body: { name: user.name, expires_at: formatInstant(expiresAtMs), back: pending.back }, headers };
  }

  private admit({ origin: { from = "" } }: Begin | Finish): void {
    this.parts.callers.needCaughtUp();
    this.rates.take({ name: `for company logins, ${from}`, number: from, rate: limits.companyStepsPerSecond });
  }

  /** Reads the pending login. The dashboard must send it in a cookie, and the CLI must send it in the request body. */
  private pendingOf({ body, header }: Finish): PendingLogin {
    const sealed = body.pending ?? this.cookies.find(new URLSearchParams(body.answer).get("state") ?? "", header("cookie"));
    const pending = openPending(this.parts.callers.signers, sealed ?? "", this.parts.system.wallMs());
    if (pending !== undefined && (pending.flow === "dashboard") === (body.pending === undefined)) return pending;
    throw new NotLoggedIn(`this login wasn't started here, or took more than ${limits.companyPendingMs / MINUTE_MS} minutes; start again`);
  }

  private async counted<T>(call: Begin | Finish, run: () => Promise<T>): Promise<T> {
    try {
      return await run();
    } catch (error) {
      if (error instanceof PawlError) this.note(error.code === "unavailable" ? "provider_error" : "refused", error, call);
      throw error;
    }
  }

  private note(outcome: OidcOutcome, error: PawlError, { origin }: Begin | Finish): void {
    this.counts[outcome]++;
    const nowMs = this.parts.system.monotonicMs();
    if (nowMs - (this.loggedAtMs.get(outcome) ?? -Infinity) < MINUTE_MS) return;
    this.loggedAtMs.set(outcome, nowMs);
    const providerSaid = error instanceof NotLoggedIn ? error.providerSaid : undefined;
    const fields = { outcome, why: error.message, providerSaid, from: origin.from };
    this.parts.warn(fields, "a company login failed; more like it within a minute are only counted");
  }
}

// Maps a verified OIDC identity to a user. Users are looked up by issuer and subject, never by name, so nobody can take over an account by
// choosing a name. The user's row lists only the groups that are mapped to roles, and is rewritten only when that list changes.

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

// Encrypts the state of a login in progress, using a key that all nodes share. The CLI or a browser cookie holds the encrypted state, so
// the nodes store nothing. A browser can finish only a login that it started, which prevents login CSRF.

export type PendingLogin = { readonly verifier: string; readonly expiresAtMs: number } & (
  | { readonly flow: "dashboard" | "browser"; readonly state: string; readonly nonce: string; readonly back?: string }
  | { readonly flow: "device"; readonly deviceCode: string }
);

const PURPOSE = "key of pending company logins";
const NAME_CHARS = 12;

export function sealPending(signers: Signers, pending: PendingLogin): string {
  return seal(signers, PURPOSE, JSON.stringify(pending));
}

/** Returns undefined if the text wasn't encrypted by this cluster or has expired. */
export function openPending(signers: Signers, text: string, nowMs: number): PendingLogin | undefined {
  const json = unseal(signers, PURPOSE, text);
  const pending = json === undefined ? undefined : (JSON.parse(json) as PendingLogin);
  return pending !== undefined && pending.expiresAtMs > nowMs ? pending : undefined;
}

/** Keeps one cookie per pending login, named after its OAuth `state`, because several tabs may renew their session at once. */
export class PendingCookies {
  private readonly prefix: string;
  private readonly attributes: string;

  constructor(isSecure: boolean) {
    this.prefix = `${isSecure ? "__Host-" : ""}pawl-login-`;
    this.attributes = `; Path=/; HttpOnly; SameSite=Strict${isSecure ? "; Secure" : ""}`;
  }

  /** Returns the Set-Cookie values for this login. They also clear the oldest abandoned logins, so the header stays small enough. */
  add(state: string, sealed: string, header: string | undefined): string[] {
    const names = this.in(header).map(([name]) => name);
    const dropped = names.slice(0, Math.max(0, names.length + 1 - limits.companyPendingCookiesMax));
    return [this.cookie(this.nameOf(state), sealed, limits.companyPendingMs), ...dropped.map((name) => this.cookie(name, "", 0))];
  }

  find(state: string, header: string | undefined): string | undefined {
    return this.in(header).find(([name]) => name === this.nameOf(state))?.[1];
  }

  drop(state: string): string {
    return this.cookie(this.nameOf(state), "", 0);
  }

  private nameOf(state: string): string {
    return this.prefix + state.slice(0, NAME_CHARS);
  }

  private cookie(name: string, value: string, validMs: number): string {
    return `${name}=${value}; Max-Age=${validMs / 1_000}${this.attributes}`;
  }

  /** Returns the pending-login cookies in the order browsers send them: oldest first. */
  private in(header = ""): (readonly [name: string, value: string])[] {
    return header.split(/; ?/).flatMap((each) => {
      const [, name = "", value = ""] = /^([\w-]+)=([\w-]*)$/.exec(each) ?? [];
      return name.startsWith(this.prefix) ? [[name, value] as const] : [];
    });
  }
}
