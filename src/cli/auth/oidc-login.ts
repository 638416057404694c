// `pawl login` with a company account, using a browser or a device code. The CLI talks only to Pawl, never to the provider.

import { spawn } from "node:child_process";
import { listenForLogin } from "../../api/oidc/loopback.ts";
import { PawlError, messageOf } from "../../base/errors.ts";
import type { Client, LoggedIn } from "../../client/index.ts";
import { limits } from "../../limits.ts";
import { plain, type Io } from "../output.ts";

type Calls = Client["companyLogin"];

const SLOW_DOWN_SECONDS = 5;

export function logInWithCompany(calls: Calls, io: Io, mayOpenBrowser: boolean): Promise<LoggedIn> {
  const opener = mayOpenBrowser ? openerOf(io.env, process.platform) : undefined;
  return opener === undefined ? withCode(calls, io) : withBrowser(calls, io, opener);
}

/** The program that opens a URL; undefined on a machine without a browser. */
export function openerOf(env: Io["env"], platform: string): string | undefined {
  if (env["BROWSER"]) return env["BROWSER"];
  if (env["SSH_CONNECTION"]) return undefined;
  if (platform === "darwin") return "open";
  return env["DISPLAY"] || env["WAYLAND_DISPLAY"] ? "xdg-open" : undefined;
}

async function withBrowser(calls: Calls, io: Io, opener: string): Promise<LoggedIn> {
  const listener = await listenForLogin();
  const timeout = Promise.withResolvers<never>();
  const timer = io.system.after(limits.companyPendingMs, () => timeout.reject(timeoutError()));
  try {
    const { url, pending } = await calls.begin({ flow: "browser", port: listener.port });
    const page = URL.parse(url);
    // Allow only web URLs, because the opener could also launch programs or open files.
    if (page === null || !/^https?:$/.test(page.protocol)) throw new PawlError("unavailable", "the server didn't return a login URL");
    const callback = listener.answer(page.searchParams.get("state") ?? "");
    io.stderr.write(`Log in and confirm in your browser. If it doesn't open, go to this address, or use --no-browser:\n  ${page.href}\n`);
    spawn(opener, [page.href], { stdio: "ignore", detached: true, env: io.env })
      .on("error", (error) => io.stderr.write(`warning: can't open a browser: ${plain(error.message)}\n`))
      .unref();
    const { query, reply } = await Promise.race([callback, timeout.promise]);
    const done = await calls.finish(pending, query).catch(async (error: unknown) => {
      await reply(`You are not logged in to Pawl: ${messageOf(error)}`);
      throw error;
    });
    if ("status" in done) throw new PawlError("unavailable", "the server didn't finish the login");
    await reply(`You are logged in to Pawl as ${done.name}. You can close this tab.`);
    return done;
  } finally {
    timer.cancel();
    listener.close();
  }
}

async function withCode(calls: Calls, { stderr, system }: Io): Promise<LoggedIn> {
  const { url, pending, user_code: code = "", interval_seconds: interval = SLOW_DOWN_SECONDS } = await calls.begin({ flow: "device" });
  stderr.write(`On any device, open ${plain(url)} and enter this code:\n  ${plain(code)}\n`);
  const untilMs = system.monotonicMs() + limits.companyPendingMs;
  let seconds = Math.max(1, interval);
  while (system.monotonicMs() + seconds * 1_000 < untilMs) {
    const waitMs = seconds * 1_000;
    await new Promise<void>((resolve) => system.after(waitMs, resolve));
    const done = await calls.finish(pending);
    if (!("status" in done)) return done;
    if (done.status === "slow_down") seconds += SLOW_DOWN_SECONDS;
  }
  throw timeoutError();
}

function timeoutError(): PawlError {
  return new PawlError("unauthorized", `the login wasn't finished within ${limits.companyPendingMs / 60_000} minutes; run it again`);
}
