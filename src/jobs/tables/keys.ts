// Owns: Idempotency-Keys in the replicated state. A key is looked up before any other check of its command (H11a), kept for 24 hourly
// generations of leaders' monotonic time, and refused when a generation is full: never evicted (H11b, c).

import { ByteReader, ByteWriter } from "../../base/bytes.ts";
import type { ErrorCode } from "../../base/errors.ts";
import { limits } from "../../limits.ts";
import { coldKeys } from "./cold.ts";
import type { KeyUse } from "../command.ts";
import { refused, type RefusedJob, type Reply } from "../reply.ts";
import { doneWords, existingWords, type ExistingJob } from "../reply.ts";
import type { State } from "../state.ts";
import type { RepeatedWork } from "../../definition/actions.ts";
import { refusalFrom, storedRefusal } from "../../migrations/old-refusals.ts";
import { supports } from "../../base/state-versions.ts";

const scratch = new ByteWriter(256);
const GENERATION_MS = 3_600_000;
const SCOPE_SEPARATOR = "|";
const WARNING_STATUSES: readonly string[] = ["redriven", "put_aside", "updated"];
const refusedForm = { none: 0, worded: 1, named: 2 } as const;

/** Moves to the generation that the elapsed time says. */
export function turnKeys(state: State): void {
  const generation = Math.floor(state.elapsedMs / GENERATION_MS);
  if (generation === state.keyGeneration) return;
  state.keyGeneration = generation;
  state.keysInGeneration = 0;
}

/**
 * The key as the leader writes it into the log. It has two scopes: it is stored under the caller's name, and also
 * looked up under their number, under which version 2 stored it. An outbox row's key is stored for all callers,
 * because whoever waits for its result may have another token than its sender.
 */
export function keyForLog(key: KeyUse | undefined): KeyUse | undefined {
  if (key?.sharedScope !== undefined) {
    return { scope: [key.sharedScope, key.nameScope ?? [], key.scope].flat().join(SCOPE_SEPARATOR), bodyHash: key.bodyHash };
  }
  if (key?.nameScope === undefined) return key;
  return { scope: `${key.nameScope}${SCOPE_SEPARATOR}${key.scope}`, bodyHash: key.bodyHash };
}

/** Without `bodyHash`, any request with the key matches. */
type KeyLookup = { readonly scope: string; readonly bodyHash?: string };

function scopesOf({ version }: State, { scope }: KeyLookup): readonly string[] {
  return version > 2 ? scope.split(SCOPE_SEPARATOR) : [scope];
}

/** The reply that this key was given before, a refusal if its body was another one, or undefined when it is new. */
export function seenKey(state: State, key: KeyLookup): Reply | undefined {
  for (const scope of scopesOf(state, key)) {
    const reply = seenIn(state, scope, key);
    if (reply !== undefined) return reply;
  }
  return undefined;
}

function seenIn(state: State, scope: string, key: KeyLookup): Reply | undefined {
  const stored = state.cold.get(coldKeys.idempotency(scope));
  if (!stored) return undefined;
  const input = new ByteReader(stored);
  input.u8();
  if (input.u32() + limits.keyGenerations <= state.keyGeneration) return undefined;
  if (input.string() !== key.bodyHash && key.bodyHash !== undefined) {
    return refused("key_reused");
  }
  const status = doneWords[input.u8()] as (typeof doneWords)[number];
  const jobId = input.string();
  const reply = { kind: "done", status, jobId: jobId === "" ? undefined : jobId, sequence: input.u48() || undefined } as const;
  const index = input.u48();
  const refusedJobs = takeRefused(input);
  if (status === "triggered" && input.left > 0) return { ...reply, index, repeats: input.string() as RepeatedWork };
  if (WARNING_STATUSES.includes(status) && input.left > 0) return { ...reply, index, warning: input.string() };
  return { ...reply, index, ...(refusedJobs && { refused: refusedJobs }), ...(input.left > 0 && { existing: takeExisting(input) }) };
}

export function keysAreFull(state: State, spare = 0): boolean {
  return state.keysInGeneration >= limits.keysPerGenerationMax + spare;
}

export function rememberKey(state: State, key: KeyUse, reply: Extract<Reply, { kind: "done" }>): void {
  const out = scratch;
  out.u8(1);
  out.u32(state.keyGeneration);
  out.string(key.bodyHash);
  out.u8(doneWords.indexOf(reply.status));
  out.string(reply.jobId ?? "");
  out.u48(reply.sequence ?? 0);
  out.u48(reply.index);
  putRefused(out, reply.refused, state.version);
  if (reply.repeats !== undefined) out.string(reply.repeats);
  if (reply.warning !== undefined) out.string(reply.warning);
  if (reply.existing !== undefined) putExisting(out, reply.existing);
  const [scope = key.scope] = scopesOf(state, key);
  state.cold.put(coldKeys.idempotency(scope), out.copy());
  // The key was unseen, so this generation has no row for it.
  state.cold.add(coldKeys.generation(state.keyGeneration, scope), new Uint8Array(0));
  state.keysInGeneration++;
}

/** Which jobs of a batch were refused; nothing for any other command. */
function putRefused(out: ByteWriter, jobs: readonly RefusedJob[] | undefined, version: number): void {
  out.u8(jobs === undefined ? refusedForm.none : supports(version, "reasonCodes") ? refusedForm.named : refusedForm.worded);
  if (!jobs) return;
  out.u32(jobs.length);
  for (const job of jobs) {
    const stored = storedRefusal(job, version);
    out.u32(job.at);
    out.string(stored.code);
    out.string("name" in stored ? JSON.stringify([stored.name, stored.values]) : stored.message);
  }
}

function takeRefused(input: ByteReader): readonly RefusedJob[] | undefined {
  const form = input.u8();
  if (form === refusedForm.none) return undefined;
  return Array.from({ length: input.u32() }, () => {
    const [at, code, text] = [input.u32(), input.string() as ErrorCode, input.string()];
    if (form === refusedForm.worded) return { at, ...refusalFrom({ code, message: text }) };
    const [name, values] = JSON.parse(text) as [RefusedJob["name"], RefusedJob["values"]];
    return { at, code, name, values };
  });
}

function putExisting(out: ByteWriter, existing: readonly ExistingJob[]): void {
  out.u32(existing.length);
  for (const { at, status, afterMs, ordinal, branch = 0 } of existing) {
    out.u16(at);
    out.u8(existingWords.indexOf(status));
    out.u48(afterMs);
    out.u48(ordinal);
    out.u48(branch);
  }
}

function takeExisting(input: ByteReader): readonly ExistingJob[] {
  const take = (): ExistingJob => ({
    at: input.u16(), status: existingWords[input.u8()] as ExistingJob["status"], afterMs: input.u48(), ordinal: input.u48(),
    branch: input.u48(),
  });
  return Array.from({ length: input.u32() }, take);
}
