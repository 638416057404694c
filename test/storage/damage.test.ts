// Damaged files of bodies and history (H48): reads are true or refused, a repair loses only the bad frames, and holes fill in any order.

import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { test } from "node:test";
import { DAY_MS } from "../../src/base/duration.ts";
import { allAtOnce } from "../../src/base/parts.ts";
import { sizeOf } from "../../src/base/ranges.ts";
import { firstPlaceOf, type Body } from "../../src/jobs/finished/bodies.ts";
import { emptyHistoryRow, type HistoryRow } from "../../src/jobs/history.ts";
import type { Segment } from "../../src/jobs/finished/segments.ts";
import { unlessMissing } from "../../src/jobs/views/bodies.ts";
import type { SegmentTable } from "../../src/storage/bodies.ts";
import { BodyCopy } from "../../src/storage/copies/bodycopy.ts";
import type { CopyEnd } from "../../src/storage/state/copychunk.ts";
import { HistoryStore } from "../../src/storage/history.ts";
import { noHistory } from "../../src/storage/history/historymarks.ts";
import { FileScrub } from "../../src/storage/file-scrub.ts";
import { damageFile } from "../sim/faults/rot.ts";
import { sized } from "../support/depth.ts";
import { seeds } from "../support/seeds.ts";
import { Crashable, randomOf } from "./bench.ts";

const SEGMENT_JOBS = 120;
const FIRST_DAY = "history/0/1970-01-11";
const FIRST_SEGMENT = "bodies/0000000001.0";

/** A day has 300 records, and days overlap. */
function rowOf(ordinal: number): HistoryRow {
  const endAtMs = (10 + Math.floor((ordinal + (ordinal % 3) * 4) / 300)) * DAY_MS;
  return { ...emptyHistoryRow(), ordinal, sequence: ordinal, endAtMs, note: `note ${ordinal}.` };
}

function placeOf(ordinal: number): number {
  return firstPlaceOf(Math.ceil(ordinal / SEGMENT_JOBS)) + ((ordinal - 1) % SEGMENT_JOBS);
}

function bodyOf(ordinal: number): Body {
  const definition = new Uint8Array(createHash("sha256").update(String(ordinal)).digest());
  return { jobId: `job-${ordinal}`, terms: [ordinal], definition, details: new Uint8Array(0) };
}

/** Each job has one record and one body. */
class Member implements SegmentTable {
  readonly crashable: Crashable;
  count = 0;
  marks = noHistory;
  history: HistoryStore;

  constructor(count: number, perFrame: number, seed = 1) {
    this.crashable = new Crashable(seed);
    this.history = this.open();
    while (this.count < count) {
      this.finish(perFrame);
      this.checkpoint();
    }
  }

  list(): Segment[] {
    return Array.from({ length: Math.ceil(this.count / SEGMENT_JOBS) }, (_, at) => {
      const count = Math.min(SEGMENT_JOBS, this.count - at * SEGMENT_JOBS);
      return { number: at + 1, day: 10, openedAtMs: 0, sequence: 0, untilMs: undefined, count, lost: [] };
    });
  }

  get(number: number): Segment | undefined {
    return this.list()[number - 1];
  }

  isOpen(number: number): boolean {
    return this.count < number * SEGMENT_JOBS;
  }

  private open(): HistoryStore {
    const history = HistoryStore.open(this.crashable.disk.files, 0, this.marks);
    history.bodies.attach(this);
    return history;
  }

  finish(jobs: number): void {
    for (let left = jobs; left > 0; left--) {
      this.history.append(rowOf(++this.count));
      this.history.bodies.append(placeOf(this.count), bodyOf(this.count));
    }
  }

  checkpoint(): void {
    Array.from(this.history.bodies.sealNext() ?? []);
    this.history.flush(() => undefined);
    this.marks = this.history.marks();
    this.crashable.settle();
    this.history.checkpointed();
  }

  restart(): void {
    this.crashable.crash();
    this.count = this.marks.nextOrdinal - 1;
    this.history = this.open();
  }

  bytesOf(name: string): Buffer {
    const { data, length } = this.crashable.storage.files.get(name) ?? assert.fail(name);
    return Buffer.from(data.buffer, 0, length);
  }

  flip(name: string, at: number): void {
    this.bytesOf(name)[at]! ^= 1 << (at % 8);
  }

  repair(meanwhile = (): void => undefined): void {
    const { history } = this;
    new FileScrub(this.crashable.disk.files, history).step(Infinity);
    for (const day of [history.damagedDays(), history.blockedDay ?? []].flat()) Array.from(history.rewrite(day), meanwhile);
    for (const segment of history.bodies.damagedSegments()) Array.from(history.bodies.repair(segment), meanwhile);
    Array.from(history.narrow(), meanwhile);
  }

  fetch(from: HistoryStore, most: number): void {
    const { history } = this;
    const [{ hole }, [places]] = [history, history.bodies.missing()];
    if (hole && history.knowsHoles) history.fill(from.batch(hole.from, Math.min(hole.to, hole.from + most)));
    if (places) history.bodies.fill(from.bodies.batch(places, 40 * most)!.bytes);
  }

  get lacks(): [records: number, bodies: number] {
    return [this.history.missing, sizeOf(this.history.bodies.missing())];
  }

  /** Checks every kind of read, and returns how many were refused. */
  refusals(step = 1): number {
    const { history } = this;
    let refused = 0;
    const check = (read: () => unknown, wanted: unknown): void => {
      const found = unlessMissing(read);
      if (found === "missing") refused++;
      else assert.deepEqual(found, wanted);
    };
    for (let ordinal = 1; ordinal <= this.count; ordinal += step) {
      check(() => history.record(ordinal), rowOf(ordinal));
      check(() => history.find(ordinal) !== undefined, true);
      check(() => history.bodies.body(placeOf(ordinal)) ?? "missing", bodyOf(ordinal));
      check(() => history.bodies.placesWith(Math.ceil(ordinal / SEGMENT_JOBS), ordinal) ?? "missing", Float64Array.of(placeOf(ordinal)));
      check(() => history.scan({ beforeOrdinal: ordinal + 1, limit: 5 }).rows.every((row, at) => row.ordinal === ordinal - at), true);
      const { rows, upTo } = history.batch(ordinal, ordinal + 5);
      assert.equal(rows.length, upTo - ordinal);
    }
    return refused;
  }
}

test("H48a, H48b: a flipped bit costs its frame, and nothing if it is in an index", () => {
  const sound = new Member(140, 2);
  const pageAt = sound.marks.days[0]?.indexAt ?? 0;
  const indexes = [
    { name: FIRST_DAY, from: pageAt, to: sound.bytesOf(FIRST_DAY).indexOf("PWH3", pageAt + 1), lost: [2, 0] },
    { name: FIRST_SEGMENT, from: sound.marks.bodies?.[0]?.indexAt ?? 0, to: Infinity, lost: [0, 2] },
  ];
  for (const { name, from, to, lost } of indexes) {
    const { length } = sound.bytesOf(name);
    for (const [round, at] of [0, 5, 9, 30, 100, 101, 1_000, from - 1, from, from + 5, from + 200, from + 201, length - 1].entries()) {
      const member = new Member(140, 2);
      member.flip(name, at);
      if (round % 2 === 0) member.restart();
      member.refusals(7);
      member.repair();
      assert.deepEqual([member.history.bodies.damage.found, member.lacks], [1, at >= from && at < to ? [0, 0] : lost], `${name} ${at}`);
      assert.deepEqual(member.history.bodies.durable.missing, member.history.bodies.missing(), "it is no copy of them");
      member.refusals();
    }
  }
});

test("H48b: what is written after a file was cut or deleted survives, and a restart doesn't forget the damage", () => {
  for (const isRunning of [true, false]) {
    const member = new Member(30, 10);
    member.crashable.disk.files.truncate(FIRST_DAY, member.bytesOf(FIRST_DAY).lastIndexOf("PWH3"));
    member.crashable.storage.files.delete(FIRST_SEGMENT);
    if (!isRunning) member.restart();
    member.finish(7);
    member.checkpoint();
    member.restart();
    member.repair();
    assert.deepEqual(member.lacks, [10, 30]);
  }
});

test("a sector that the disk can't read is damage too", () => {
  const member = new Member(30, 10);
  const { files } = member.crashable.disk;
  const read = files.read.bind(files);
  files.read = (name, offset, length) => {
    if (offset === 0 && [FIRST_DAY, FIRST_SEGMENT].includes(name)) throw Object.assign(new Error("i/o error"), { code: "EIO" });
    return read(name, offset, length);
  };
  assert.ok(member.refusals() > 0);
  member.repair();
  assert.deepEqual(member.lacks, [10, 10]);
});

test("a deleted day costs only its own records", () => {
  const member = new Member(1_500, 100);
  member.history.dropBefore(11);
  member.checkpoint();
  member.crashable.storage.files.delete("history/0/1970-01-14");
  member.restart();
  member.history.dropBefore(11);
  member.repair();
  // The oldest day overlaps with one that has expired.
  assert.ok(member.history.missing >= 300 && member.history.missing < 308, String(member.history.missing));
});

test("H48d: a wipe that meets damage removes the bad bytes too", () => {
  const member = new Member(30, 10);
  member.flip(FIRST_DAY, 100);
  member.flip(FIRST_SEGMENT, 200);
  allAtOnce(member.history.rewriteNotes(new Set([5]), () => "erased"));
  allAtOnce(member.history.bodies.erase(1, new Map([[placeOf(5), []]])));
  member.checkpoint();
  assert.deepEqual(member.lacks, [10, 10]);
  assert.deepEqual([...member.crashable.storage.files.keys()].sort(), ["bodies/0000000001.1", `${FIRST_DAY}.1`]);
});

test("a backup that meets damage waits for the repair, and fails without one", async () => {
  const [member, whole] = [new Member(30, 10), new Member(30, 10)];
  const state = { next: async () => ({ copy: "c", number: 0, ops: [], end: { ops: 0, bytes: 0 } as CopyEnd }), end: () => undefined };
  const backUp = async ({ history }: Member, repaired: () => void): Promise<unknown> => {
    const copy = new BodyCopy(state, history.bodies, async () => repaired());
    return [await copy.next(), await copy.next()];
  };
  member.flip(FIRST_SEGMENT, 200);
  await assert.rejects(
    backUp(member, () => member.repair()),
    { code: "history_incomplete" },
  );
  assert.deepEqual(await backUp(member, () => member.fetch(whole.history, 100)), await backUp(whole, assert.fail));
});

test("H48: damage, repairs, fetches and power cuts in any order leave everything as it was", () => {
  const whole = new Member(3_000, 50).history;
  for (const seed of seeds(sized(6, 40))) {
    const random = randomOf(seed);
    const member = new Member(400, 4, seed);
    const anyTime = [
      () => member.finish(member.count < 2_900 ? Math.ceil(random() * 20) : 0),
      () => member.checkpoint(),
      () => member.fetch(whole, Math.ceil(random() * 200)),
      () => damageFile({ random }, member.crashable),
    ];
    const one = (moves: readonly (() => unknown)[]): void => void moves[Math.floor(random() * moves.length)]?.();
    const repair = (): void => member.repair(() => (random() < 0.03 ? one(anyTime) : undefined));
    assert.doesNotThrow(() => {
      for (let step = 0; step < 80; step++)
        one([...anyTime, ...anyTime.slice(0, 3), repair, () => member.restart(), () => member.refusals(23)]);
      member.repair();
      for (let round = 0; member.lacks.some((count) => count > 0); round++) {
        assert.ok(round < 500);
        member.fetch(whole, 1_000);
        member.repair();
      }
      member.checkpoint();
      member.restart();
      assert.equal(member.refusals(), 0);
    }, `seed ${seed}`);
  }
});
