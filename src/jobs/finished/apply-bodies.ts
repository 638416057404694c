// Applies the commands that carry, drop and give up the bodies of finished jobs (H34). None of them reads a body.

import { ByteWriter, type ByteReader } from "../../base/bytes.ts";
import type { Ranges } from "../../base/ranges.ts";
import { decodeDefinition } from "../definition.ts";
import { giveUpRecords } from "./lost-runs.ts";
import type { Reply } from "../reply.ts";
import type { State } from "../state.ts";
import { coldKeys } from "../tables/cold.ts";
import { definitionOf } from "../tables/definitionrows.ts";
import { findEnded } from "../tables/endedrows.ts";
import type { Segment } from "./segments.ts";
import { findJob } from "../apply/applychanges.ts";
import { applyDropHistory } from "../apply/applyretention.ts";
import type { EarlyRemoval } from "./space.ts";

export function hasExpired(state: State, { day, untilMs }: Segment): boolean {
  return day < state.historyFromDay || (untilMs !== undefined && untilMs <= state.clockMs);
}

export function applyDropBodies(state: State, body: ByteReader): void {
  for (const number of JSON.parse(body.string()) as number[]) {
    const segment = state.segments.get(number);
    if (segment !== undefined && hasExpired(state, segment)) state.segments.drop(number);
  }
}

export function applyFreeSpace(state: State, body: ByteReader, index: number): Reply {
  const freeing = JSON.parse(body.string()) as EarlyRemoval;
  if (freeing.what === "bodies") state.segments.dropEarly(freeing.ranges);
  else applyDropHistory(state, freeing.throughDay + 1);
  return { kind: "done", status: "changed", jobId: undefined, sequence: undefined, index };
}

/** The row goes with its job, so it is written only while that job is still there. */
export function applyCarryBody(state: State, body: ByteReader): void {
  const [jobId, place, definition] = [body.string(), body.f64(), body.bytes()];
  const job = findJob(state, jobId);
  const ended = job === 0 ? findEnded(state, jobId) : undefined;
  const now = job === 0 ? ended && decodeDefinition(ended.definition) : definitionOf(state, job);
  if (now?.uid !== decodeDefinition(definition).uid || ended?.removal !== undefined) return;
  const row = new ByteWriter(definition.length + 12);
  row.f64(place);
  row.bytes(definition);
  state.cold.put(coldKeys.carried(jobId), row.take());
}

export function applyGiveUpHistory(state: State, body: ByteReader, index: number): Reply {
  giveUpRecords(state, JSON.parse(body.string()) as Ranges);
  return applyGiveUpBodies(state, body, index);
}

export function applyGiveUpBodies(state: State, body: ByteReader, index: number): Reply {
  state.segments.giveUp(JSON.parse(body.string()) as Ranges);
  return { kind: "done", status: "changed", jobId: undefined, sequence: undefined, index };
}
