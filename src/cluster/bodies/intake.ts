// Stands between the fetches and the stores. It applies erasures and drops to what other members send, who may be behind with them,
// and it decides which holes in the history are still worth asking for (H48).

import { intersection, rangeAt, type Range } from "../../base/ranges.ts";
import { segmentOf } from "../../jobs/bodies.ts";
import { givenUpRecords } from "../../jobs/lost-runs.ts";
import { erasedNote, type Erasure } from "../../jobs/tables/erasures.ts";
import { settingNames } from "../../jobs/tables/settings.ts";
import { limits } from "../../limits.ts";
import { erasing } from "../../storage/bodies.ts";
import type { HistoryBatch } from "../../storage/history.ts";
import type { FetchedHistory } from "../snapshots/historyfetch.ts";
import { leftOfDropped } from "../../jobs/traces.ts";
import { membersOf, type BodyParts } from "./parts.ts";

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
