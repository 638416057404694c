// Parses `email.url` into the SMTP server's address and connection options.

import { isLoopback } from "../base/address.ts";
import type { MailServer } from "../base/mailoauth.ts";
import { orElse } from "../base/values.ts";

export type { MailServer };

const PORTS: Readonly<Record<string, number>> = { "smtp:": 587, "smtps:": 465 };
/** A domain, or an address in brackets (RFC 5321, section 4.1.1.1). */
const GREETING_NAME = /^(?:[a-z0-9][a-z0-9.-]{0,252}|\[(?:IPv6:)?[0-9a-f:.]{2,45}\])$/i;

export function parseMailServer(text: string): MailServer | undefined {
  const url = URL.canParse(text) ? new URL(text) : undefined;
  const port = PORTS[url?.protocol ?? ""];
  const options = url && parseQuery(url.searchParams);
  if (url === undefined || port === undefined || !options || url.hostname === "" || !/^\/?$/.test(url.pathname)) return undefined;
  if (url.hash !== "") return undefined;
  return {
    host: url.hostname.replace(/^\[(.*)\]$/, "$1"),
    port: url.port === "" ? port : Number(url.port),
    isSecure: url.protocol === "smtps:",
    ...options,
    ...(url.username !== "" && { login: { user: percentDecode(url.username), password: percentDecode(url.password) } }),
  };
}

/** Pawl 0.3 sent the password in the clear if the server offered no TLS. Such a setup now fails, and can't report that by email. */
export function implicitTlsWarning(server: MailServer | undefined): string | undefined {
  if (server?.login === undefined || server.oauth !== undefined || server.isSecure) return undefined;
  if (server.tls !== "offered" || isLoopback(server.host)) return undefined;
  const advice = "add ?tls=required if it does, or ?tls=never to send the password unencrypted";
  return `email.url has a login, so email fails unless ${server.host} offers STARTTLS: ${advice}`;
}

function parseQuery(query: URLSearchParams): Pick<MailServer, "tls" | "name"> | undefined {
  const [tls, name] = [query.get("tls"), query.get("name")];
  if (query.size !== Number(tls !== null) + Number(name !== null)) return undefined;
  if ((tls !== null && tls !== "required" && tls !== "never") || (name !== null && !GREETING_NAME.test(name))) return undefined;
  return { tls: tls ?? "offered", ...(name !== null && { name }) };
}

/** Leaves invalid percent escapes unchanged, since a password may contain a literal %. */
function percentDecode(text: string): string {
  return text.replace(/(?:%[0-9a-f]{2})+/gi, (part) => orElse(() => decodeURIComponent(part), part));
}
