// Checks single values of the [login] and OAuth settings.

import { isProtected } from "../base/address.ts";
import { limits } from "../limits.ts";
import { dashboardUrlIn } from "./alerts.ts";

export function isTokenUrl(text: string): boolean {
  const url = URL.parse(text);
  return url !== null && isProtected(url) && url.href === url.origin + url.pathname + url.search;
}

/** With the address of the discovery document itself, openid-client would skip its check of the issuer. */
export function isIssuer(text: string): boolean {
  const url = URL.parse(text);
  return url !== null && isProtected(url) && url.href === url.origin + url.pathname && !url.pathname.includes("/.well-known/");
}

export function isLoginOrigin(text: string): boolean {
  const url = URL.parse(text);
  return url !== null && isProtected(url) && dashboardUrlIn(text) === url.origin;
}

export function isProxyUrl(text: string): boolean {
  return /^https?:$/.test(URL.parse(text)?.protocol ?? "");
}

/** "30m" or "8h" in milliseconds. Undefined for anything else, and for more than a browser session can last. */
export function sessionMsIn(text: string): number | undefined {
  const [, count, unit] = /^([1-9]\d{0,3})([mh])$/.exec(text) ?? [];
  const ms = Number(count) * (unit === "h" ? 3_600_000 : 60_000);
  return ms <= limits.browserLoginMs ? ms : undefined;
}
