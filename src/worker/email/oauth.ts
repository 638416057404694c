// Fetches the access tokens for logging in to the mail server with XOAUTH2 (RFC 6749, sections 4.4 and 6). This isn't left to Nodemailer,
// which doesn't support the client credentials grant and would send a refresh token to Google by default.

import { request, type Dispatcher } from "undici";
import type { MailOAuth } from "../../base/mailoauth.ts";
import { allAuthorities, serviceDispatcher } from "../../base/outgoing-http.ts";
import { orElse } from "../../base/values.ts";
import { limits } from "../../limits.ts";
import type { System } from "../../system.ts";
import { failureText } from "../http/failures.ts";
import { Mask } from "../secrets/mask.ts";
import { quotedReply } from "./failures.ts";

type TokenResponse = { readonly status: number; readonly fields: Readonly<Record<string, unknown>> };

/** The message can be shown as is, and contains no secrets. */
export class TokenFailure extends Error {}

const ADVICE: ReadonlyMap<unknown, string> = new Map([
  ["invalid_client", "check email.oauth_client_id and email.oauth_client_secret"],
  ["unauthorized_client", "check email.oauth_client_id, and that the client may use this grant"],
  ["invalid_grant", "email.oauth_refresh_token has expired, was revoked, or belongs to another client"],
  ["unsupported_grant_type", "the provider may require email.oauth_refresh_token"],
  ["invalid_scope", "check email.oauth_scope"],
]);

export class AccessTokens {
  private readonly settings: MailOAuth;
  private readonly system: Pick<System, "monotonicMs" | "after">;
  private readonly ca: string | undefined;
  private dispatcher: Dispatcher | undefined;
  private refreshToken: string | undefined;
  private cached: { readonly token: string; readonly untilMs: number } | undefined;
  private fetching: Promise<string> | undefined;

  constructor(settings: MailOAuth, system: Pick<System, "monotonicMs" | "after">, ca: string | undefined) {
    this.settings = settings;
    this.system = system;
    this.ca = ca;
    this.refreshToken = settings.refreshToken;
  }

  /** Returns an access token, or rejects with a TokenFailure. Concurrent callers share one token request. */
  get(): Promise<string> {
    if (this.cached !== undefined && this.system.monotonicMs() < this.cached.untilMs) return Promise.resolve(this.cached.token);
    this.fetching ??= this.fetch().finally(() => (this.fetching = undefined));
    return this.fetching;
  }

  /** Drops a token that was rejected. A token's permissions never change, so there is no point in trying it again. */
  forget(): void {
    this.cached = undefined;
  }

  private async fetch(): Promise<string> {
    const requestedAtMs = this.system.monotonicMs();
    const { status, fields } = await this.post();
    const { access_token: token, refresh_token: rotated, expires_in: seconds } = fields;
    if (status !== 200 || typeof token !== "string" || token === "") throw this.refusal({ status, fields });
    if (this.refreshToken !== undefined && typeof rotated === "string" && rotated !== "") this.refreshToken = rotated;
    // Cache the token for half its lifetime, to allow for a slow mail server. If the lifetime is unknown, use it once.
    this.cached = { token, untilMs: requestedAtMs + (Number(seconds) || 0) * 500 };
    return token;
  }

  private async post(): Promise<TokenResponse> {
    const { tokenUrl, clientId, clientSecret, scope } = this.settings;
    const { refreshToken } = this;
    const body = new URLSearchParams({
      ...(refreshToken === undefined ? { grant_type: "client_credentials" } : { grant_type: "refresh_token", refresh_token: refreshToken }),
      client_id: clientId,
      ...(clientSecret !== undefined && { client_secret: clientSecret }),
      ...(scope !== undefined && { scope }),
    }).toString();
    const headers = { "content-type": "application/x-www-form-urlencoded", accept: "application/json" };
    const bounds = { connectMs: limits.emailConnectTimeoutMs, responseMaxBytes: limits.emailTokenMaxBytes };
    this.dispatcher ??= serviceDispatcher({ tls: { ca: allAuthorities(this.ca) }, ...bounds });
    const deadline = new AbortController();
    const timer = this.system.after(limits.emailTokenTimeoutMs, () => deadline.abort());
    try {
      const options = { dispatcher: this.dispatcher, method: "POST", headers, body, signal: deadline.signal, reset: true };
      const response = await request(tokenUrl, options);
      const text = await response.body.text();
      return { status: response.statusCode, fields: orElse(() => ({ ...(JSON.parse(text) as object) }), {}) };
    } catch (error) {
      const url = new URL(tokenUrl);
      const why = deadline.signal.aborted ? `${url.host}: no response in ${limits.emailTokenTimeoutMs / 1_000} s` : failureText(error, url);
      throw new TokenFailure(`can't get an access token from ${why}`);
    } finally {
      timer.cancel();
    }
  }

  private refusal({ status, fields: { error, error_description: description } }: TokenResponse): TokenFailure {
    const { tokenUrl, clientSecret } = this.settings;
    const start = `can't get an access token from ${new URL(tokenUrl).host}`;
    if (typeof error !== "string") {
      const advice = status >= 500 || status === 429 ? "" : "; check email.oauth_token_url";
      return new TokenFailure(`${start}: HTTP ${status} without a token${advice}`);
    }
    const secrets = Object.entries({ "email.oauth_client_secret": clientSecret, "email.oauth_refresh_token": this.refreshToken });
    const mask = new Mask(new Map(secrets.filter((entry): entry is [string, string] => entry[1] !== undefined)));
    const quoted = quotedReply(mask.text(typeof description === "string" ? `${error}: ${description}` : error));
    return new TokenFailure(`${start}: ${ADVICE.get(error) ?? "check the email.oauth_* settings"} (${quoted})`);
  }
}
