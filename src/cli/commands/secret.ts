// Owns: `pawl secret`. A value is never an argument: those are in the shell's history, and every user of the machine sees them.

import { randomBytes } from "node:crypto";
import type { Command } from "commander";
import { PawlError } from "../../base/errors.ts";
import type { Secret } from "../../client/index.ts";
import { limits } from "../../limits.ts";
import type { Context, GlobalOptions } from "../context.ts";
import { typedHidden } from "../hiddeninput.ts";
import { warnIfOutputIsPublic } from "../privatefile.ts";
import { secretTable } from "../views.ts";

type OfNamespace = GlobalOptions & { readonly namespace?: string };

const USUAL = "if absent, the only one that you may write in, or else `default`";

const examples = `
Examples:
  pawl secret set stripe < key.txt                 the line's end at the end of the file is left out
  pawl secret set stripe --namespace reports       asks for it
  pawl secret set hook --generate                  makes one that signs requests, and prints it once`;

export function addSecret(program: Command, context: Context): void {
  const secret = program.command("secret").description("manage passwords and keys for jobs");
  secret
    .command("set")
    .argument("<name>")
    .description("set the value, from standard input or as you type it")
    .option("--namespace <name>", `whose jobs may use it; ${USUAL}`)
    .option("--generate", "make one that signs requests, and print it once")
    .addHelpText("after", examples)
    // Refused here, since a refusal of the parser would show it.
    .allowExcessArguments()
    .action(async (name: string, _: unknown, command: Command) => {
      if (command.args.length > 1) {
        const why = "others see what stands on a command line";
        throw new PawlError("invalid", `${why}: write \`pawl secret set ${name}\`, and it asks for the value`);
      }
      const options = command.optsWithGlobals<OfNamespace & { readonly generate?: boolean }>();
      const { out, io } = context;
      const value = options.generate === true ? `whsec_${randomBytes(32).toString("base64")}` : await givenValue(context, name);
      const set = await context.connect(options).secrets.set(name, value, { namespace: options.namespace });
      if (options.json) return out.json(options.generate === true ? { ...set, value } : set);
      if (options.generate !== true) return out.line(`${name} set in ${set.namespace}, revision ${set.revision}`);
      warnIfOutputIsPublic(io);
      io.stderr.write(`${name} set in ${set.namespace}; give this to those who check signatures, it is not shown again:\n`);
      out.line(value);
    });
  secret
    .command("ls")
    .description("list secrets, without their values")
    .option("--namespace <name>", "only those of it")
    .action(async (_: unknown, command: Command) => {
      const options = command.optsWithGlobals<OfNamespace>();
      const secrets: Secret[] = [];
      for await (const each of context.connect(options).secrets.list({ namespace: options.namespace })) secrets.push(each);
      if (options.json) return context.out.json(secrets);
      const { head, rows } = secretTable(secrets, context.out);
      context.out.table(head, rows);
    });
  secret
    .command("rm")
    .argument("<name>")
    .description("delete it; jobs that refer to it fail until it is set again")
    .option("--namespace <name>", `whose it is; ${USUAL}`)
    .action(async (name: string, _: unknown, command: Command) => {
      const options = command.optsWithGlobals<OfNamespace>();
      const done = await context.connect(options).secrets.remove(name, { namespace: options.namespace });
      if (options.json) context.out.json(done);
      else context.out.line(`${name} deleted in ${done.namespace}`);
    });
}

async function givenValue({ io }: Context, name: string): Promise<string> {
  const typed = await typedHidden(io, `Value of ${name} (not shown): `);
  if (typed !== undefined) return typed;
  const pieces: Uint8Array[] = [];
  let bytes = 0;
  for await (const piece of io.input()) {
    bytes += piece.length;
    if (bytes > limits.secretMaxBytes + 2) throw new PawlError("too_large", `a secret has at most ${limits.secretMaxBytes} bytes`);
    pieces.push(piece);
  }
  return Buffer.concat(pieces).toString().replace(/\r?\n$/, "");
}
