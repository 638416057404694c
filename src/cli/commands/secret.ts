// `pawl secret`. It never takes a value as an argument, because arguments end up in the shell history and other users can see them.

import { randomBytes } from "node:crypto";
import type { Command } from "commander";
import { PawlError } from "../../base/errors.ts";
import { exactTextOf } from "../../base/textfile.ts";
import type { Secret } from "../../client/index.ts";
import { limits } from "../../limits.ts";
import type { Context, GlobalOptions } from "../context.ts";
import { promptHidden } from "../auth/password-prompt.ts";
import { makeOutputPrivate } from "../auth/private-file.ts";
import { secretTable } from "../views.ts";

type Options = GlobalOptions & { readonly namespace?: string };

const DEFAULT_HELP = "by default, the only one you can write to, or else `default`";

const examples = `
Examples:
  pawl secret set stripe < key.txt                 a trailing newline is removed
  pawl secret set stripe --namespace reports       prompts for the value
  pawl secret set hook --generate                  generates a signing secret and prints it once`;

export function addSecret(program: Command, context: Context): void {
  const secret = program.command("secret").description("manage passwords and keys for jobs");
  secret
    .command("set")
    .argument("<name>")
    .description("set a secret from standard input or a prompt")
    .option("--namespace <name>", `the namespace whose jobs can use it; ${DEFAULT_HELP}`)
    .option("--generate", "generate a secret for signing requests, and print it once")
    .addHelpText("after", examples)
    // Reject extra arguments ourselves, because the parser's error would print the secret.
    .allowExcessArguments()
    .action(async (name: string, _: unknown, command: Command) => {
      if (command.args.length > 1) {
        const why = "other users can see command-line arguments";
        throw new PawlError("invalid", `${why}; run \`pawl secret set ${name}\` and enter the value at the prompt`);
      }
      const options = command.optsWithGlobals<Options & { readonly generate?: boolean }>();
      const { out, io } = context;
      if (options.generate === true) makeOutputPrivate(io);
      const value = options.generate === true ? `whsec_${randomBytes(32).toString("base64")}` : await readValue(context, name);
      const set = await context.connect(options).secrets.set(name, value, { namespace: options.namespace });
      if (options.json) return out.json(options.generate === true ? { ...set, value } : set);
      if (options.generate !== true) return out.line(`${name} set in ${set.namespace}, revision ${set.revision}`);
      io.stderr.write(`${name} set in ${set.namespace}; share it with the receivers that verify signatures. It won't be shown again:\n`);
      out.line(value);
    });
  secret
    .command("ls")
    .description("list secrets, without their values")
    .option("--namespace <name>", "only secrets in this namespace")
    .action(async (options: Options) => {
      const secrets: Secret[] = [];
      for await (const each of context.connect(options).secrets.list({ namespace: options.namespace })) secrets.push(each);
      if (options.json) return context.out.json(secrets);
      const { head, rows } = secretTable(secrets, context.out);
      context.out.table(head, rows);
    });
  secret
    .command("rm")
    .argument("<name>")
    .description("delete a secret; jobs that use it fail until you set it again")
    .option("--namespace <name>", `the secret's namespace; ${DEFAULT_HELP}`)
    .action(async (name: string, options: Options) => {
      const done = await context.connect(options).secrets.remove(name, { namespace: options.namespace });
      if (options.json) context.out.json(done);
      else context.out.line(`${name} deleted from ${done.namespace}`);
    });
}

async function readValue({ io }: Context, name: string): Promise<string> {
  const typed = await promptHidden(io, `Value of ${name} (not shown): `);
  if (typed !== undefined) return typed;
  const pieces: Uint8Array[] = [];
  let bytes = 0;
  for await (const piece of io.input()) {
    bytes += piece.length;
    if (bytes > limits.secretMaxBytes + 2) throw new PawlError("too_large", `a secret can be at most ${limits.secretMaxBytes} bytes`);
    pieces.push(piece);
  }
  return exactTextOf(Buffer.concat(pieces), "standard input").replace(/\r?\n$/, "");
}
