// `pawl user`: manages users and their grants.

import { advice } from "../../base/values.ts";
import type { Command } from "commander";
import { PawlError } from "../../base/errors.ts";
import type { User, UserCode } from "../../client/index.ts";
import { findConnection } from "../connection.ts";
import type { Context, GlobalOptions } from "../context.ts";
import { plain, type Display } from "../output.ts";

type GrantOptions = GlobalOptions & { readonly grant?: readonly string[]; readonly rate?: string };

export const GRANT_HELP = "a role (viewer, submitter, operator, admin) or permission, like viewer@* or jobs:write@shop; repeatable";

export function collectList(value: string, before: readonly string[] = []): readonly string[] {
  return [...before, ...value.split(",").map((each) => each.trim())];
}

/** Returns null for `none`, which removes the limit. */
export function parseRate(text: string | undefined): number | null | undefined {
  if (text === undefined || text === "none") return text === undefined ? undefined : null;
  if (/^[1-9]\d{0,5}$/.test(text)) return Number(text);
  throw new PawlError("invalid", `--rate: expected requests per second, like 50, got ${JSON.stringify(text)}`);
}

export function addUser(program: Command, context: Context): void {
  const user = program.command("user").description("manage users and their permissions");
  addCodeCommands(user, context);
  user
    .command("ls")
    .description("list users and their grants")
    .action(async (options: GlobalOptions) => {
      const users = await context.connect(options).users.list();
      if (options.json) return context.out.json(users);
      if (users.length === 0) return context.out.line("none that you can see; create one with `pawl user add`");
      context.out.table(
        ["USER", "GRANTS", "CREATED", "BY", "PASSWORD"],
        users.map((each) => rowOf(each, context.out)),
      );
    });
  user
    .command("set")
    .argument("<name>")
    .description("change a user's grants or rate limit")
    .option("--grant <grant>", `${GRANT_HELP}. Replaces all current grants; \`none\` removes them`, collectList)
    .option("--rate <n>", "rate limit: requests per second to each node; `none` removes it")
    .action(async (name: string, options: GrantOptions) => {
      const { grant, rate } = options;
      if (grant === undefined && rate === undefined) throw new PawlError("invalid", "nothing to change: give --grant or --rate");
      const grants = grant?.join() === "none" ? [] : grant;
      const set = await context.connect(options).users.set(name, { grants, rate: parseRate(rate) });
      if (options.json) context.out.json(set);
      else context.out.line(`${name} now has: ${set.grants.join(", ") || "no grants"}`);
    });
  user
    .command("logout")
    .argument("<name>")
    .description("log a user out everywhere; their password and tokens stay valid")
    .action(async (name: string, options: GlobalOptions) => {
      const done = await context.connect(options).users.logout(name);
      if (options.json) context.out.json(done);
      else context.out.line(`${name} is logged out everywhere; their tokens still work: see \`pawl token ls\``);
    });
  user
    .command("rm")
    .argument("<name>")
    .description("delete a user and their personal tokens")
    .action(async (name: string, options: GlobalOptions) => {
      const done = await context.connect(options).users.remove(name);
      if (options.json) context.out.json(done);
      else context.out.line(`${name} deleted, along with their personal tokens; the jobs, users and other tokens that they created remain`);
    });
}

function addCodeCommands(user: Command, context: Context): void {
  user
    .command("add")
    .argument("<name>")
    .description("create a user, and print a code for their first login")
    .option("--grant <grant>", GRANT_HELP, collectList)
    .option("--rate <n>", "rate limit: requests per second to each node")
    .action(async (name: string, options: GrantOptions) => {
      const added = { name, grants: options.grant ?? [], rate: parseRate(options.rate) ?? undefined };
      printCode(await context.connect(options).users.add(added), options, context);
    });
  user
    .command("code")
    .argument("<name>")
    .description("print a new login code for a user who forgot their password")
    .action(async (name: string, options: GlobalOptions) => {
      printCode(await context.connect(options).users.code(name), options, context);
    });
}

function printCode(made: UserCode, options: GlobalOptions, { io, out }: Context): void {
  if (options.json) return out.json(made);
  const { name, code } = made;
  if (code === null) return out.line(`${name} exists, but the login code was lost; get a new one with ${advice`user code ${name}`}`);
  const { servers, ca } = findConnection(options, io.env);
  const [server = ""] = servers;
  out.line(`${name} can use this code once, within an hour, to log in and choose a password:`);
  out.line(`  pawl login --server ${servers.join(",")} --code ${code}${ca === undefined ? "" : " --ca-file ca.pem"}`);
  out.line(`  ${server}/login#${code}`);
  if (ca !== undefined) out.line("They also need a copy of the cluster's ca.pem, which isn't secret.");
}

function rowOf({ name, grants, made_at: at, made_by: by, has_password: hasPassword, company }: User, { time }: Display): string[] {
  return [plain(name), plain(grants.join(", ")), time(at), plain(by), company ? "company login" : hasPassword ? "set" : "not set"];
}
