// Brings a state from before the last release up to the oldest version that a node serves (H14). Until then, the node only votes and
// applies. The rest of an old log names rows and revisions as its release made them, so the raise has to follow it in the log.

import { ByteWriter } from "../base/bytes.ts";
import { OLDEST_SERVED_STATE_VERSION } from "../base/state-versions.ts";
import { beginEntry, commandKind, commandsOf, encodeCommand, type Command } from "../jobs/command.ts";
import type { State } from "../jobs/state.ts";
import { limits } from "../limits.ts";
import type { Entry } from "../raft/types.ts";

type Log = {
  readonly firstIndex: number;
  readonly lastIndex: number;
  entries(from: number, to: number, maxBytes: number): readonly Entry[];
};

export const RAISE_TO_SERVED: Command = { kind: "raiseVersion", to: OLDEST_SERVED_STATE_VERSION };

/** An empty state isn't outdated: the entry that starts its cluster gives it a version. */
export function isOutdated(state: Pick<State, "version" | "clusterId">): boolean {
  return state.version < OLDEST_SERVED_STATE_VERSION && state.clusterId !== "";
}

/** The entry leaves the cluster's clock where it is, because nobody has looked at what became due since. */
export function raisingEntry({ clockMs }: State): Uint8Array {
  const out = new ByteWriter();
  beginEntry(out, { clockMs, elapsedMs: 0 });
  out.raw(encodeCommand(RAISE_TO_SERVED));
  return out.take();
}

/** Whether the state, or an entry that it has yet to apply, has a version that this build serves. */
export function reachesServedVersion(state: Pick<State, "version" | "appliedIndex">, log: Log): boolean {
  if (state.version >= OLDEST_SERVED_STATE_VERSION) return true;
  // A leader's snapshot has replaced this state.
  if (log.firstIndex > state.appliedIndex + 1) return true;
  for (let next = state.appliedIndex + 1; next <= log.lastIndex;) {
    const entries = log.entries(next, log.lastIndex, limits.appendMaxBytes);
    if (entries.some(raisesToServed)) return true;
    next += entries.length;
  }
  return false;
}

function raisesToServed({ kind, data }: Entry): boolean {
  if (kind !== "command" || data.length === 0) return false;
  for (const command of commandsOf(data)) {
    if (command.kind === commandKind.raiseVersion && command.body.u32() >= OLDEST_SERVED_STATE_VERSION) return true;
  }
  return false;
}

export function outdatedText({ version }: Pick<State, "version">): string {
  return `the data has state version ${version}, and is served once a leader of this version of Pawl has raised it`;
}
