// Remembers the newest copy of each call that was sent more than once, so that its earlier copies do nothing (H56). The rows count as
// Idempotency-Keys, and expire with them.

import { ByteReader, ByteWriter } from "../../base/bytes.ts";
import type { CallCopy } from "../../base/call-copies.ts";
import { limits } from "../../limits.ts";
import { refused, type Reply } from "../reply.ts";
import type { State } from "../state.ts";
import { coldKeys } from "./cold.ts";
import { keysAreFull } from "./keys.ts";
import { settingNames } from "./settings.ts";

type NewestCopy = { readonly generation: number; readonly copy: number };

function newestCopy(state: State, id: string): NewestCopy | undefined {
  // Most clusters have had no copy for a day, and their changes need no lookup.
  const last = state.settings.get(settingNames.copiedCalls);
  if (last === "" || Number(last) + limits.keyGenerations <= state.keyGeneration) return undefined;
  const stored = state.cold.get(coldKeys.idempotency(id));
  if (!stored) return undefined;
  const input = new ByteReader(stored);
  input.u8();
  const generation = input.u32();
  return generation + limits.keyGenerations <= state.keyGeneration ? undefined : { generation, copy: input.u32() };
}

export function isSuperseded(state: State, call: CallCopy | undefined): boolean {
  return call !== undefined && call.copy < (newestCopy(state, call.id)?.copy ?? 0);
}

export function applySupersede(state: State, body: ByteReader, index: number): Reply {
  const [id, copy] = [body.string(), body.u32()];
  const newest = newestCopy(state, id);
  if (newest === undefined && keysAreFull(state)) return refused("too_many_call_copies");
  const out = new ByteWriter(16);
  out.u8(1);
  out.u32(newest?.generation ?? state.keyGeneration);
  out.u32(Math.max(copy, newest?.copy ?? 0));
  state.cold.put(coldKeys.idempotency(id), out.copy());
  if (newest === undefined) {
    state.cold.add(coldKeys.generation(state.keyGeneration, id), new Uint8Array(0));
    state.keysInGeneration++;
    state.settings.put(settingNames.copiedCalls, String(state.keyGeneration));
  }
  return { kind: "done", status: "changed", jobId: undefined, sequence: undefined, index };
}
