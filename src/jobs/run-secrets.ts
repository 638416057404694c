// Finds the encrypted secrets that an attempt needs.

import { hasText, utf8Text } from "../base/bytes.ts";
import { specFrom } from "../definition/stored.ts";
import type { Definition } from "./definition.ts";
import type { State } from "./state.ts";
import { coldKeys } from "./tables/cold.ts";

export type StoredSecret = { readonly revision: number; readonly atMs: number; readonly by: string; readonly sealed: string };

/** The current rows of the secrets that a payload references, by name. Unknown names are left out. */
export function secretRowsFor(state: State, { specJson }: Definition): [string, StoredSecret][] | undefined {
  // The first search is quick, because it starts with a rare byte. Only the second decides what a pod's start stores (H14).
  if (state.secrets === 0 || !hasText(specJson, "$secret") || !hasText(specJson, '"$secret"')) return undefined;
  const { namespace, payload } = specFrom(specJson);
  return secretNamesIn(payload).flatMap((name): [string, StoredSecret][] => {
    const stored = state.cold.get(coldKeys.secret(namespace, name));
    return stored === undefined ? [] : [[name, JSON.parse(utf8Text(stored)) as StoredSecret]];
  });
}

/**
 * Returns the secrets as they were when the attempt started, because those are the values that may appear in its pod's output. If a secret
 * hasn't changed since then, its current row is used, because that row is encrypted with the newest key.
 */
export function secretRowsOfPod(state: State, sequence: number, definition: Definition): [string, StoredSecret][] | undefined {
  const stored = state.cold.get(coldKeys.podSecrets(sequence));
  if (stored === undefined) return undefined;
  const current = new Map(secretRowsFor(state, definition));
  return (JSON.parse(utf8Text(stored)) as [string, StoredSecret][]).map(([name, then]) => {
    const now = current.get(name);
    return [name, now?.atMs === then.atMs && now.revision === then.revision ? now : then];
  });
}

/** Finds the names of the secrets that a payload uses. A reference like `{"$secret": "stripe"}` can appear at any depth. */
export function secretNamesIn(value: unknown): string[] {
  if (typeof value !== "object" || value === null) return [];
  const name = (value as { readonly $secret?: unknown }).$secret;
  return typeof name === "string" ? [name] : Object.values(value).flatMap(secretNamesIn);
}
