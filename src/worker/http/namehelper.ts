// A helper process that resolves host names in its own thread pool. A hung lookup there doesn't affect the node, which can simply kill the
// helper. The helper ignores signals from the terminal. It exits when its IPC channel closes, which happens no matter how the parent dies.

import { spawn } from "node:child_process";
import dns from "node:dns";
import { scriptArguments } from "../../base/packed.ts";

export type ResolveCallback = (error: Error | null, found: readonly dns.LookupAddress[]) => void;
export type Resolver = (hostname: string, options: dns.LookupAllOptions, done: ResolveCallback) => void;
export type DnsHelper = { readonly find: Resolver; close(): void };

/** The helper's script, inlined to halve the startup time. A dummy lookup warms up the thread pool, and `null` then signals ready. */
const PROGRAM = `
process.title = "pawl-names";
for (const signal of ["SIGINT", "SIGTERM", "SIGHUP", "SIGUSR1", "SIGUSR2"]) process.on(signal, () => {});
process.on("disconnect", () => process.kill(process.pid, "SIGKILL"));
const { lookup } = require("node:dns");
process.on("message", ([id, name, options]) => {
  lookup(name, options, (error, found) => process.send([id, error ? error.code : null, found ?? []]));
});
lookup("localhost", () => process.send(null));
`;

/** The size of the helper's thread pool. libuv uses at most half of these threads for DNS lookups. */
const THREADS = 128;

type HelperResponse = readonly [id: number, code: string | null, found: dns.LookupAddress[]] | null;

export function startDnsHelper(ready: () => void, ended: () => void): DnsHelper {
  const { NODE_OPTIONS: _meantForThisProcess, ...env } = process.env;
  const child = spawn(process.execPath, scriptArguments(PROGRAM), {
    env: { ...env, UV_THREADPOOL_SIZE: String(THREADS) },
    stdio: ["ignore", "ignore", "ignore", "ipc"],
    windowsHide: true,
  });
  const pending = new Map<number, { readonly hostname: string; readonly done: ResolveCallback }>();
  let lastId = 0;
  child.once("error", ended);
  child.once("exit", ended);
  child.on("message", (response: HelperResponse) => {
    if (response === null) return ready();
    const [id, code, found] = response;
    const request = pending.get(id);
    pending.delete(id);
    request?.done(code === null ? null : failure(request.hostname, code), found);
  });
  return {
    find(hostname, options, done) {
      const id = ++lastId;
      pending.set(id, { hostname, done });
      const request = [id, hostname, { ...options, order: dns.getDefaultResultOrder() }];
      // Ignore send errors, since the "exit" event reports a dead helper.
      child.send(request, () => undefined);
    },
    close() {
      pending.clear();
      child.kill("SIGKILL");
    },
  };
}

/** Builds the same error as dns.lookup. */
function failure(hostname: string, code: string): Error {
  return Object.assign(new Error(`getaddrinfo ${code} ${hostname}`), { code, hostname });
}
