// Owns: the tree of commands and what becomes of their failures: one line on stderr (JSON with --json) and the exit code.

import { Command, CommanderError } from "commander";
import { PawlError, messageOf } from "../base/errors.ts";
import { version } from "../base/version.ts";
import { createClient } from "../client/index.ts";
import { networkTransport } from "../client/transport.ts";
import type { Client } from "../client/index.ts";
import { findConnection, noteOnChoice, whoseToken } from "./connection.ts";
import type { Connection } from "./connection.ts";
import type { Context, ProcessParts } from "./context.ts";
import { exitCodeMeanings, exitCodeOf, exitCodes } from "./exitcodes.ts";
import type { ExitCode } from "./exitcodes.ts";
import { addCommands, commandNames } from "./parser/command-groups.ts";
import { addHelp, helpSettings } from "./parser/help.ts";
import { inOwnWords } from "./format/error-messages.ts";
import type { Invocation } from "./format/error-messages.ts";
import { output, plain, shownOn } from "./output.ts";
import type { Io } from "./output.ts";
import { StaleAnswers } from "./connect/stale-reads.ts";
import { commandAt, reworded, withGroup } from "./parser/rewrite-args.ts";
import { instantOfShown, ownTime, timesFor, withLongTime, withTimes } from "./format/timestamps.ts";
import { warnOfMisspelledVariables } from "./variables.ts";
import { NodeClock } from "./connect/node-clock.ts";
import { checkOptionValues } from "./parser/option-values.ts";

/** Runs one command line (without program name) and returns its exit code. Never throws. */
export async function run(argv: readonly string[], io: Io, parts: ProcessParts): Promise<ExitCode> {
  let code: ExitCode = exitCodes.ok;
  let root: Command | undefined;
  let invocation: Invocation | undefined;
  const clients: Client[] = [];
  const stale = new StaleAnswers(io);
  const clock = new NodeClock(io.system);
  let connection: Connection | undefined;
  const open = (given: Connection): Client => {
    const note = connection === undefined ? noteOnChoice(given.servers, root?.opts() ?? {}, io.env) : undefined;
    if (note !== undefined) io.stderr.write(`note: ${plain(note)}\n`);
    connection = given;
    const client = clientFor(given, io, stale, clock);
    clients.push(client);
    return client;
  };
  const complain = (error: unknown): void => {
    const text = complaint(inOwnWords(error, invocation), isJson(context.argv), io);
    io.stderr.write(`${shownOn(io.stderr, text)}\n`);
  };
  const context: Context = {
    ...parts,
    get argv() {
      return invocation?.argv ?? argv;
    },
    io,
    out: output(io),
    stale,
    clock,
    exit: (given) => void (code = given),
    complain,
    connect: (options) => open(findConnection(options, io.env)),
    open: ({ servers, ca }, token = "") => open({ servers, ca, token, tokenFrom: "this login" }),
  };
  try {
    const line = withGroup(argv, commandNames);
    root = await program(context, line.words[0] ?? "");
    invocation = reworded(root, line);
    checkOptionValues(invocation.command);
    await root.parseAsync([...invocation.argv], { from: "user" });
    stale.finish();
    return code;
  } catch (thrown) {
    const error = stale.explain(thrown);
    // Commander has told its own refusals already.
    if (error instanceof CommanderError) return error.exitCode === 0 ? exitCodes.ok : exitCodes.usage;
    complain(connection === undefined ? error : whoseToken(error, connection));
    if (invocation && clients[0] && !isJson(context.argv)) await hintAtKey(thrown, invocation.command, clients[0], io);
    return exitCodeOf(error);
  } finally {
    await Promise.all(clients.map((client) => client.close()));
  }
}

async function hintAtKey(error: unknown, command: Command, client: Client, io: Io): Promise<void> {
  const { isAboutUnknownId, namedJob, suggestIds } = await import("./format/key-hints.ts");
  const typed = namedJob(command);
  if (typed !== undefined && isAboutUnknownId(error, typed)) await suggestIds(typed, client, io);
}

function clientFor(connection: Connection, io: Io, stale: StaleAnswers, clock: NodeClock): Client {
  return createClient({ ...connection, system: io.system, stale, transport: clock.watching(networkTransport(connection.ca)) });
}

function isJson(argv: readonly string[]): boolean {
  const end = argv.indexOf("--");
  return (end < 0 ? argv : argv.slice(0, end)).includes("--json");
}

/** One line, or for a bug the whole stack. */
function complaint(error: unknown, asJson: boolean, { stderr, env }: Io): string {
  const known = error instanceof PawlError ? error : undefined;
  const message = messageOf(error).replaceAll("\n", " ");
  const { code = "internal", outcome, reason } = known ?? {};
  if (asJson) return JSON.stringify({ error: { code, message, outcome, reason } });
  if (!known) return `pawl: bug: ${error instanceof Error ? (error.stack ?? message) : message}`;
  const shown = withTimes(plain(message), timesFor(stderr.isTTY === true, env));
  return `pawl: ${shown}${known.outcome === "unknown" ? " (the outcome is unknown)" : ""}`;
}

/** A time that a command printed can be pasted into any option that takes one. */
function readShownTimes(command: Command, { env, system }: Io): void {
  for (const option of command.options.filter(({ flags }) => /<(?:time|instant)>/.test(flags))) {
    const typed: unknown = command.getOptionValue(option.attributeName());
    if (typeof typed !== "string") continue;
    const instant = instantOfShown(withLongTime(typed, ownTime(new Date(system.wallMs()).toISOString(), env)), env);
    if (instant !== undefined) command.setOptionValue(option.attributeName(), instant);
  }
}

async function program(context: Context, name: string): Promise<Command> {
  const root = new Command("pawl")
    .description("a clustered job scheduler")
    .version(version, "-V, --version")
    .option("--server <urls>", "server URLs, comma-separated (PAWL_SERVER; default: the cluster on this machine)")
    .option("--token-file <file>", "token file (PAWL_TOKEN, PAWL_TOKEN_FILE; default: your `pawl login` session)")
    .option("--ca-file <file>", "CA certificate to trust for HTTPS (PAWL_CA_FILE)")
    .option("--json", "print results and errors as JSON")
    .exitOverride()
    .configureHelp(helpSettings)
    .configureOutput({
      writeOut: (text) => context.io.stdout.write(text),
      writeErr: (text) => context.io.stderr.write(shownOn(context.io.stderr, text)),
      getOutHasColors: () => false,
      getErrHasColors: () => false,
    })
    .showHelpAfterError("(use --help for usage)")
    .hook("preAction", (_, command) => warnOfMisspelledVariables(command, context.io))
    .hook("preAction", (_, command) => readShownTimes(command, context.io))
    // Every action finds the global options among its own.
    .hook("preAction", (_, command) => void Object.assign(command.opts(), command.optsWithGlobals()));
  await addCommands(root, context, name);
  context.stale?.offerIn(root);
  addHelp(root, (names) => commandAt(root, names));
  root.addHelpText("after", `\nExit codes:\n${exitCodeMeanings.map(([code, text]) => `  ${String(code).padEnd(4)}${text}`).join("\n")}`);
  return root;
}
