// Owns: `pawl start`: settings, the admin token that is made at need, and the life of the node's process from the outside.
// The node itself is src/node.ts.
// (P1) Nothing is created before all settings have been accepted; with --check nothing is created at all.
// (P2) The first SIGTERM or SIGINT stops in order and ends with 0; the second ends the process at once.
// (P3) A child of `pawl dev` stops when its parent's end of standard input closes, however the parent ended.

import { dirname } from "node:path";
import { Option, type Command } from "commander";
import { doorOf, type Door } from "../api/http/startup-server.ts";
import { PawlError } from "../base/errors.ts";
import { freeSpaceOf } from "../base/freespace.ts";
import { loadAlsoFrom, startThread } from "../base/packed.ts";
import { checkAddressSpace } from "../base/machine.ts";
import { limits } from "../limits.ts";
import { apiUrlsOf, loadConfig } from "../config/config.ts";
import type { Config } from "../config/config.ts";
import { makeAdminToken } from "../config/admin-token.ts";
import { exposures, makePrivate, secretFilesOf } from "../config/exposure.ts";
import { allKeys } from "../config/keys.ts";
import { flagOf, variableOf } from "../config/place.ts";
import { certificateTerm } from "../net/certificatecheck.ts";
import { unusedCertificateWarning } from "../net/certificatefolder.ts";
import { exitCodes, nodeExitCodeOf } from "./exitcodes.ts";
import type { ExitCode } from "./exitcodes.ts";
import type { Context } from "./context.ts";
import { writeNodeNote } from "./devfile.ts";
import { answerMeanwhile } from "./daemon/early-listener.ts";
import { fullDiskError, outlastingFullDisks } from "../threads/restarts.ts";
import type { Life, RestartParts } from "../threads/restarts.ts";
import { onStopSignal } from "./daemon/stop-signals.ts";
import type { System } from "../system.ts";
import { toldToSystemd } from "./daemon/systemd-notify.ts";

/** What `pawl start` needs of a node; src/node.ts has it. */
export type Node = Omit<Life, "discard" | "isBusy">;

type StartOptions = Readonly<Record<string, string | boolean | undefined>>;

export function addStart(program: Command, context: Context): void {
  const command = program
    .command("start")
    .description("run a node")
    .option("--config <file>", "TOML settings file; see cluster.example.toml")
    .option("--self-signed [names]", "create a single node's certificate and admin token; names besides localhost are comma separated")
    .option("--check", "check the settings and exit without changing anything");
  for (const key of allKeys) {
    const value = key.kind === "boolean" ? "[true|false]" : "<value>";
    const isList = key.kind === "list" || key.kind === "members" || key.kind === "plugins";
    // A list's flag may repeat: keeping only the last would drop, say, a network that jobs must not reach.
    const joined = (text: string, before: string | undefined): string => (isList && before && text ? `${before},${text}` : text);
    const option = new Option(`${flagOf(key.path)} ${value}`, `${key.describe} (${variableOf(key.path)})`);
    command.addOption(option.argParser(joined).hideHelp(key.isEnvOnly === true));
    if (key.isEnvOnly === true) command.addHelpText("after", `\nOnly in the environment:\n  ${variableOf(key.path)}  ${key.describe}`);
  }
  command.option("--data-dir <value>", `same as ${flagOf("node.data_dir")}`);
  command.option("--join [true|false]", `same as ${flagOf("cluster.join")}: join a running cluster with a new data directory`);
  command.action(async (options: StartOptions) => {
    context.exit(await start(options, context));
  });
}

async function start(options: StartOptions, context: Context): Promise<ExitCode> {
  const file = typeof options["config"] === "string" ? options["config"] : undefined;
  const sources = { file, flags: flagsOf(options), env: context.io.env };
  const config = loadConfig(sources);
  if (options["check"] === true) {
    // A sole member would start with an expired certificate, but no caller would accept it.
    const warning = certificateTerm(config, context.io.system.wallMs(), false)?.warning;
    makePrivate(secretFilesOf(config), config.shell.account?.name);
    const told = exposures(config).map(({ text }) => text);
    const unused = config.tls && unusedCertificateWarning(dirname(config.tls.ca), config.node.id);
    for (const text of [warning, unused, ...told]) if (text !== undefined) context.out.line(`warning: ${text}`);
    const { heldVersion } = config.cluster;
    if (heldVersion !== undefined) context.out.line(`note: this node holds the state version at ${heldVersion}`);
    context.out.line(`ok: node ${config.node.id} of cluster ${config.cluster.name}, ${config.cluster.members.length} member(s)`);
    return exitCodes.ok;
  }
  const { complain, io: { system } } = context;
  const stops = stopRequests(context);
  const names = options["selfSigned"];
  if (names !== undefined) {
    const { selfSign } = await import("./install/prepare.ts");
    await selfSign(config, typeof names === "string" ? names : "", context.io);
  }
  const parts: RestartParts = {
    system, complain, after: "full_disk",
    freeSpace: () => freeSpaceOf(config.node.dataDir),
    start: (door) => startOnce(config, door, system),
    openDoor: (refusal) => doorOf(config, refusal),
  };
  const urls = apiUrlsOf(sources, config.tls !== undefined);
  loadAlsoFrom(config.node.dataDir);
  const node = await parts.start(context.door).catch(async (error: unknown) => {
    return failed((await fullDiskError(error, parts.freeSpace)) ?? deniedError(error) ?? error, context);
  });
  if (typeof node === "number") return node;
  // Elsewhere stdout holds the log alone, which says the same.
  if (context.io.stdout.isTTY) context.out.line(`node ${config.node.id}: API at ${node.apiAddress}`);
  const removeNote = leaveNote(config, config.api.port === 0 ? { ...urls, own: node.apiAddress } : urls, context);
  const running = toldToSystemd(outlastingFullDisks(node, parts), context);
  const overrunMs = config.plugins.length === 0 ? 0 : limits.overrunMaxMs;
  return runUntilStopped(running, stops, context, config.worker.graceMs + overrunMs).finally(removeNote);
}

/** Lets this user's commands find the node. `pawl dev` leaves one note for all of its children. */
function leaveNote({ node, auth, tls }: Config, { own, members }: ReturnType<typeof apiUrlsOf>, { io: { env } }: Context): () => void {
  if (env["PAWL_DEV_CHILD"] === "1") return () => undefined;
  const note = { pid: process.pid, id: node.id, servers: [own], members, tokenFile: auth.adminTokenFile, caFile: tls?.ca };
  return writeNodeNote(env, note, node.dataDir);
}

async function startOnce(config: Config, opened: Door | undefined, system: System): Promise<Life> {
  checkAddressSpace();
  const core = startThread("core");
  const door = opened ?? (await doorOf(config));
  try {
    const isTokenNew = makeAdminToken(config.auth.adminTokenFile);
    const { startNode } = await loadNode(system);
    return await startNode(config, { system, core, door, isTokenNew, isOfNodeAlone: true });
  } catch (error) {
    door?.close();
    await core.terminate();
    throw error;
  }
}

/** In parts, between which those are answered who ask meanwhile. */
async function loadNode(system: System): Promise<typeof import("../node.ts")> {
  for (const load of [() => import("../api/schemas.ts"), () => import("../api/server.ts")]) {
    await answerMeanwhile(system);
    await load();
  }
  return import("../node.ts");
}

/** A folder that is mounted into a container often belongs to another user. */
function deniedError(error: unknown): PawlError | undefined {
  const { code, path } = (error ?? {}) as NodeJS.ErrnoException;
  if (path === undefined || (code !== "EACCES" && code !== "EROFS")) return undefined;
  const problem = `user ${process.geteuid?.()} can't use ${path} (${code})`;
  return new PawlError("config", `${problem}; the data directory must be writable by this user`, { cause: error });
}

function failed(error: unknown, context: Context): ExitCode {
  context.complain(error);
  return nodeExitCodeOf(error);
}

/** Flags as src/config/config.ts takes them; a boolean flag without value means true. */
function flagsOf(options: StartOptions): Record<string, string> {
  const flags: Record<string, string> = {};
  for (const [name, value] of Object.entries(options)) {
    const flag = name.replaceAll(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`);
    if (value !== undefined) flags[flag] = String(value);
  }
  return flags;
}

/** Calls `ask` for every request to stop. */
export type StopRequests = (ask: () => void) => void;

/** Requests are counted from the start on, so that one during the start is not lost. */
function stopRequests(context: Context): StopRequests {
  let asked = 0;
  let ask: (() => void) | undefined;
  const note = (): void => {
    asked++;
    if (ask) ask();
    else if (asked > 1) context.exitNow(exitCodes.refused);
  };
  onStopSignal(context, note);
  context.outliveOutput?.();
  if (context.io.env["PAWL_DEV_CHILD"] === "1") context.onInputEnd(() => asked === 0 && note());
  return (then) => {
    ask = then;
    for (let count = asked; count > 0; count--) then();
  };
}

/**
 * Waits for the node's end: 0 after an orderly stop, else the code of what made it fail (P2), a moment later: callers whose outcome is
 * unknown are to hear that.
 */
export async function runUntilStopped(
  node: Node, stops: StopRequests, context: Context, graceMs: number = limits.drainMs,
): Promise<ExitCode> {
  return new Promise<ExitCode>((resolve) => {
    let stopping = false;
    let code: ExitCode = exitCodes.ok;
    const endNow = (given: ExitCode): void => {
      node.abandon();
      context.exitNow(given);
    };
    const fail = (error: unknown): void => {
      code = failed(error, context);
      context.io.system.after(limits.lastAnswersMs, () => {
        node.abandon();
        resolve(code);
      });
    };
    node.failed.then(fail, fail);
    stops(() => {
      if (stopping) return endNow(exitCodes.refused);
      stopping = true;
      context.io.system.after(limits.stopMaxMs - limits.drainMs + graceMs, () => endNow(exitCodes.refused));
      node.stop().then(() => (node.isLogStuck() ? endNow(code) : resolve(code)), fail);
    });
  });
}
