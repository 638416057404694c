// Connects a replica's backups to the main thread, which receives their chunks.

import type { ClosedSegment } from "../base/backup-address.ts";
import { difference } from "../base/ranges.ts";
import { rangeOf } from "../jobs/finished/segments.ts";
import { storeLimits } from "../limits/stores.ts";
import type { BodyStore, SegmentTable } from "../storage/bodies.ts";
import type { System } from "../system.ts";
import type { Assembled } from "./assemble.ts";
import { sendable, type CoreOptions, type CoreToFace } from "./port.ts";
import { Backups } from "./snapshots/backups.ts";

type Port = { readonly options: CoreOptions; readonly system: System; readonly post: (message: CoreToFace) => void };

export function backupsOf(core: Assembled, { options, system, post }: Port, failed: (error: Error) => void): Backups {
  const { store, history, checkpointer, replica } = core;
  return new Backups({
    name: `backup.${options.node}.${options.incarnation}`,
    store,
    bodies: history.bodies,
    closedSegments: () => closedSegments(replica.state.segments, history.bodies, store.restored?.appliedIndex ?? 0),
    hasLostBodies: () => replica.bodies.holdings.hasLost("bodies"),
    checkpointed: () => checkpointer.reached(),
    send: (id, bytes, error, end) => post({ kind: "backup_chunk", id, bytes, end, ...(error ? { error: sendable(error) } : {}) }),
    failed,
    after: (delayMs, run) => system.after(delayMs, run),
  });
}

/** Every rewrite raises a file's generation, and only a rewrite or a snapshot makes holes that a fetch could fill with other bytes. */
export function closedSegments(segments: SegmentTable, bodies: BodyStore, loadedIndex: number): ClosedSegment[] {
  const closed = segments.list().flatMap((segment) => {
    const places = difference([rangeOf(segment)], segment.lost);
    const stamp = JSON.stringify([loadedIndex, bodies.generationOf(segment.number), places]);
    return segments.isOpen(segment.number) || places.length === 0 ? [] : { places, stamp };
  });
  return closed.slice(0, storeLimits.sharedObjectsMax);
}
