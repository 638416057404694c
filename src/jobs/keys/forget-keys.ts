// Forgets the rates and turns that the leader found to be of no more use (H36). A row that a start has renewed since then stays.

import type { ByteReader } from "../../base/bytes.ts";
import { limits } from "../../limits.ts";
import type { State } from "../state.ts";

/** Row numbers, and the leader's time when it chose them. */
export type UnusedKeyTimes = { readonly atMs: number; readonly rates: readonly number[]; readonly turns: readonly number[] };

export function applyForgetKeys({ keys, clockMs }: State, body: ByteReader): void {
  const { atMs, rates, turns } = JSON.parse(body.string()) as UnusedKeyTimes;
  for (const row of rates) keys.rates.forget(row, clockMs);
  for (const row of turns) keys.turns.forget(row, Math.min(atMs, clockMs) - limits.turnKeptMs);
}
