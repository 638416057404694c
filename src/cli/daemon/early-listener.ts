// Owns: that a node answers before most of the program is loaded. Only where the API will listen is needed for it.
// (E1) The command line is read here as far as settings go. What is wrong with it, start.ts says: then there is no door yet.

import { openDoor, type Door } from "../../api/http/startup-server.ts";
import { isLoopback } from "../../base/address.ts";
import type { PawlError } from "../../base/errors.ts";
import { loadConfig, type Config } from "../../config/config.ts";
import type { System } from "../../system.ts";

/** One to take the connection, one to read from it. */
const TURNS_OF_AN_ANSWER = 2;

/** Between two parts of what is loaded: those are answered who ask meanwhile. */
export async function answerMeanwhile(system: System): Promise<void> {
  for (let turn = 0; turn < TURNS_OF_AN_ANSWER; turn++) await new Promise<void>((resolve) => system.soon(resolve));
}

/** Only where the API may surely listen as it is set. */
export async function doorOf({ node, api, tls }: Config, refusal?: PawlError): Promise<Door | undefined> {
  return isLoopback(api.host) && tls === undefined && api.port !== 0 ? openDoor(node.id, api, refusal) : undefined;
}

/** `args`: of `pawl start` (E1). */
export async function openEarly(args: readonly string[], env: NodeJS.ProcessEnv): Promise<Door | undefined> {
  const { config: file, ...flags } = flagsIn(args);
  if (["check", "help"].some((name) => Object.hasOwn(flags, name))) return undefined;
  try {
    return await doorOf(loadConfig({ file, flags, env }));
  } catch {
    return undefined;
  }
}

function flagsIn(args: readonly string[]): Record<string, string> {
  const flags: Record<string, string> = {};
  for (const [at, arg] of args.entries()) {
    const [, name, value] = /^--([^=]+)(?:=(.*))?$/s.exec(arg) ?? [];
    const next = args[at + 1];
    if (name !== undefined) flags[name] = value ?? (next?.startsWith("-") === false ? next : "true");
  }
  return flags;
}
