// Batches apply items into requests within the server's limits, and sorts jobs into dependency order.

import { forEachLimited } from "../../base/concurrency.ts";
import type { ApplyItem, PlannedItem } from "../../client/index.ts";
import { upstreamsFirst } from "../../client/dependency-order.ts";
import { limits } from "../../limits.ts";
import type { FileEntry } from "./entries.ts";

/** `entry` is undefined if the item is no longer in the files. */
export type NamedItem = Pick<ApplyItem, "kind" | "name"> & { readonly entry: FileEntry | undefined };

export type PlanEntry = NamedItem & { readonly plan: PlannedItem };

/** An allowance for wrapper keys in the JSON, counted once per definition and once per request. */
const ENVELOPE_KEYS = 6;

export function requestItem({ kind, name, entry }: NamedItem, replace: boolean): ApplyItem {
  return { kind, name, definition: entry?.definition, replace: replace || undefined };
}

export function sendInBatches<Item extends NamedItem>(
  items: Iterable<Item>,
  send: (batch: readonly Item[]) => Promise<void>,
): Promise<void> {
  return forEachLimited(batchesOf(items), limits.applyRequestsAtOnce, send);
}

export function* batchesOf<Item extends NamedItem>(items: Iterable<Item>): Generator<readonly Item[], void, undefined> {
  let batch: Item[] = [];
  let [chars, keys] = [0, ENVELOPE_KEYS];
  for (const item of items) {
    const text = item.entry?.text ?? "";
    const ownKeys = ENVELOPE_KEYS + colonsIn(text);
    const isFull = batch.length >= limits.applyRequestItemsMax || chars + text.length > limits.applyRequestMaxChars;
    if (batch.length > 0 && (isFull || keys + ownKeys > limits.jsonMaxKeys)) {
      yield batch;
      [batch, chars, keys] = [[], 0, ENVELOPE_KEYS];
    }
    batch.push(item);
    chars += text.length;
    keys += ownKeys;
  }
  if (batch.length > 0) yield batch;
}

/** Every JSON key is followed by a colon, so this count is an upper bound on the number of keys. */
function colonsIn(text: string): number {
  let count = 0;
  for (let at = text.indexOf(":"); at >= 0; at = text.indexOf(":", at + 1)) count++;
  return count;
}

export type JobWaves<Job> = { readonly waves: readonly (readonly Job[])[]; readonly inCycles: readonly Job[] };

/** Groups jobs into waves, placing each job after all of its upstream jobs. */
export function wavesOf<Job extends NamedItem>(jobs: readonly Job[], upstreamsOf: (job: Job) => readonly string[]): JobWaves<Job> {
  if (jobs.every((job) => upstreamsOf(job).length === 0)) return { waves: [jobs], inCycles: [] };
  const depths = new Map<string, number | undefined>(jobs.map(({ name }) => [name, undefined]));
  const waves: Job[][] = [];
  const inCycles: Job[] = [];
  for (const job of upstreamsFirst(jobs, ({ name }) => name, upstreamsOf)) {
    const before = upstreamsOf(job)
      .filter((name) => depths.has(name))
      .map((name) => depths.get(name));
    if (before.includes(undefined)) inCycles.push(job);
    const depth = Math.max(-1, ...before.map((each) => each ?? -1)) + 1;
    depths.set(job.name, depth);
    (waves[depth] ??= []).push(job);
  }
  return { waves, inCycles };
}
