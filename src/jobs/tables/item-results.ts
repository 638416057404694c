// Keeps the result of an item that finishes before its summary exists (H44). Apply can't read a body, so a copy stays in the state.
// The copy goes when the item's `keep` ends, unless a summary has claimed it. Then it stays like any result that has a dependent.

import { mayBeItemId } from "../../base/derived-ids.ts";
import { supports } from "../../base/state-versions.ts";
import { limits } from "../../limits.ts";
import { decodeAbout } from "../about.ts";
import { segmentOf } from "../bodies.ts";
import type { Ended } from "../definition.ts";
import type { State } from "../state.ts";
import { coldKeys } from "./cold.ts";

/** No job id starts with this, so these rows can share the list of jobs whose `keep` ends. */
const MARK = "#";

function keyOf(untilMs: number, sequence: number): string {
  return coldKeys.keep(untilMs, `${MARK}${sequence}`);
}

/** Returns whether the run's details have to stay in the state for now. */
export function reserveResult(state: State, jobId: string, sequence: number, untilMs: number | undefined): boolean {
  if (untilMs === undefined || !supports(state, "families") || !mayBeItemId(jobId, limits.upstreamsMax)) return false;
  state.cold.put(keyOf(untilMs, sequence), new Uint8Array(0));
  return true;
}

/** Called when a job comes to depend on one that has finished. */
export function claimResult({ segments, cold }: State, { outline }: Ended): void {
  const untilMs = outline && segments.get(segmentOf(outline.body))?.untilMs;
  if (outline === undefined || untilMs === undefined) return;
  const key = keyOf(untilMs, outline.detailsOf);
  if (cold.get(key) !== undefined) cold.del(key);
}

/** Takes any key of that list. An erased run keeps its row, which says so. */
export function dropUnclaimedResult({ cold, clockMs }: State, key: string): void {
  const [, sequence] = key.split(`/${MARK}`);
  if (sequence === undefined || key > coldKeys.keep(Math.floor(clockMs) + 1, "")) return;
  const details = cold.get(coldKeys.about(Number(sequence)));
  if (details !== undefined && decodeAbout(details).isErased !== true) cold.del(coldKeys.about(Number(sequence)));
  cold.del(key);
}
