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
import { awaitFresh, type PrincipalRows } from "../access/principal-changes.ts";
import type { Call, Result } from "../registry.ts";
import { securedFor } from "../http/session-cookie.ts";
import { userFor } from "./accounts.ts";
import type * as forms from "../../protocol/oidc.ts";
import { PendingCookies, openPending, sealPending, type PendingLogin } from "./pending-logins.ts";
import { Provider } from "./provider.ts";
import { NotLoggedIn } from "./errors.ts";
import { MINUTE_MS } from "../../base/duration.ts";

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
