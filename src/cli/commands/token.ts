// `pawl token`: manages service and personal tokens. A new token is written to a private file, or printed by itself on stdout.

import { advice } from "../../base/values.ts";
import type { Command } from "commander";
import { isDeepStrictEqual } from "node:util";
import { PawlError } from "../../base/errors.ts";
import { unlessRefused } from "../../base/fallbacks.ts";
import type { AccessToken, Client, MadeToken, NewAccessToken } from "../../client/index.ts";
import { tokenInFile } from "../../config/admin-token.ts";
import { limits } from "../../limits.ts";
import { serviceLimits } from "../../limits/services.ts";
import type { System } from "../../system.ts";
import type { Context, GlobalOptions } from "../context.ts";
import { isoOfTyped } from "../durations.ts";
import { exitCodeOf, exitCodes } from "../exitcodes.ts";
import { plain, type Display } from "../output.ts";
import { makeOutputPrivate, writePrivately } from "../auth/private-file.ts";
import { GRANT_HELP, collectList, parseRate } from "./user.ts";

type AddOptions = GlobalOptions & {
  readonly grant?: readonly string[];
  readonly rate?: string;
  readonly expires?: string;
  readonly out?: string;
  readonly own?: boolean;
  readonly ensure?: boolean;
};

const examples = `
Examples:
  pawl token add app --grant submitter@reports --expires 90d --out app.token
  pawl token add laptop --own --out my.token       for yourself, after \`pawl login\``;

export function addToken(program: Command, context: Context): void {
  const token = program.command("token").description("manage tokens for programs");
  token
    .command("add")
    .argument("<name>")
    .description("create a token, and print it once or write it to a file")
    .option("--grant <grant>", GRANT_HELP, collectList)
    .option("--expires <duration>", "how long it's valid, like 90d; one year by default")
    .option("--rate <n>", "rate limit: requests per second to each node")
    .option("--own", "create a personal token with your permissions, or fewer with --grant")
    .option("--out <file>", "write the token to this file, which only you can read")
    .option("--ensure", "with --out: keep this token if the file has it and it's valid, or else replace it; waits for the cluster")
    .addHelpText("after", examples)
    .action((name: string, options: AddOptions) => add(name, options, context));
  token
    .command("ls")
    .description("list tokens, without their values")
    .action(async (options: GlobalOptions) => {
      const tokens = await context.connect(options).tokens.list();
      if (options.json) return context.out.json(tokens);
      if (tokens.length === 0) return context.out.line("none that you can see; create one with `pawl token add`");
      context.out.table(
        ["TOKEN", "GRANTS", "OWNER", "CREATED", "BY", "EXPIRES"],
        tokens.map((each) => rowOf(each, context.out)),
      );
    });
  token
    .command("rm")
    .argument("<name>")
    .description("revoke a token on all nodes")
    .action(async (name: string, options: GlobalOptions) => {
      const done = await context.connect(options).tokens.remove(name);
      if (options.json) context.out.json(done);
      else context.out.line(`${done.name} deleted: it's no longer accepted`);
    });
}

async function add(name: string, options: AddOptions, context: Context): Promise<void> {
  const { grant: grants, expires, own, json, out: file = "-" } = options;
  const { io, out } = context;
  const until = expires === undefined ? undefined : isoOfTyped(expires, "--expires");
  const wanted = { name, grants, expires: until, rate: parseRate(options.rate) ?? undefined, own };
  if (options.ensure === true && (file === "-" || own === true)) throw new PawlError("invalid", "--ensure needs --out FILE, and no --own");
  const client = context.connect(options);
  if (file !== "-") {
    const old = options.ensure === true ? (await listOnceUp(client, io.system)).find((each) => each.name === name) : undefined;
    const kept = old !== undefined && isUsable(old, file, wanted, io.system.wallMs()) ? old : undefined;
    const { id, name: fullName, expires_at } = kept ?? (await createInFile(file, client, wanted, old));
    if (json) return out.json({ id, name: fullName, expires_at, file });
    if (kept !== undefined) return out.line(`${file} already has the token ${fullName}`);
    return out.line(`wrote the token ${fullName} to ${file}; it expires at ${out.time(expires_at ?? "")}`);
  }
  makeOutputPrivate(io);
  const created = await createToken(client, wanted);
  if (json) return out.json(created);
  io.stderr.write(`${created.name} is valid until ${out.time(created.expires_at)}; it won't be shown again:\n`);
  out.line(created.token ?? "");
}

async function listOnceUp({ tokens }: Client, system: System): Promise<readonly AccessToken[]> {
  const deadlineMs = system.monotonicMs() + serviceLimits.tokenEnsureMs;
  for (;;) {
    try {
      return await tokens.list();
    } catch (error) {
      if (exitCodeOf(error) !== exitCodes.unavailable || system.monotonicMs() >= deadlineMs) throw error;
    }
    await new Promise<void>((resolve) => system.after(limits.memberPollMs, resolve));
  }
}

/**
 * Whether an existing token can be reused: it must be stored in `file` and must not have expired. Throws if its grants differ from the
 * requested grants, so that a mistyped name or grant doesn't cause the token to be revoked and replaced.
 */
function isUsable(token: AccessToken, file: string, { grants = [] }: NewAccessToken, nowMs: number): boolean {
  const isInFile = unlessRefused(() => tokenInFile(file))?.includes(`_${token.id}_`) === true;
  const hasExpired = token.expires_at !== null && Date.parse(token.expires_at) <= nowMs;
  if (!isDeepStrictEqual(new Set(grants), new Set(token.grants))) {
    throw new PawlError("conflict", `${token.name} exists with other grants; to replace it, first run ${advice`token rm ${token.name}`}`);
  }
  return isInFile && !hasExpired;
}

/** Creates a token in place of `old`, and saves it to a file. If saving fails, the token is revoked. */
async function createInFile(file: string, client: Client, wanted: NewAccessToken, old: AccessToken | undefined): Promise<MadeToken> {
  let created: MadeToken | undefined;
  try {
    return await writePrivately(file, async (write) => {
      if (old !== undefined) await client.tokens.remove(old.name);
      created = await createToken(client, wanted);
      write(`${created.token}\n`);
      return created;
    });
  } catch (error) {
    if (created !== undefined) await client.tokens.remove(created.name);
    throw error;
  }
}

/** Creates a token. If the response containing its secret was lost, revokes the unusable token and creates another. */
export async function createToken({ tokens }: Client, wanted: NewAccessToken): Promise<MadeToken> {
  const created = await tokens.add(wanted);
  if (created.token !== null) return created;
  await tokens.remove(created.name);
  const again = await tokens.add(wanted);
  if (again.token !== null) return again;
  throw new PawlError("unavailable", `the response with the token was lost twice; run ${advice`token rm ${created.name}`} and try again`);
}

function rowOf({ name, grants, owner, made_at: at, made_by: by, expires_at: end }: AccessToken, { time }: Display): string[] {
  const until = end === null ? "" : time(end);
  return [plain(name), plain(grants.join(", ")), plain(owner ?? ""), time(at), plain(by), until];
}
