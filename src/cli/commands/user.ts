// Owns: `pawl user`: who may log in, and what each may do.

import type { Command } from "commander";
import { PawlError } from "../../base/errors.ts";
import type { User, UserCode } from "../../client/index.ts";
import { findConnection } from "../connection.ts";
import type { Context, GlobalOptions } from "../context.ts";
import { plain } from "../output.ts";
import type { Display } from "../output.ts";

type Granting = GlobalOptions & { readonly grant?: readonly string[]; readonly rate?: string };

export const GRANT = "role@namespace, like submitter@reports or viewer@* (viewer, submitter, operator, admin); again for more";

/** An option that may be given again. */
export function collected(value: string, before: readonly string[] = []): readonly string[] {
  return [...before, ...value.split(",").map((each) => each.trim())];
}

/** `none` takes it back. */
export function rateOf(text: string | undefined): number | null | undefined {
  if (text === undefined || text === "none") return text === undefined ? undefined : null;
  if (/^[1-9]\d{0,5}$/.test(text)) return Number(text);
  throw new PawlError("invalid", `--rate: expected requests a second, like 50, got ${JSON.stringify(text)}`);
}

export function addUser(program: Command, context: Context): void {
  const user = program.command("user").description("manage users and their permissions");
  addMaking(user, context);
  user.command("ls").description("list users, and what each may do").action(async (_: unknown, command: Command) => {
    const options = command.optsWithGlobals<GlobalOptions>();
    const users = await context.connect(options).users.list();
    if (options.json) return context.out.json(users);
    if (users.length === 0) return context.out.line("none; `pawl user add` makes one");
    context.out.table(["USER", "MAY", "MADE", "BY", "PASSWORD"], users.map((each) => rowOf(each, context.out)));
  });
  user
    .command("set")
    .argument("<name>")
    .description("change what somebody may do")
    .option("--grant <grant>", `${GRANT}; they take the place of all that he has, none takes all`, collected)
    .option("--rate <n>", "requests a second that he may send to each node; none takes it back")
    .action(async (name: string, _: unknown, command: Command) => {
      const options = command.optsWithGlobals<Granting>();
      const { grant, rate } = options;
      if (grant === undefined && rate === undefined) throw new PawlError("invalid", "nothing to change: give --grant or --rate");
      const grants = grant?.join() === "none" ? [] : grant;
      const set = await context.connect(options).users.set(name, { grants, rate: rateOf(rate) });
      if (options.json) context.out.json(set);
      else context.out.line(`${name} may now: ${set.grants.join(", ") || "nothing"}`);
    });
  user.command("logout").argument("<name>").description("end all his logins; his password and tokens stay").action(
    async (name: string, _: unknown, command: Command) => {
      const options = command.optsWithGlobals<GlobalOptions>();
      const done = await context.connect(options).users.logout(name);
      if (options.json) context.out.json(done);
      else context.out.line(`${name} is logged out everywhere; his tokens still count: pawl token ls`);
    });
  user.command("rm").argument("<name>").description("take somebody away, with his tokens").action(
    async (name: string, _: unknown, command: Command) => {
      const options = command.optsWithGlobals<GlobalOptions>();
      const done = await context.connect(options).users.remove(name);
      if (options.json) context.out.json(done);
      else context.out.line(`${name} deleted, with his tokens`);
    });
}

function addMaking(user: Command, context: Context): void {
  user
    .command("add")
    .argument("<name>")
    .description("make a user, and print a code for his first login")
    .option("--grant <grant>", GRANT, collected)
    .option("--rate <n>", "requests a second that he may send to each node")
    .action(async (name: string, _: unknown, command: Command) => {
      const options = command.optsWithGlobals<Granting>();
      const added = { name, grants: options.grant ?? [], rate: rateOf(options.rate) ?? undefined };
      tellCode(await context.connect(options).users.add(added), options, context);
    });
  user
    .command("code")
    .argument("<name>")
    .description("print a new code, for who forgot the password")
    .action(async (name: string, _: unknown, command: Command) => {
      const options = command.optsWithGlobals<GlobalOptions>();
      tellCode(await context.connect(options).users.code(name), options, context);
    });
}

function tellCode(made: UserCode, options: GlobalOptions, { io, out }: Context): void {
  if (options.json) return out.json(made);
  const { name, code } = made;
  if (code === null) return out.line(`${name} is there, but the code was told to nobody: \`pawl user code ${name}\` makes another`);
  const { servers, ca } = findConnection(options, io.env);
  const [server = ""] = servers;
  out.line(`${name} can log in once with this code within an hour; it asks for a new password:`);
  out.line(`  pawl login --server ${servers.join(",")} --code ${code}${ca === undefined ? "" : " --ca-file ca.pem"}`);
  out.line(`  ${server}/login#${code}`);
  if (ca !== undefined) out.line("They also need a copy of the cluster's ca.pem, which is no secret.");
}

function rowOf({ name, grants, made_at: at, made_by: by, has_password: hasPassword, company }: User, { time }: Display): string[] {
  return [plain(name), plain(grants.join(", ")), time(at), plain(by), company ? "company login" : hasPassword ? "set" : "not yet"];
}
