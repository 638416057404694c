// Takes the bodies that an operator has dropped out of this member's files (H49). Each leaves an index entry, so that its job can still be
// found and erased. A file's generation shows which drops it has been through, so a member that restarts goes on where it was.

import type { Rewrite } from "../../base/parts.ts";
import { rangeAt, sizeOf, type Ranges } from "../../base/ranges.ts";
import { hasData, type Body } from "../../jobs/finished/bodies.ts";
import type { State } from "../../jobs/state.ts";
import type { Dropped, Segment } from "../../jobs/finished/segments.ts";
import { leftOfDropped } from "../../jobs/erasures/traces.ts";
import { limits } from "../../limits.ts";
import { spaceLimits } from "../../limits/space.ts";
import type { BodyStore } from "../../storage/bodies.ts";
import type { Rewriter } from "../upkeep/rewriter.ts";

type DropperParts = { readonly state: State; readonly bodies: BodyStore; readonly rewriter: Rewriter };
type Task = { readonly segment: Segment; readonly dropped: Dropped };

/** Other rewrites raise a file's generation by one. Even a drop for each of a segment's jobs leaves it within 32 bits. */
const GENERATIONS_PER_DROP = 2 ** 14;

export class Dropper {
  private readonly parts: DropperParts;
  private dueAtMs = 0;

  constructor(parts: DropperParts) {
    this.parts = parts;
  }

  /** The size of the files that still have dropped bodies. */
  get pendingBytes(): number {
    return this.tasks().reduce((sum, { segment }) => sum + this.parts.bodies.bytesOf(segment.number), 0);
  }

  /** Called in every turn. */
  look(nowMs: number): void {
    if (nowMs < this.dueAtMs) return;
    this.dueAtMs = nowMs + limits.upkeepMs;
    const tasks = this.tasks();
    if (tasks.length > 0) this.parts.rewriter.start(this, () => this.work(tasks));
  }

  private tasks(): Task[] {
    const { state, bodies } = this.parts;
    return [...state.segments.withDrops].flatMap((segment) => {
      const dropped = segment.dropped as Dropped;
      const isDone = (bodies.generationOf(segment.number) ?? Infinity) >= generationAfter(dropped);
      return isDone ? [] : { segment, dropped };
    });
  }

  /** A file that doesn't fit is passed over, since the others may make room for it. */
  private async work(tasks: readonly Task[]): Promise<void> {
    const { bodies, rewriter } = this.parts;
    // From here on, a new backup's state says that these bodies are gone.
    await rewriter.checkpoint();
    let [replacedBytes, hasFitted] = [0, true];
    for (const task of tasks) {
      replacedBytes += bodies.bytesOf(task.segment.number);
      if ((await rewriter.attempt(this.strip(task), spaceLimits.lastBytes)) > 0) hasFitted = false;
      if (replacedBytes < spaceLimits.replacedBytes && task !== tasks.at(-1)) continue;
      await rewriter.checkpoint();
      replacedBytes = 0;
    }
    if (!hasFitted) await rewriter.pause(limits.diskCheckMs);
  }

  /** What this member lacks is stripped when it arrives (intake.ts). */
  private *strip({ segment, dropped }: Task): Rewrite {
    const { state, bodies } = this.parts;
    let hasStripped = false;
    const changed = (body: Body, place: number): Body => {
      if (!hasData(body) || rangeAt(dropped.ranges, place) === undefined) return body;
      hasStripped = true;
      return leftOfDropped(state, body);
    };
    yield bodies.bytesOf(segment.number) - freedBytes(segment, dropped.ranges, bodies);
    yield* bodies.rewrite(segment.number, { changed, touches: () => true, generation: generationAfter(dropped) });
    if (hasStripped) bodies.breakPins();
  }
}

/** Assumes that a segment's bodies are of one size. */
export function freedBytes({ number, count }: Segment, ranges: Ranges, bodies: Pick<BodyStore, "bytesOf">): number {
  return Math.round(sizeOf(ranges) * Math.max(0, bodies.bytesOf(number) / count - spaceLimits.indexEntryBytes));
}

function generationAfter({ times }: Dropped): number {
  return times * GENERATIONS_PER_DROP;
}
