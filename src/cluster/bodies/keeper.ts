// Looks after one replica's bodies (H34). It hands messages to the fetch and the holdings, and does this node's own slow work, a part in
// each turn: it writes the index of each complete segment, and gives jobs whose bodies were given up their index entries again.

import type { Parts } from "../../base/parts.ts";
import type { Answer } from "../../jobs/views.ts";
import { indexEntries } from "../../jobs/views/bodies.ts";
import { limits } from "../../limits.ts";
import { Erasing } from "./erasing.ts";
import { BodyFetch } from "./fetch.ts";
import type { BodyFrame } from "./frames.ts";
import { Holdings } from "./holdings.ts";
import { FetchIntake } from "./intake.ts";
import type { BodyParts } from "./parts.ts";

export class BodyKeeper {
  readonly holdings: Holdings;
  readonly erasing: Erasing;
  readonly intake: FetchIntake;
  private readonly fetch: BodyFetch;
  private readonly parts: BodyParts;
  private work: Parts | undefined;
  private dueAtMs = 0;

  constructor(parts: BodyParts) {
    this.parts = parts;
    this.holdings = new Holdings(parts);
    this.erasing = new Erasing(parts);
    this.intake = new FetchIntake(parts);
    this.fetch = new BodyFetch(parts, this.intake);
  }

  /** Throws if this node's files can't be written. */
  receive(from: string, frame: BodyFrame, nowMs: number): void {
    if (frame.kind === "ask") this.fetch.answer(from, frame);
    else if (frame.kind === "batch" || frame.kind === "lacks") this.fetch.take(from, frame, nowMs);
    else if (frame.kind === "ask_wiped" || frame.kind === "wiped") this.erasing.take(from, frame);
    else this.holdings.take(from, frame);
  }

  /** Called in every turn. */
  tick(nowMs: number): void {
    this.intake.tick(nowMs);
    this.fetch.tick(nowMs);
    this.holdings.tick(nowMs);
    if (nowMs < this.dueAtMs) return;
    if (this.work?.next().done !== false) this.work = this.parts.store.sealNext() ?? this.reindexing();
    this.dueAtMs = nowMs + (this.work === undefined ? limits.upkeepMs : limits.bodyWorkPaceMs);
  }

  async answer(kind: "bodies" | "erasures"): Promise<Answer> {
    return kind === "bodies" ? { kind, holders: await this.holdings.view() } : { kind, erasures: await this.erasing.view() };
  }

  private reindexing(): Parts | undefined {
    return this.parts.store.firstUnindexed() && this.reindex();
  }

  private *reindex(): Parts {
    const { store, state } = this.parts;
    for (let range = store.firstUnindexed(); range !== undefined; range = store.firstUnindexed()) {
      store.fillFrom(range.from, indexEntries(state, range));
      yield;
    }
  }

  nextWakeMs(): number {
    return Math.min(this.fetch.nextWakeMs(), this.work === undefined ? Number.POSITIVE_INFINITY : this.dueAtMs);
  }
}
