// The job library's entry point for platforms that have `fetch` but not Node.js. Everything works there except `work`.

import { PawlError } from "../base/errors.ts";
import { portableSystem } from "../system/portable.ts";
import { createConnection } from "./connection.ts";
import { fetchTransport } from "./fetch-transport.ts";
import { ClusterLink } from "./link.ts";
import { checkedToken, linkOptions, serverUrls } from "./settings.ts";
import type { PawlConnection } from "./connection-types.ts";
import type { ConnectOptions } from "./types.ts";

export * from "./exports.ts";

export function connect(options: ConnectOptions = {}): PawlConnection {
  for (const name of ["tokenFile", "ca", "node"] as const) if (options?.[name] !== undefined) throw needsNode(`the option ${name}`);
  const env = globalThis.process?.env ?? {};
  const settings = linkOptions(options, portableSystem, () => ({
    servers: serverUrls(options.servers ?? env["PAWL_SERVER"]),
    token: checkedToken(options.token ?? env["PAWL_TOKEN"]),
    transport: fetchTransport,
  }));
  return createConnection(new ClusterLink(settings), { work: () => Promise.reject(needsNode("work()")) });
}

function needsNode(what: string): PawlError {
  return new PawlError("config", `${what} needs Node.js; if you bundle this program, build it for the platform "node"`);
}
