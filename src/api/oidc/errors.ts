// Explains OIDC login failures. Users see the provider's error code but not its description, which may contain a token or come from a
// malicious link. A description is logged if it came directly from the provider. Anything in it that looks like a secret is masked.

import * as oidc from "openid-client";
import { PawlError } from "../../base/errors.ts";
import { Mask } from "../../worker/secrets/mask.ts";
import { HttpRefusal } from "../problem.ts";
import { userNameOf } from "./claims.ts";
import { ProviderAway } from "./transport.ts";

type Fields = Readonly<Record<string, unknown>>;

/** `kind` is "device" for a device flow that uses the web client, and "own_device" if it uses login.device_client_id. */
export type UsedClient = { readonly kind: "web" | "device" | "own_device"; readonly clientSecret: string | undefined };

export class NotLoggedIn extends HttpRefusal {
  /** For the log only. */
  readonly providerSaid: string | undefined;

  constructor(why: string, providerSaid?: string) {
    super(401, "unauthorized", "Not logged in", why);
    this.providerSaid = providerSaid;
  }
}

const LOGGED_MAX_CHARS = 300;
const NOT_ASSIGNED = "your account isn't assigned to Pawl's application at the provider, so ask an admin";
const NEEDS_DEVICE_CLIENT = "many providers need another kind of client for logins by code, so set login.device_client_id";

const ADVICE: ReadonlyMap<string, string> = new Map([
  ["access_denied", "either you declined, or your account isn't assigned to Pawl's application at the provider"],
  ["invalid_grant", "this login was already used or has expired, so start again"],
  ["expired_token", "the code has expired, so start again"],
  ["invalid_scope", "check login.scopes"],
  ["login_required", "your session there has ended, so log in again"],
  ["unauthorized_client", "allow this kind of login for Pawl's client at the provider"],
]);

/**
 * Returns advice for an Entra ID error number, which is more specific than the OAuth error. `client` is the common prefix of the settings
 * that hold the client's id and secret.
 */
function entraAdvice(number: string, client: string): string | undefined {
  return {
    AADSTS7000222: `the client secret has expired, so create a new one and set ${client}_secret`,
    AADSTS7000215: `${client}_secret is wrong: use the secret's value, not its ID`,
    AADSTS700016: `the tenant in login.issuer has no application with this ${client}_id`,
    AADSTS700025: "a public client must not send a secret; for logins by code, set login.device_client_id without a secret",
    AADSTS7000218: `set ${client}_secret, or for logins by code, turn on "Allow public client flows" for the application`,
    AADSTS50105: NOT_ASSIGNED,
  }[number];
}

function adviceFor(code: string, number: string | undefined, description: string, { kind }: UsedClient): string | undefined {
  const client = kind === "own_device" ? "login.device_client" : "login.client";
  const known = number === undefined ? undefined : entraAdvice(number, client);
  if (known !== undefined) return known;
  if (code === "access_denied" && /not assigned/i.test(description)) return NOT_ASSIGNED;
  const advice = code === "invalid_client" ? `check ${client}_id and ${client}_secret` : ADVICE.get(code);
  return kind === "device" && (code === "invalid_client" || code === "unauthorized_client") ? `${advice}; ${NEEDS_DEVICE_CLIENT}` : advice;
}

function causesOf(error: unknown): readonly Fields[] {
  const causes: Fields[] = [];
  for (let at = error; typeof at === "object" && at !== null && causes.length < 4; at = causes.at(-1)?.["cause"]) causes.push(at as Fields);
  return causes;
}

function findOutage(error: unknown): ProviderAway | undefined {
  return causesOf(error).find((cause) => cause instanceof ProviderAway) as ProviderAway | undefined;
}

export function discoveryFailure(error: unknown): ProviderAway {
  const mismatch = causesOf(error).find((cause) => cause["attribute"] === "issuer");
  const stated = String((mismatch?.["body"] as Fields | undefined)?.["issuer"]);
  if (/^https?:\/\/[!#-~]{1,200}$/.test(stated)) return new ProviderAway(`it calls itself "${stated}"; login.issuer must match exactly`);
  const status = causesOf(error).find((cause) => cause instanceof Response)?.["status"];
  const seen = typeof status === "number" && status !== 200 ? ` (status ${status})` : "";
  return findOutage(error) ?? new ProviderAway(`it has no OpenID configuration for this issuer${seen}; check login.issuer`);
}

export function toLoginError(error: unknown, client: UsedClient): PawlError {
  if (error instanceof PawlError) return error;
  const outage = findOutage(error);
  if (outage !== undefined) return new PawlError("unavailable", `this node can't use your company's provider: ${outage.message}`);
  const causes = causesOf(error);
  const texts = (field: string): string[] => causes.map((cause) => cause[field]).filter((value) => typeof value === "string");
  const word = (field: string): string | undefined => texts(field).find((value) => /^\w{1,48}$/.test(value));
  const challenge = error instanceof oidc.WWWAuthenticateChallengeError ? { ...error.cause[0]?.parameters } : undefined;
  const code = challenge === undefined ? word("error") : (challenge.error ?? "invalid_client");
  if (code !== undefined) {
    const description = challenge?.error_description ?? texts("error_description")[0] ?? "";
    const number = /\bAADSTS\d{4,8}\b/.exec(description)?.[0];
    const refused = `your company's provider refused the login (${userNameOf(code)}${number === undefined ? "" : `, ${number}`})`;
    const advice = adviceFor(code, number, description, client);
    const isDirect = description !== "" && !(error instanceof oidc.AuthorizationResponseError);
    return new NotLoggedIn(advice === undefined ? refused : `${refused}: ${advice}`, isDirect ? forLog(description, client) : undefined);
  }
  const algorithm = causes.map((cause) => cause["alg"] ?? (cause["header"] as Fields | undefined)?.["alg"]).find(Boolean);
  if (typeof algorithm === "string" && /^HS\d{3}$/.test(algorithm)) {
    return new NotLoggedIn(`the provider signs ID tokens with ${algorithm}: choose an RSA or EC signing key for Pawl's client there`);
  }
  const claim = word("claim");
  if (claim === "exp" || claim === "nbf") {
    return new NotLoggedIn("the provider's ID token has expired or isn't valid yet: check the clocks of this node and the provider");
  }
  const response = causes.find((cause) => cause instanceof Response);
  const status = response === undefined ? "" : `, status ${String(response["status"])}`;
  const what = claim === undefined ? `${word("code") ?? "unreadable"}${status}` : `wrong ${claim} in the ID token`;
  return new NotLoggedIn(`the provider's answer failed Pawl's checks (${what})`);
}

/** Masks secrets, because some providers echo the code or token that they reject. */
function forLog(description: string, { clientSecret }: UsedClient): string {
  const masked = clientSecret === undefined ? description : new Mask(new Map([["client_secret", clientSecret]])).text(description);
  return masked.replaceAll(/[\w.~+/=-]{24,}/g, "***").slice(0, LOGGED_MAX_CHARS);
}
