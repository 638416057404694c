// HTTP transport for the OIDC provider. Supports a proxy and a private CA, limits response size, and never follows redirects.

import type { CustomFetch } from "openid-client";
import { request } from "undici";
import { isProtected } from "../../base/address.ts";
import type { CompanySettings } from "../../base/oidc.ts";
import { allAuthorities, firstBytes, serviceDispatcher } from "../../base/outgoing-http.ts";
import { limits } from "../../limits.ts";

/** The provider gave no usable response. The message contains no code, token or secret. */
export class ProviderAway extends Error {}

/** The provider responded with status 429. */
export class ProviderBusy extends ProviderAway {}

export function transportTo({ proxy, ca }: Pick<CompanySettings, "proxy" | "ca">): (signal: AbortSignal) => CustomFetch {
  const dispatcher = serviceDispatcher({ tls: { ca: allAuthorities(ca) }, proxy, connectMs: limits.companyProviderMs });
  const maxBytes = limits.companyAnswerMaxBytes;
  const exchange = async (...[url, { method, headers, body }, signal]: [...Parameters<CustomFetch>, AbortSignal]): Promise<Response> => {
    // Check every URL, not just the issuer's. An issuer on loopback may use http:, and could advertise http: URLs on other hosts.
    if (!isProtected(new URL(url))) throw new ProviderAway("it doesn't use https");
    const form = body instanceof URLSearchParams ? body.toString() : null;
    // Logins are rare, so no connection is kept open.
    const response = await request(url, { dispatcher, method, headers, body: form, signal, reset: true });
    const content = await firstBytes(response.body, maxBytes + 1);
    if (content.length > maxBytes) throw new ProviderAway(`its answer is larger than ${maxBytes} bytes`);
    if (response.statusCode === 429) throw new ProviderBusy("it answered with status 429");
    if (response.statusCode >= 500) throw new ProviderAway(`it answered with status ${response.statusCode}`);
    const pairs = Object.entries(response.headers).map(([name, value]): [string, string] => [name, String(value)]);
    return new Response(content.length === 0 ? null : withStandardNames(content), { status: response.statusCode, headers: pairs });
  };
  return (signal) => (url, options) =>
    exchange(url, options, signal).catch((error: unknown) => {
      const why = signal.aborted ? `no answer within ${limits.companyProviderMs / 1_000} s` : reasonOf(error, proxy);
      const failure = error instanceof ProviderAway ? error : new ProviderAway(why);
      // Include the URL, because a provider's endpoints can be on different hosts.
      const { origin, pathname } = new URL(url);
      throw Object.assign(failure, { message: `${failure.message} (at ${origin}${pathname})` });
    });
}

/** Google's device authorization response uses verification_url instead of RFC 8628's verification_uri. */
function withStandardNames(content: Buffer<ArrayBuffer>): Buffer<ArrayBuffer> | string {
  if (!content.includes('"verification_url"')) return content;
  try {
    const fields = JSON.parse(content.toString()) as Readonly<Record<string, unknown>>;
    return JSON.stringify({ verification_uri: fields["verification_url"], ...fields });
  } catch {
    return content;
  }
}

function reasonOf(error: unknown, proxy: string | undefined): string {
  const code = error instanceof Error && "code" in error ? String(error.code) : "the connection failed";
  if (/SELF_SIGNED|UNABLE_TO_|UNTRUSTED/.test(code)) return `${code}; for a private CA, set login.ca_file`;
  return proxy === undefined ? code : `${code}, through login.proxy`;
}
