// `pawl login`, `logout`, `whoami` and `password`. Passwords are never passed as arguments, where other users could see them.

import type { Command } from "commander";
import { PawlError } from "../../base/errors.ts";
import type { LoggedIn } from "../../client/index.ts";
import { limits } from "../../limits.ts";
import { findPlace, tokenVariable } from "../connection.ts";
import type { Context, GlobalOptions } from "../context.ts";
import { promptHidden, promptVisible } from "../auth/password-prompt.ts";
import { findLogin, forgetLogin, saveLogin } from "../auth/login-file.ts";
import { plain } from "../output.ts";

type Place = ReturnType<typeof findPlace>;

const examples = `
Examples:
  pawl login --server https://pawl.example.com         with your company account, if the cluster offers that
  pawl login anna --server https://10.0.0.1:7500       asks for the password
  pawl login --server https://10.0.0.1:7500 --code 4hT9...   first login: asks for a new password
  pawl login anna < password.txt                       from a script, also with --code: one line with the password

Programs should use a token instead: pawl token add`;

const PASSWORD_HELP = "\nWithout a terminal, it reads two lines from standard input: the current password, then the new one.";

export function addLogin(program: Command, context: Context): void {
  program
    .command("login")
    .argument("[name]")
    .description("log in as a user")
    .option("--code <code>", "one-time code from `pawl user add` or `pawl user code`; asks for a new password")
    .option("--no-browser", "company login: show a code to enter on another device")
    .addHelpText("after", examples)
    .action(async (name: string | undefined, options: GlobalOptions & { readonly code?: string; readonly browser: boolean }) => {
      const place = findPlace(options, context.io.env);
      const { code } = options;
      const { auth, companyLogin } = context.open(place);
      if (name === undefined && code === undefined && (await companyLogin.offer()).enabled) {
        const { logInWithCompany } = await import("../auth/oidc-login.ts");
        return finishLogin(await logInWithCompany(companyLogin, context.io, options.browser), place, options, context);
      }
      const method = code === undefined ? await namedLogin(context, name) : { code, password: await newPassword(context) };
      finishLogin(await auth.login(method), place, options, context);
    });
  program
    .command("logout")
    .description("log out on this machine")
    .action((options: GlobalOptions) => logOut(options, context));
  const password = program.command("password").description("change your password; this logs you out everywhere else");
  password.addHelpText("after", PASSWORD_HELP).action(async (options: GlobalOptions) => {
    const place = findPlace(options, context.io.env);
    const { auth } = context.connect(options);
    const typed = await promptHidden(context.io, "Current password: ");
    const [current = "", next] = typed === undefined ? await pipedLines(context) : [typed, await newPassword(context)];
    if (typed === undefined && !next) throw new PawlError("invalid", "expected two lines: the current password, then the new one");
    const login = await auth.setPassword(current, next ?? "");
    if (!options.json) context.out.line("changed your password, and ended your other logins");
    finishLogin(login, place, options, context);
  });
  program
    .command("whoami")
    .description("show who you are and your permissions")
    .action(async (options: GlobalOptions) => {
      const me = await context.connect(options).auth.me();
      if (options.json) return context.out.json(me);
      const { name, via, expires_at: end, grants, cluster } = me;
      const method = via === null ? "via the admin token" : `via ${me.company ? "company " : ""}${plain(via)}`;
      context.out.line(`${plain(name)} at ${plain(cluster.name)}, ${method}${end === null ? "" : `, until ${context.out.time(end)}`}`);
      context.out.line(`grants: ${plain(grants.join(", ")) || "none"}`);
    });
}

function finishLogin({ name, expires_at: expiresAt, token }: LoggedIn, place: Place, options: GlobalOptions, { io, out }: Context): void {
  if (token === undefined) throw new PawlError("unavailable", "the server returned no login token");
  const { servers, caFile } = place;
  saveLogin(io.env, { servers, name, token, expiresAt, ...(caFile === undefined ? {} : { caFile }) });
  if (options.json) out.json({ name, expires_at: expiresAt, servers });
  else out.line(`logged in as ${plain(name)} at ${servers.join(", ")}, until ${out.time(expiresAt)}`);
  const variable = tokenVariable(io.env);
  if (variable === undefined) return;
  const how = `to work as ${plain(name)}, run: unset PAWL_TOKEN PAWL_TOKEN_FILE`;
  io.stderr.write(`warning: ${variable} is set and overrides this login; ${how}\n`);
}

async function logOut(options: GlobalOptions, context: Context): Promise<void> {
  const { io, out } = context;
  const isNamed = options.server !== undefined || Boolean(io.env["PAWL_SERVER"]);
  const login = findLogin(io.env, isNamed ? findPlace(options, io.env).servers : undefined);
  if (login === undefined) throw new PawlError("not_found", "you aren't logged in to that cluster");
  forgetLogin(io.env, login);
  try {
    await context.open(findPlace({ ...options, server: login.servers.join(",") }, io.env), login.token).auth.logout();
  } catch (error) {
    if (!(error instanceof PawlError)) throw error;
    const how = `logged out locally, but the cluster may still accept the login (${error.message}); change your password to revoke it`;
    throw new PawlError(error.code, how, { cause: error, outcome: error.outcome });
  }
  if (options.json) out.json({ status: "signed_out", name: login.name });
  else out.line(`${plain(login.name)} is logged out of ${login.servers.join(", ")}`);
}

async function namedLogin(context: Context, given: string | undefined): Promise<{ name: string; password: string }> {
  const name = given ?? (await promptVisible(context.io, "Name: "));
  if (name === undefined || name === "") throw new PawlError("invalid", "a user name is required: pawl login NAME");
  return { name, password: await secretLine(context, "Password: ") };
}

async function newPassword(context: Context): Promise<string> {
  const password = await promptHidden(context.io, `New password, ${limits.passwordMinChars} characters or more: `);
  if (password === undefined) return (await pipedLines(context))[0] ?? "";
  if ((await promptHidden(context.io, "Repeat the password: ")) === password) return password;
  throw new PawlError("invalid", "the passwords don't match; nothing was changed");
}

async function secretLine(context: Context, question: string): Promise<string> {
  return (await promptHidden(context.io, question)) ?? (await pipedLines(context))[0] ?? "";
}

/** Reads all lines at once, because a pipe can be read only once. */
async function pipedLines({ io }: Context): Promise<string[]> {
  const decoder = new TextDecoder("utf-8", { ignoreBOM: true });
  let text = "";
  for await (const piece of io.input()) {
    text += decoder.decode(piece, { stream: true });
    if (text.length > 8 * limits.passwordMaxChars) break;
  }
  return text.split(/\r?\n/);
}
