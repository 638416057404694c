// Starts a placeholder server on the API address, so a node responds before most of the program has loaded.
// (E1) Only the settings flags are parsed here. If they are invalid, no server starts, and start.ts reports the error.

import { doorOf, type Door } from "../../api/http/startup-server.ts";
import { loadConfig } from "../../config/config.ts";
import type { System } from "../../system.ts";

/** A request takes two turns of the event loop: one to accept the connection and one to read from it. */
const TURNS_PER_REQUEST = 2;

/** Yields to the event loop between loading steps, so pending requests get a response. */
export async function answerMeanwhile(system: System): Promise<void> {
  for (let turn = 0; turn < TURNS_PER_REQUEST; turn++) await new Promise<void>((resolve) => system.soon(resolve));
}

/** `args` are the arguments of `pawl start`. Errors in them are ignored here (E1). */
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
