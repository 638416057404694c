// Faults of disks that do not hold what they were given (I5), done to a node between two lives: a bit turned over, a value under
// another key or of an earlier time, a batch lost from the middle as LevelDB loses it (CORRECTNESS.md, H8), the end of the log lost.
// At most a minority is damaged. What an open must see, it must see; what only a read can see goes unnoticed until the scrubber comes to
// it (cold rows, history; ending.ts). The cluster goes on without a node that was found damaged, until that one is repaired (operator.ts).

import { decodeHeader } from "../../../src/storage/state/checkpointformat.ts";
import { APART } from "../../../src/storage/state/coldrows.ts";
import { decodeWrite, writeKey } from "../../../src/storage/log/logformat.ts";
import type { LogStart } from "../../../src/storage/log/logformat.ts";
import { isLogSegment } from "../../../src/storage/log/logsegments.ts";
import { unsealed } from "../../../src/storage/quarantine.ts";
import { stateName } from "../../../src/storage/state.ts";
import { decodeInstall, markKeys } from "../../../src/storage/state/installmark.ts";
import { placeIn } from "../../../src/storage/state/valuefiles.ts";
import type { SimStore } from "../../support/simdisk.ts";
import type { SimNode } from "../node.ts";
import type { World } from "../world.ts";
import { mayLose, recurring, target } from "./fault.ts";
import type { FaultClass, Field } from "./fault.ts";

/** A row that names a value: while it is there, the value is needed. */
export type ValueRow = {
  readonly store: string; readonly key: string; readonly text: string;
  readonly name: string; readonly offset: number; readonly length: number;
};

type Damage = { readonly what: string; do(): void };
type Stored = Pick<SimNode, "storage">;

export const damages: FaultClass = {
  name: "damage",
  chance: 0.3,
  draw: (world) => {
    const gapMs = world.between(3000, 10_000);
    const rate = world.pick([0.1, 0.5]);
    return {
      begin: (field) => {
        field.onDown((node) => {
          if (!field.storming || !mayLose(field, node) || !world.chance(rate)) return;
          const what = damage(field, node);
          if (what !== undefined) field.note(what, node);
        });
        recurring(field, gapMs, () => field.crash(target(field)));
      },
    };
  },
};

/** Does one thing to a node's storage; undefined when nothing came of it. */
function damage({ world, nodes }: Field, node: SimNode): string | undefined {
  const { storage } = node;
  const names = [...storage.stores.keys()].filter((name) => storage.store(name).keys().length > 0);
  if (world.chance(0.15)) return fileByte(world, node);
  if (names.length === 0) return undefined;
  const name = world.pick(names);
  const store = storage.store(name);
  const isLog = isLogSegment(name);
  if (isLog ? !counts(node, store) : !isUsed(node, name)) return undefined;
  const kinds = [flippedBit, movedKey, lostBatch, ...(isLog ? [lostEnd, lostSegment, foreignWrite] : [staleValue])];
  const chosen = world.pick(kinds)(world, store, node, nodes);
  if (chosen === undefined) return undefined;
  const before = picture(store);
  chosen.do();
  const after = picture(store);
  const gone = [...before.keys()].filter((key) => before.get(key) !== after.get(key));
  if (gone.length === 0 && before.size === after.size) return undefined;
  node.damaged = true;
  for (const [key, text] of after) if (!before.has(key)) node.strayRows.set(key, text);
  const isSeen = isLog || gone.some((key) => !key.startsWith("x/"));
  node.mustBeFound = isLog ? "before it votes" : isSeen ? "before it opens" : "no";
  if (!isSeen) node.unread = { store: name, values: new Map(gone.map((key) => [key, after.get(key) ?? ""])) };
  return `${chosen.what} in ${isLog ? "the log" : isSeen ? "the state" : "a cold row"}`;
}

/** The segments of a node's log that hold writes, oldest first. */
function segmentsOf({ storage }: Stored): SimStore[] {
  const names = [...storage.stores.keys()].filter(isLogSegment).sort((a, b) => a.length - b.length || (a < b ? -1 : 1));
  return names.map((name) => storage.store(name)).filter((store) => store.keys().length > 0);
}

/** Where a log begins, as its newest write says. */
function startOf(node: Stored): LogStart {
  const newest = segmentsOf(node).at(-1) as SimStore;
  const key = newest.keys().at(-1) as string;
  return decodeWrite(0, unsealed("log", key, newest.get(key) as Uint8Array)).start;
}

/** Whether the log begins before this segment: of what lies before its beginning no damage matters. */
function counts(node: SimNode, segment: SimStore): boolean {
  return (segment.keys()[0] as string) >= writeKey(startOf(node).write);
}

/** Of a copy that was not put to use nothing is read at a start. */
function isUsed(node: SimNode, name: string): boolean {
  return !name.startsWith("state-") || (segmentsOf(node).length > 0 && name === stateName(startOf(node).state));
}

export function textOf(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString("latin1");
}

function picture(store: SimStore): Map<string, string> {
  return new Map(store.keys().map((key) => [key, textOf(store.get(key) as Uint8Array)]));
}

function flippedBit(world: World, store: SimStore): Damage {
  const key = world.pick(store.keys());
  const bit = Math.floor(world.random() * (store.get(key) as Uint8Array).length * 8);
  return { what: "a flipped bit", do: () => store.flipBit(key, bit) };
}

function movedKey(world: World, store: SimStore): Damage {
  const key = world.pick(store.keys());
  const at = Math.floor(world.random() * key.length);
  const moved = key.slice(0, at) + String.fromCharCode(key.charCodeAt(at) ^ 1) + key.slice(at + 1);
  return { what: "a moved key", do: () => store.moveKey(key, moved) };
}

/** LevelDB's hole: later batches survive. */
function lostBatch(world: World, store: SimStore): Damage | undefined {
  if (store.batches.length < 2) return undefined;
  const at = Math.floor(world.random() * (store.batches.length - 1));
  return { what: "a lost batch", do: () => store.dropBatch(at) };
}

/** A value as an earlier batch had it. */
function staleValue(world: World, store: SimStore): Damage | undefined {
  const batch = world.pick(store.batches);
  const puts = batch?.filter((op) => "put" in op) ?? [];
  const old = puts.length === 0 ? undefined : world.pick(puts);
  if (old === undefined || !("put" in old)) return undefined;
  return { what: "a stale value", do: () => store.overwrite(old.put, old.value) };
}

/**
 * Number of the write that an open looks for: the newest one that the state in use saw. A state that was copied here saw the one that
 * put it to use, whatever its checkpoint says of the sender's log. Undefined while the state before it is still there: nothing has been
 * acknowledged since.
 */
function witnessedWrite(node: Stored): number | undefined {
  const { stores } = node.storage;
  const { state: number } = startOf(node);
  const state = stores.get(stateName(number));
  const key = state?.keys().findLast((each) => each.startsWith("c/"));
  if (state === undefined || key === undefined || stores.has(stateName(number - 1))) return undefined;
  const header = decodeHeader(key, state.get(key) as Uint8Array, undefined);
  const installed = state.get(markKeys.install);
  const mark = installed && decodeInstall(installed);
  return (mark?.checkpoint === header.number ? mark : header).position.number;
}

/** The log ends before what the newest checkpoint saw of it: further up nobody could tell it from a crash. */
export function lostEnd(_world: unknown, log: SimStore, node: Stored): Damage | undefined {
  const witnessed = witnessedWrite(node);
  if (!witnessed) return undefined;
  const losses = segmentsOf(node).map((each) => ({ each, count: each.keys().filter((key) => key >= writeKey(witnessed)).length }));
  const isKnown = losses.every(({ each, count }) => count <= each.batches.length);
  if (!isKnown || losses.every(({ each, count }) => each !== log || count === 0)) return undefined;
  const lose = (): void => {
    for (const { each, count } of losses) each.dropNewest(count);
  };
  return { what: "a lost end", do: lose };
}

/** One that others follow. */
function lostSegment(_world: World, log: SimStore, node: SimNode): Damage | undefined {
  if (log === segmentsOf(node).at(-1) || log.batches.length < log.keys().length) return undefined;
  return { what: "a lost segment", do: () => log.dropNewest(log.batches.length) };
}

/** A write of another node's log, of the same number and whole in itself: only the chain tells it from the own one. */
function foreignWrite(world: World, log: SimStore, node: SimNode, nodes: readonly SimNode[]): Damage | undefined {
  const others = segmentsOf(world.pick(nodes.filter((each) => each !== node)));
  const foreignOf = (key: string): Uint8Array | undefined => others.map((each) => each.get(key)).find((value) => value !== undefined);
  const differs = (key: string | undefined): boolean => {
    const [own, foreign] = key === undefined ? [] : [log.get(key), foreignOf(key)];
    return own !== undefined && foreign !== undefined && Buffer.compare(own, foreign) !== 0;
  };
  const keys = log.keys();
  const able = keys.filter((key, at) => differs(key) && differs(keys[at - 1]));
  if (able.length === 0) return undefined;
  const key = world.pick(able);
  return { what: "another node's write", do: () => log.overwrite(key, foreignOf(key)) };
}

function fileByte(world: World, node: SimNode): string | undefined {
  const { files } = node.storage;
  const histories = [...files.keys()].filter((name) => name.startsWith("history/") || name.startsWith("bodies/"));
  const places = placesOf(node);
  if (histories.length + places.length === 0) return undefined;
  const chosen = world.pick([...histories, ...places]);
  const isHistory = typeof chosen === "string";
  const file = files.get(isHistory ? chosen : chosen.name);
  const { offset, length } = isHistory ? { offset: 0, length: file?.length ?? 0 } : chosen;
  if (file === undefined || length === 0) return undefined;
  const at = offset + Math.floor(world.random() * length);
  file.data[at] = (file.data[at] as number) ^ (1 << Math.floor(world.between(0, 8)));
  node.damaged = true;
  const from = Math.max(0, at - 16);
  node.unreadBytes = { file, from, text: textOf(file.data.subarray(from, at + 1)), row: isHistory ? undefined : chosen };
  return isHistory ? `a flipped bit in the ${chosen.split("/", 1)[0]}` : "a flipped bit in a value apart";
}

/** Of all values that the state keeps apart: where they lie, and which row says so. */
function placesOf({ storage, damaged }: SimNode): ValueRow[] {
  // Rows that were damaged before say nothing.
  if (damaged) return [];
  return [...storage.stores].filter(([name]) => name.startsWith("state-")).flatMap(([store, rows]) => {
    return rows.keys().filter((key) => key.startsWith(APART)).flatMap((key) => {
      const row = rows.get(key) as Uint8Array;
      const place = placeIn(key, row);
      if (place === undefined) return [];
      const { file, offset, length } = place;
      return [{ store, key, text: textOf(row), name: `${store}/values/${file.toString(16).padStart(12, "0")}`, offset, length }];
    });
  });
}
