// Reads the options of `connect` that mean the same on every platform.

import { plainText } from "../base/plain-text.ts";
import { durationMsOf } from "../base/duration.ts";
import { PawlError } from "../base/errors.ts";
import { libraryLimits } from "../limits/library.ts";
import type { System } from "../system.ts";
import { checkNames } from "./errors.ts";
import type { ClusterLinkOptions } from "./link.ts";
import type { ConnectOptions } from "./types.ts";

const OPTIONS: readonly (keyof ConnectOptions)[] = [
  "servers",
  "token",
  "tokenFile",
  "ca",
  "node",
  "namespace",
  "retryFor",
  "around",
  "logger",
  "lazy",
];
const LOOPBACK = /^(?:localhost|127(?:\.\d+){3}|\[::1\])(?::\d+)?$/i;

export function commonSettings(options: ConnectOptions): Pick<ClusterLinkOptions, "namespace" | "patienceMs" | "warn"> {
  checkNames(options, OPTIONS);
  const { namespace, retryFor = libraryLimits.retryForMs, logger = console } = options;
  return { namespace, patienceMs: durationMsOf(retryFor, "retryFor"), warn: (message) => void logger.warn(`pawl: ${plainText(message)}`) };
}

type Cluster = Pick<ClusterLinkOptions, "servers" | "token" | "transport">;

/** Calls `find` now, or with `lazy`, whenever the cluster is needed until that succeeds. */
export function linkOptions(options: ConnectOptions, system: System, find: () => Cluster): ClusterLinkOptions {
  const common = { ...commonSettings(options), system };
  if (options.lazy !== true) return { ...common, ...findNow(find) };
  let found: Cluster | undefined;
  const cluster = (): Cluster => (found ??= find());
  return {
    ...common,
    get servers() {
      return cluster().servers;
    },
    get token() {
      return cluster().token;
    },
    transport: {
      send: (request) => cluster().transport.send(request),
      close: async () => found?.transport.close(),
      get renewal() {
        return cluster().transport.renewal;
      },
    },
  };
}

function findNow(find: () => Cluster): Cluster {
  try {
    return find();
  } catch (error) {
    if (!(error instanceof PawlError) || error.code !== "config") throw error;
    const { message, field, cause } = error;
    throw new PawlError("config", `${message}. To check this at the first call instead, pass \`lazy: true\``, { field, cause });
  }
}

export function serverUrls(given: string | readonly string[] = []): string[] {
  const texts = String(given)
    .split(",")
    .map((text) => text.trim())
    .filter(Boolean);
  if (texts.length > 0) return texts.map(serverUrl);
  throw new PawlError(
    "config",
    "no server: start `pawl dev`, set PAWL_SERVER (like http://127.0.0.1:7500), or pass `servers` to connect()",
  );
}

/** Turns an address into a URL. To protect the token, the scheme defaults to https:// for every host except loopback. */
function serverUrl(text: string): string {
  const host = text.replace(/^:?(?=\d{1,5}$)/, "127.0.0.1:");
  const whole = host.includes("://") ? host : `${LOOPBACK.test(host) ? "http" : "https"}://${host}`;
  if (/^https?:\/\/[^@?#]+$/i.test(whole) && URL.canParse(whole)) return new URL(whole).href.replace(/\/+$/, "");
  throw new PawlError("config", "servers: expected addresses like https://10.0.0.1:7500, without a user or query", { field: "servers" });
}

export function checkedToken(token: string | undefined): string {
  if (token === undefined) throw new PawlError("config", "no token: set PAWL_TOKEN or PAWL_TOKEN_FILE, or pass `token` to connect()");
  if (typeof token === "string" && /^[!-~]+$/.test(token.trim())) return token.trim();
  throw new PawlError("config", "token: expected one word of printable characters", { field: "token" });
}
