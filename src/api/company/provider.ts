// Speaks OpenID Connect to the company's provider. Its tokens never leave this file, and neither do the library's errors, which hold them.
// Metadata and keys are fetched anew for each step, so rotated keys work at once and a browser is never sent to a provider that is down.

import * as oidc from "openid-client";
import { COMPANY_RETURN_PATH } from "../../base/companylogin.ts";
import type { CompanySettings } from "../../base/companylogin.ts";
import { PawlError } from "../../base/errors.ts";
import { limits } from "../../limits.ts";
import type { System } from "../../system.ts";
import { HttpRefusal } from "../problem.ts";
import { groupsIn, nameIn, userNameOf } from "./claims.ts";
import { ProviderAway, transportTo } from "./transport.ts";

/** `groups` is undefined if the provider sent no such claim. */
export type CompanyPerson = {
  readonly issuer: string; readonly subject: string; readonly name: string; readonly groups: readonly string[] | undefined;
};
type Secrets = { readonly verifier: string; readonly state: string; readonly nonce: string };
type Tokens = oidc.TokenEndpointResponse & oidc.TokenEndpointResponseHelpers;

export function notLoggedIn(why: string): HttpRefusal {
  return new HttpRefusal(401, "unauthorized", "Not logged in", why);
}

export class Provider {
  private readonly settings: CompanySettings;
  private readonly system: System;
  private readonly fetchUntil: (signal: AbortSignal) => oidc.CustomFetch;
  private readonly returnUrl: string;
  private running = 0;

  constructor(settings: CompanySettings, system: System) {
    this.settings = settings;
    this.system = system;
    this.fetchUntil = transportTo(settings);
    this.returnUrl = settings.dashboardUrl + COMPANY_RETURN_PATH;
  }

  authorizationUrl({ verifier, state, nonce }: Secrets, isSilent: boolean): Promise<string> {
    return this.step(async (config) => {
      const asked = { ...(await this.request(config, verifier)), redirect_uri: this.returnUrl, state, nonce };
      return oidc.buildAuthorizationUrl(config, isSilent ? { ...asked, prompt: "none" } : asked).href;
    });
  }

  redeem(answer: string, { verifier, state, nonce }: Secrets): Promise<CompanyPerson> {
    const url = Object.assign(new URL(this.returnUrl), { search: answer });
    const checks = { pkceCodeVerifier: verifier, expectedState: state, expectedNonce: nonce };
    return this.step(async (config) => this.personOf(config, await oidc.authorizationCodeGrant(config, url, checks)));
  }

  beginDevice(verifier: string): Promise<oidc.DeviceAuthorizationResponse> {
    return this.step(async (config) => {
      if (config.serverMetadata().device_authorization_endpoint === undefined) {
        throw new PawlError("unprocessable", "your company's provider doesn't offer login by code (the device authorization grant)");
      }
      return oidc.initiateDeviceAuthorization(config, await this.request(config, verifier));
    });
  }

  pollDevice(deviceCode: string, verifier: string): Promise<CompanyPerson | "pending" | "slow_down"> {
    return this.step(async (config) => {
      try {
        const asked = { device_code: deviceCode, code_verifier: verifier };
        return await this.personOf(config, await oidc.genericGrantRequest(config, "urn:ietf:params:oauth:grant-type:device_code", asked));
      } catch (error) {
        const code = error instanceof oidc.ResponseBodyError ? error.error : undefined;
        if (code === "authorization_pending") return "pending";
        if (code === "slow_down") return code;
        throw error;
      }
    });
  }

  private async request(config: oidc.Configuration, verifier: string): Promise<Record<string, string>> {
    const offered = config.serverMetadata().scopes_supported ?? [];
    const scopes = this.settings.scopes ?? ["profile", "email", ...offered.filter((scope) => scope === "groups")];
    const scope = [...new Set(["openid", ...scopes])].join(" ");
    return { scope, code_challenge: await oidc.calculatePKCECodeChallenge(verifier), code_challenge_method: "S256" };
  }

  private async personOf(config: oidc.Configuration, tokens: Tokens): Promise<CompanyPerson> {
    const { settings } = this;
    const own = tokens.claims();
    if (own === undefined) throw notLoggedIn("your company's provider sent no ID token");
    const isComplete = groupsIn(own, settings) !== undefined && nameIn(own, settings) !== undefined;
    const asksMore = !isComplete && config.serverMetadata().userinfo_endpoint !== undefined;
    const more = asksMore ? await oidc.fetchUserInfo(config, tokens.access_token, own.sub) : {};
    const name = nameIn(own, settings) ?? nameIn(more, settings) ?? userNameOf(own.sub);
    return { issuer: own.iss, subject: own.sub, name, groups: groupsIn(own, settings) ?? groupsIn(more, settings) };
  }

  /** Anybody can start a step, so both their number and their time are bounded. */
  private async step<T>(run: (config: oidc.Configuration) => Promise<T>): Promise<T> {
    if (this.running >= limits.companyStepsMax) throw new PawlError("overloaded", "too many company logins are in progress; try again");
    this.running++;
    const deadline = new AbortController();
    const timer = this.system.after(limits.companyProviderMs, () => deadline.abort());
    try {
      return await run(await this.discover(deadline.signal));
    } catch (error) {
      throw refusalOf(error);
    } finally {
      timer.cancel();
      this.running--;
    }
  }

  private discover(signal: AbortSignal): Promise<oidc.Configuration> {
    const { issuer, clientId, clientSecret } = this.settings;
    const url = new URL(issuer);
    const authenticate: oidc.ClientAuth = (server, ...rest) => {
      if (clientSecret === undefined) return oidc.None()(server, ...rest);
      const takesPost = server.token_endpoint_auth_methods_supported?.includes("client_secret_post") === true;
      return (takesPost ? oidc.ClientSecretPost : oidc.ClientSecretBasic)(clientSecret)(server, ...rest);
    };
    // The settings allow http: on loopback only.
    const execute = [oidc.enableNonRepudiationChecks, ...(url.protocol === "http:" ? [oidc.allowInsecureRequests] : [])];
    const metadata = { [oidc.clockTolerance]: limits.companyClockSkewMs / 1_000 };
    return oidc.discovery(url, clientId, metadata, authenticate, { execute, [oidc.customFetch]: this.fetchUntil(signal) }).catch(
      (error: unknown) => {
        throw awayIn(error) ?? new ProviderAway("it has no OpenID configuration for this issuer; check login.issuer");
      });
  }
}

const ADVICE: ReadonlyMap<string, string> = new Map([
  ["invalid_client", "check login.client_id and login.client_secret"],
  ["invalid_grant", "this login was already used or has expired, so start again"],
  ["expired_token", "the code has expired, so start again"],
  ["invalid_scope", "check login.scopes"],
  ["login_required", "your session there has ended, so log in again"],
  ["unauthorized_client", "allow this kind of login for Pawl's client at the provider"],
]);

function causesOf(error: unknown): readonly Readonly<Record<string, unknown>>[] {
  const causes: Readonly<Record<string, unknown>>[] = [];
  for (let at = error; typeof at === "object" && at !== null && causes.length < 4; at = causes.at(-1)?.["cause"]) {
    causes.push(at as Readonly<Record<string, unknown>>);
  }
  return causes;
}

function awayIn(error: unknown): unknown {
  return causesOf(error).find((cause) => cause instanceof ProviderAway);
}

/** Repeats only identifiers: anything else in an error may be a token, or text that a link's author chose. */
function refusalOf(error: unknown): PawlError {
  if (error instanceof PawlError) return error;
  const away = awayIn(error);
  if (away instanceof ProviderAway) return new PawlError("unavailable", `this node can't use your company's provider: ${away.message}`);
  const word = (field: string): string | undefined => {
    const values = causesOf(error).map((cause) => cause[field]);
    return values.filter((value) => typeof value === "string").find((value) => /^\w{1,48}$/.test(value));
  };
  const code = error instanceof oidc.WWWAuthenticateChallengeError ? error.cause[0]?.parameters.error ?? "invalid_client" : word("error");
  if (code !== undefined) {
    return notLoggedIn([`your company's provider refused the login (${userNameOf(code)})`, ADVICE.get(code) ?? []].flat().join(": "));
  }
  const claim = word("claim");
  if (claim === "exp" || claim === "nbf") {
    return notLoggedIn("the provider's ID token has expired or isn't valid yet: check the clocks of this node and the provider");
  }
  const what = claim === undefined ? word("code") ?? "unreadable" : `wrong ${claim} in the ID token`;
  return notLoggedIn(`the provider's answer failed Pawl's checks (${what})`);
}
