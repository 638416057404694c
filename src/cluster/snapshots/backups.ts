// Owns: backups as a replica makes them: copies of its state, chunk by chunk as they are asked for. The copy is statecopy.ts's,
// the file is made on the face (src/threads/corelink.ts).
// (B1) A backup holds at least what the node had applied when it was asked: a checkpoint is made first if there is none so new.
// (B2) One chunk is on its way at a time, and only when it was asked for: who reads slowly delays nobody else. So many backups at once.
//      One that nobody asks on for is given up after a while, and not begun again in its middle.
// (B3) Damage to the state that shows while a copy is made is this node's own: it ends as if it had been found at a start.
// (B4) An incremental backup first gets the list of closed segments, as JSON, and may then ask for their bodies. They stay pinned until
//      its state is copied. So if they have erased bytes, that state still has the erasure, and a restored node wipes them.

import { PawlError } from "../../base/errors.ts";
import { limits } from "../../limits.ts";
import { encodeChunk, type CopyEnd } from "../../storage/state/copychunk.ts";
import type { StateStore } from "../../storage/state.ts";
import { StateCopy } from "../../storage/copies/statecopy.ts";
import type { Timer } from "../../system.ts";
import { utf8Bytes } from "../../base/bytes.ts";
import { sizeOf, type Range, type Ranges } from "../../base/ranges.ts";
import type { BodyStore } from "../../storage/bodies.ts";
import { BodyCopy, PinnedBodies } from "../../storage/copies/bodycopy.ts";
import type { BackupRequest, ClosedSegment } from "../../base/backup-address.ts";

export type BackupParts = {
  /** Names copies of this process: no other one's begin so. */
  readonly name: string;
  readonly store: StateStore;
  readonly bodies?: BodyStore;
  closedSegments?(): ClosedSegment[];
  /** Whether there are bodies that no member has. */
  hasLostBodies?(): boolean;
  /** Resolves when a checkpoint of what is applied now, or of later, is durable. */
  checkpointed(): Promise<void>;
  /** No bytes after the last chunk, and with an error. */
  send(id: number, bytes: Uint8Array | undefined, error?: PawlError, end?: CopyEnd): void;
  failed(error: Error): void;
  after(delayMs: number, run: () => void): Timer;
};

type Copy = StateCopy | BodyCopy;
type Backup = {
  readonly idleMs: number;
  /** Undefined if it leaves them out. */
  readonly bodies: BodyStore | undefined;
  shared?: { readonly pinned: PinnedBodies; readonly places: Ranges };
  copy: Copy | undefined;
  busy: Promise<void> | undefined;
  idle: Timer | undefined;
  isOver: boolean;
};
type Piece = { readonly bytes: Uint8Array; readonly end?: CopyEnd | undefined } | undefined;

export class Backups {
  private readonly parts: BackupParts;
  private readonly backups = new Map<number, Backup>();

  constructor(parts: BackupParts) {
    this.parts = parts;
  }

  /** Makes the first chunk of a backup. Refused as "overloaded" when there are too many. */
  begin(id: number, { idleMs = limits.backupIdleMs, withoutBodies, isIncremental }: BackupRequest = {}): void {
    const { parts, backups } = this;
    if (backups.size === limits.backupsMax) {
      const next = "wait for one to finish, or try another node";
      return parts.send(id, undefined, new PawlError("overloaded", `${limits.backupsMax} backups are running on this node; ${next}`));
    }
    const bodies = withoutBodies ? undefined : parts.bodies;
    const backup: Backup = { idleMs, bodies, copy: undefined, busy: undefined, idle: undefined, isOver: false };
    backups.set(id, backup);
    backup.busy = this.make(id, backup, isIncremental && bodies ? this.list(backup, bodies) : this.chunk(id, backup));
  }

  /** The next chunk, or the first bodies of `places` (B4); refused as "unavailable" when the backup was given up. */
  next(id: number, places?: Range): void {
    const backup = this.backups.get(id);
    if (backup === undefined) return this.parts.send(id, undefined, givenUp());
    backup.idle?.cancel();
    backup.busy ??= this.make(id, backup, (places && backup.shared?.pinned.read(places)) ?? this.chunk(id, backup));
  }

  private async list(backup: Backup, bodies: BodyStore): Promise<Piece> {
    if (bodies.hasHoles) await this.fetched(bodies, backup);
    if (backup.isOver) return undefined;
    const segments = this.parts.closedSegments?.() ?? [];
    const pinned = new PinnedBodies(bodies, () => this.fetched(bodies, backup));
    backup.shared = { pinned, places: segments.flatMap(({ places }) => places) };
    return { bytes: utf8Bytes(JSON.stringify(segments)) };
  }

  private async chunk(id: number, backup: Backup): Promise<Piece> {
    const { bodies, shared } = backup;
    if (backup.copy === undefined) {
      if (bodies?.hasHoles === true) await this.fetched(bodies, backup);
      await this.parts.checkpointed();
      if (backup.isOver) return undefined;
      shared?.pinned.mustHold();
      const state = new StateCopy(this.parts.store, `${this.parts.name}.${id}`);
      backup.copy = bodies === undefined ? state : new BodyCopy(state, bodies, () => this.fetched(bodies, backup), shared?.places);
      shared?.pinned.end();
    }
    const chunk = await backup.copy.next();
    return chunk && { bytes: encodeChunk(chunk), end: chunk.end };
  }

  private async make(id: number, backup: Backup, making: Promise<Piece>): Promise<void> {
    try {
      const piece = await making;
      backup.busy = undefined;
      if (backup.isOver) backup.copy?.end();
      else this.parts.send(id, piece?.bytes, undefined, piece?.end);
      if (piece === undefined) this.backups.delete(id);
      else if (!backup.isOver) backup.idle = this.parts.after(backup.idleMs, () => this.end(id));
    } catch (error) {
      this.backups.delete(id);
      backup.copy?.end();
      backup.shared?.pinned.end();
      if (!(error instanceof PawlError) || error.code === "quarantined") return this.parts.failed(error as Error);
      if (!backup.isOver) this.parts.send(id, undefined, error);
    }
  }

  /** Waits for as long as this node is gaining the bodies that it lacks (H34). */
  private async fetched(bodies: BodyStore, backup: Backup): Promise<void> {
    let [fewest, stalledMs] = [Number.POSITIVE_INFINITY, 0];
    while (!backup.isOver) {
      const missing = bodies.damagedSegments().length > 0 ? Number.POSITIVE_INFINITY : sizeOf(bodies.missing());
      if (missing === 0) return;
      if (this.parts.hasLostBodies?.() === true) throw lacking("no member has the bodies of some finished jobs");
      [fewest, stalledMs] = missing < fewest ? [missing, 0] : [fewest, stalledMs + limits.heartbeatMs];
      const count = Number.isFinite(missing) ? missing : "some";
      if (stalledMs >= limits.backupFetchStallMs) throw lacking(`can't fetch the bodies of ${count} finished jobs`);
      await new Promise<void>((resolve) => this.parts.after(limits.heartbeatMs, resolve));
    }
  }

  /** Nobody asks for more of it. */
  end(id: number): void {
    const backup = this.backups.get(id);
    if (backup === undefined) return;
    this.backups.delete(id);
    backup.isOver = true;
    backup.shared?.pinned.end();
    backup.idle?.cancel();
    if (backup.busy === undefined) backup.copy?.end();
  }

  /** Gives up all backups; resolves when nothing of the state is read any more. */
  async stop(): Promise<void> {
    const reading = [...this.backups.values()].flatMap(({ copy, busy }) => (copy !== undefined && busy !== undefined ? [busy] : []));
    for (const id of [...this.backups.keys()]) {
      this.end(id);
      this.parts.send(id, undefined, givenUp());
    }
    await Promise.all(reading);
  }
}

function lacking(why: string): PawlError {
  const message = `${why}; see \`pawl cluster bodies\`, or leave bodies out of the backup`;
  return new PawlError("history_incomplete", message, { reason: "bodies_missing" });
}

function givenUp(): PawlError {
  const why = "the node is stopping or installing a snapshot, or the client stopped reading for too long";
  return new PawlError("unavailable", `the backup was aborted: ${why}; start a new one`);
}
