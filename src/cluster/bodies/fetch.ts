// Fetches the bodies that this node lacks from other members, and answers their requests (H34).
// - One request is out at a time, and its answer is bounded by bytes, so jobs keep running on both nodes.
// - Bodies that a reader waits for come first, then the newest segments, which are read most. The leader is asked last.
// - Nothing is asked for while the disk is nearly full, because what is left is the state's reserve.
// - What no member has is passed over, and asked for again in the next round. Only an operator gives bodies up.

import { PawlError } from "../../base/errors.ts";
import { difference, intersection, rangeAt, type Range } from "../../base/ranges.ts";
import { limits } from "../../limits.ts";
import type { BodyFrame } from "./frames.ts";
import { membersOf, type BodyParts } from "./parts.ts";
import { segmentOf } from "../../jobs/finished/bodies.ts";
import { givenUpRecords } from "../../jobs/finished/lost-runs.ts";
import { erasedNote, type Erasure } from "../../jobs/erasures/table.ts";
import { settingNames } from "../../jobs/tables/settings.ts";
import { erasing } from "../../storage/bodies.ts";
import type { HistoryBatch } from "../../storage/history.ts";
import type { FetchedHistory } from "../snapshots/historyfetch.ts";
import { leftOfDropped } from "../../jobs/erasures/traces.ts";

/** `peers` haven't been asked for this range yet. Those that have all lack it up to `lackedTo`. */
type Request = { readonly range: Range; readonly peers: string[]; lackedTo: number; asked: string | undefined };

export class BodyFetch {
  private readonly parts: BodyParts;
  private readonly intake: FetchIntake;
  /** What is left of this round. The last range is next. */
  private round: Range[] = [];
  private request: Request | undefined;
  /** The member that sent the last batch is asked first, so that one that is down costs a timeout only once. */
  private helper = "";
  private dueAtMs = 0;
  private isIdle = true;
  private wasWhole = true;

  constructor(parts: BodyParts, intake: FetchIntake) {
    this.intake = intake;
    this.parts = parts;
  }

  answer(to: string, range: Range): void {
    const { store } = this.parts;
    const batch = store.batch(range);
    const { from } = range;
    this.parts.send(
      to,
      batch ? { kind: "batch", from, bytes: batch.bytes } : { kind: "lacks", from, to: store.holeAt(from)?.to ?? range.to },
    );
  }

  take(peer: string, frame: Extract<BodyFrame, { kind: "batch" | "lacks" }>, nowMs: number): void {
    const { request } = this;
    if (request?.asked !== peer || request.range.from !== frame.from) return;
    request.asked = undefined;
    this.dueAtMs = nowMs + limits.bodyFetchPaceMs;
    if (frame.kind === "lacks") request.lackedTo = Math.min(request.lackedTo, Math.max(frame.to, frame.from + 1));
    else if (this.fill(peer, request.range, frame.bytes) && this.parts.store.holeAt(frame.from) === undefined) {
      this.helper = peer;
      this.request = undefined;
    }
  }

  private fill(peer: string, range: Range, bytes: Uint8Array): boolean {
    try {
      this.intake.fillBodies(range, bytes);
      return true;
    } catch (error) {
      if (!(error instanceof PawlError) || error.code !== "invalid") throw error;
      this.parts.note(`${peer}: ${error.message}`);
      return false;
    }
  }

  tick(nowMs: number): void {
    if (!this.parts.store.hasHoles) return this.finish();
    this.isIdle = false;
    if (nowMs < this.dueAtMs) return;
    if (this.parts.space.isLow) return void (this.dueAtMs = nowMs + limits.historyAskMs);
    const request = (this.request ??= this.next());
    if (request === undefined) {
      this.round = this.parts.store.missing();
      this.dueAtMs = nowMs + (this.wasWhole && this.round.length > 0 ? 0 : limits.historyAskMs);
      this.wasWhole &&= this.round.length === 0;
      return;
    }
    request.asked = request.peers.shift();
    const isSent = request.asked !== undefined && this.parts.send(request.asked, { kind: "ask", ...request.range });
    this.dueAtMs = nowMs + (isSent ? limits.historyAskMs : limits.bodyFetchPaceMs);
    if (request.asked !== undefined) return;
    const passed = [{ from: request.range.from, to: request.lackedTo }];
    this.round.push(...difference(this.round.splice(-1), passed));
    this.request = undefined;
  }

  private finish(): void {
    if (!this.wasWhole) {
      const hasGivenUp = this.parts.state.segments.list().some(({ lost }) => lost.length > 0);
      const whole = "the payloads and results of finished jobs are complete again";
      this.parts.note(hasGivenUp ? "no payloads or results are left to fetch; those that were given up stay lost" : whole);
    }
    [this.wasWhole, this.isIdle, this.request] = [true, true, undefined];
  }

  private next(): Request | undefined {
    const range = this.nextWanted() ?? this.nextOfRound();
    if (range === undefined) return undefined;
    const { leader } = this.parts.raft.status();
    const rank = (id: string): number => (id === this.helper ? 0 : id === leader ? 2 : 1);
    const peers = membersOf(this.parts).filter((id) => id !== this.parts.self);
    return { range, peers: peers.sort((a, b) => rank(a) - rank(b)), lackedTo: range.to, asked: undefined };
  }

  private nextWanted(): Range | undefined {
    const { store } = this.parts;
    for (const from of store.wanted) {
      store.wanted.delete(from);
      const [hole] = store.missingIn({ from, to: from + limits.bodyFrameJobs });
      if (hole !== undefined) return hole;
    }
    return undefined;
  }

  private nextOfRound(): Range | undefined {
    for (let range = this.round.at(-1); range !== undefined; range = this.round.at(-1)) {
      const [hole] = this.parts.store.missingIn(range);
      if (hole !== undefined) return hole;
      this.round.pop();
    }
    return undefined;
  }

  nextWakeMs(): number {
    return this.isIdle ? Number.POSITIVE_INFINITY : this.dueAtMs;
  }
}

// Stands between the fetches and the stores. It applies erasures and drops to what other members send, who may be behind with them,
// and it decides which holes in the history are still worth asking for (H48).

export class FetchIntake implements FetchedHistory {
  private readonly parts: BodyParts;
  /** By log entry. */
  private readonly remembered = new Map<number, { readonly erasure: Erasure; readonly atMs: number }>();
  private members = "";
  private givenUp = "";
  private dueAtMs = 0;

  constructor(parts: BodyParts) {
    this.parts = parts;
  }

  /** Called in every turn. */
  tick(nowMs: number): void {
    const { state, store, history } = this.parts;
    if (!store.hasHoles && history.holes.all.length === 0) return this.remembered.size === 0 ? undefined : this.remembered.clear();
    for (const [index, erasure] of state.erasures.rows) this.remembered.set(index, { erasure, atMs: nowMs });
    const givenUp = state.settings.get(settingNames.lostRecords);
    if (nowMs < this.dueAtMs && givenUp === this.givenUp) return;
    for (const [index, { atMs }] of this.remembered) if (nowMs > atMs + limits.erasureRememberedMs) this.remembered.delete(index);
    history.holes.remove(givenUpRecords(state));
    // A new member may have what all the others lacked.
    const members = membersOf(this.parts).join();
    if (members !== this.members && members !== this.parts.self) history.holes.awaitAll();
    [this.members, this.givenUp, this.dueAtMs] = [members, givenUp, nowMs + limits.upkeepMs];
  }

  private erasures(): Set<Erasure> {
    return new Set([...Array.from(this.remembered.values(), ({ erasure }) => erasure), ...this.parts.state.erasures.rows.values()]);
  }

  fillBodies({ from }: Range, bytes: Uint8Array): void {
    const erased = [...this.erasures()].flatMap(({ bodies }) => bodies.filter(([place]) => segmentOf(place) === segmentOf(from)));
    const erasure = erasing(new Map(erased));
    const dropped = this.parts.state.segments.get(segmentOf(from))?.dropped?.ranges ?? [];
    this.parts.store.fill(bytes, {
      touches: (frame) => erasure.touches(frame) || intersection([frame], dropped).length > 0,
      changed: (body, place) => erasure.changed(rangeAt(dropped, place) ? leftOfDropped(this.parts.state, body) : body, place),
    });
  }

  fill({ rows, upTo }: HistoryBatch): void {
    const from = rows[0]?.ordinal ?? upTo;
    const erased = new Set([...this.erasures()].flatMap(({ ordinals }) => ordinals.filter((each) => each >= from && each < upTo)));
    this.parts.history.fill({ rows: rows.map((row) => (erased.has(row.ordinal) ? { ...row, note: erasedNote(row.note) } : row)), upTo });
  }

  giveUp(hole: Range): void {
    this.parts.history.holes.passOver([hole]);
  }

  batch(from: number, to: number): HistoryBatch {
    return this.parts.history.batch(from, to);
  }

  get hole(): Range | undefined {
    return this.parts.history.hole;
  }

  get knowsHoles(): boolean {
    return this.parts.history.knowsHoles;
  }

  get hasGivenUp(): boolean {
    return givenUpRecords(this.parts.state).length > 0;
  }

  get missing(): number {
    return this.parts.history.missing;
  }
}
