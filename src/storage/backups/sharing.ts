// The shared objects of one attempt at an incremental backup (H32). The attempt writes a marker, then its objects, then its file. It trusts
// an object only if the last backup names it with the same size, and even of those it reads the ones that were read longest ago.

import type { ClosedBodies, ClosedSegment, SharedObject } from "../../base/backup-address.ts";
import { utf8Bytes } from "../../base/bytes.ts";
import { PawlError } from "../../base/errors.ts";
import { ignoreErrors } from "../../base/fallbacks.ts";
import { storeLimits } from "../../limits/stores.ts";
import type { System } from "../../system.ts";
import { framesIn } from "../bodies/bodyframe.ts";
import { folderOf, ObjectDigest, parseObjectName, readObject } from "../copies/shared-object.ts";
import { listBackups, type StoredBackup } from "./catalog.ts";
import { untilListed } from "./latest.ts";
import {
  ArchivedError,
  ENDED_SUFFIX,
  expiryOf,
  markerName,
  StoreRefusals,
  writeFile,
  WrittenBytes,
  type BackupStore,
  type FileTerms,
  type StoreFile,
  type StoreUpload,
} from "./store.ts";
import { listedObjects } from "./object-lists.ts";
import { DAY_MS } from "../../base/duration.ts";

/** The digests of objects, by the stamps of this member's segments. It saves reading them all for each backup. */
export type KnownDigests = Map<string, string>;

type SharingParts = {
  readonly system: System;
  readonly signal: AbortSignal;
  readonly keep: number;
  readonly timeoutMs: number;
  readonly digests: KnownDigests;
};

type StoredObject = Pick<SharedObject, "name" | "bytes">;

export class Sharing {
  readonly objects: SharedObject[] = [];
  uploadedBytes = 0;
  /** Objects of the last backup that had to be uploaded again. */
  replaced = 0;
  /** Objects that were due to be uploaded again, but that the store refused to overwrite. */
  unrenewed = 0;
  marker: string | undefined;
  private folder = "";
  /** The names that this attempt may use again, by their digests. */
  private reusable = new Map<string | undefined, string>();
  private readonly id: string;
  private readonly store: BackupStore;
  private readonly parts: SharingParts;

  constructor(store: BackupStore, parts: SharingParts) {
    this.store = store;
    this.parts = parts;
    this.id = Math.floor(parts.system.random() * 2 ** 48).toString(36);
  }

  /** Makes sure that the store has a good object for each segment. */
  async share(bodies: ClosedBodies): Promise<readonly SharedObject[]> {
    const { system, timeoutMs, digests } = this.parts;
    this.folder = folderOf(bodies.clusterId);
    this.marker = this.folder + markerName(system.wallMs() + timeoutMs, this.id);
    await this.mark(this.marker, "A backup is in progress.\n");
    const backups = (await listBackups(this.store)).filter(({ clusterId }) => clusterId === bodies.clusterId);
    const [files, last, freshFromMs] = [await this.files(), await this.lastObjects(backups), await this.freshFromMs(this.marker, backups)];
    // The deletion of any other object may be on its way (backups/scheduled.ts).
    const unpruned = [...files.keys()].filter((name) => (parseObjectName(name)?.index ?? 0) > (backups[0]?.index ?? 0));
    this.reusable = new Map([...unpruned, ...last.map(({ name }) => name)].map((name) => [parseObjectName(name)?.digest, name]));
    const due = Math.ceil(last.length / storeLimits.rereadBackups);
    const byAge = last.toSorted((a, b) => a.readIndex - b.readIndex);
    const trusted = new Map(byAge.slice(due).map((object) => [object.name, object]));
    const stamps = new Set(bodies.segments.map(({ stamp }) => stamp));
    for (const stamp of digests.keys()) if (!stamps.has(stamp)) digests.delete(stamp);
    for (const segment of bodies.segments) {
      if (!digests.has(segment.stamp)) digests.set(segment.stamp, await this.pass(bodies, segment));
      const name = this.nameOf(bodies, digests.get(segment.stamp) as string);
      const { bytes, writtenAtMs = Infinity } = files.get(name) ?? {};
      const [known, facts] = [trusted.get(name), { places: segment.places, readIndex: bodies.index }];
      const renewed = writtenAtMs < freshFromMs ? await this.renew(bodies, segment, name) : undefined;
      if (renewed !== undefined) this.objects.push({ ...renewed, ...facts });
      else if (known !== undefined && known.bytes === bytes && writtenAtMs >= freshFromMs) this.objects.push(known);
      else if (bytes !== undefined && (await this.isIntact(name))) this.objects.push({ name, bytes, ...facts });
      else {
        this.objects.push({ ...(await this.upload(bodies, segment, name)), ...facts });
        if (last.some((object) => object.name === name)) this.replaced++;
      }
    }
    return this.objects;
  }

  /** Throws unless a listing shows every object, and the marker: once that has expired or been pruned, the objects may follow. */
  async confirm(): Promise<void> {
    const areListed = await untilListed(this.parts.system, async () => {
      const files = await this.files();
      return (files.has(this.marker ?? "") && this.objects.every(({ name }) => files.has(name))) || undefined;
    });
    if (!areListed) throw new PawlError("io", `objects in ${this.store.locationOf(this.folder)} went missing during the backup`);
    if ((expiryOf(this.marker ?? "") ?? 0) <= this.parts.system.wallMs()) throw new PawlError("timeout", "the backup ran out of time");
  }

  /** If the store keeps young files, each backup would otherwise find the last one's marker, and never prune. At worst, it expires. */
  async end(): Promise<void> {
    const { marker, store } = this;
    if (marker === undefined) return;
    const isRemoved = await store.remove(marker).then(() => true, ignoreErrors());
    if (isRemoved !== true) await this.mark(marker + ENDED_SUFFIX, "That backup has ended.\n").catch(ignoreErrors());
  }

  /** The bucket's rules for the marker are those for the objects. */
  private async freshFromMs(marker: string, [newest]: readonly StoredBackup[]): Promise<number> {
    const terms = await new StoreRefusals().despite(async () => this.store.termsOf?.(marker));
    const intervalMs = newest === undefined ? 0 : this.parts.system.wallMs() - newest.takenAtMs;
    return terms === undefined ? -Infinity : renewBeforeMs(terms, this.parts.keep * intervalMs);
  }

  /** Returns undefined if the store refuses. The old object then still serves. */
  private async renew(bodies: ClosedBodies, segment: ClosedSegment, name: string): Promise<StoredObject | undefined> {
    const renewed = await new StoreRefusals().despite(() => this.upload(bodies, segment, name));
    if (renewed === undefined) this.unrenewed++;
    return renewed;
  }

  private async files(): Promise<Map<string, StoreFile>> {
    const files = await this.store.list(this.folder);
    return new Map(files.filter(({ isArchived }) => isArchived !== true).map((file) => [file.name, file]));
  }

  private nameOf({ index }: ClosedBodies, digest: string): string {
    return this.reusable.get(digest) ?? `${this.folder}${index}-${digest}`;
  }

  /** Those of the newest backup that has any. An outage fails the attempt, which would otherwise upload them all again. */
  private async lastObjects(backups: readonly StoredBackup[]): Promise<readonly SharedObject[]> {
    for (const { name } of backups) {
      const objects = await listedObjects(this.store, name).catch((error: unknown) => {
        if (!(error instanceof PawlError) || error.code === "unavailable") throw error;
        return [];
      });
      if (objects.length > 0) return objects;
    }
    return [];
  }

  private async isIntact(name: string): Promise<boolean> {
    try {
      await readObject({ name }, this.store.read(name));
      return true;
    } catch (error) {
      if (!(error instanceof ArchivedError)) ignoreErrors("quarantined", "not_found")(error);
      return false;
    }
  }

  /** An erasure can rewrite the segment meanwhile. Its bytes then never get the old name. */
  private async upload(bodies: ClosedBodies, segment: ClosedSegment, expected: string): Promise<StoredObject> {
    for (let [name, attempt] = [expected, 0]; attempt < storeLimits.objectAttemptsMax; attempt++) {
      const [begunAs, sent] = [name, new WrittenBytes()];
      await writeFile(this.store, begunAs, this.id, async (file) => {
        name = this.nameOf(bodies, await this.pass(bodies, segment, (bytes) => file.write(sent.add(bytes))));
        return name === begunAs;
      });
      this.uploadedBytes += sent.length;
      if (name !== begunAs) continue;
      // Another member may have stored the same bodies in other frames.
      if ((await sent.areIn(this.store, name)) || (await this.isIntact(name))) return { name, bytes: sent.length };
      throw new PawlError("io", `${this.store.locationOf(name)} was damaged or missing when Pawl read it back; check the storage`);
    }
    throw new PawlError("unavailable", "the bodies of finished jobs kept changing during the backup; start a new one");
  }

  private mark(name: string, text: string): Promise<void> {
    return writeFile(this.store, name, this.id, (file) => file.write(utf8Bytes(text)).then(() => true));
  }

  /** Reads a segment from this member's disk, and returns its digest. */
  private async pass(bodies: ClosedBodies, { places }: ClosedSegment, write?: StoreUpload["write"]): Promise<string> {
    const digest = new ObjectDigest();
    for (const { from: first, to } of places) {
      for (let from = first; from < to;) {
        this.parts.signal.throwIfAborted();
        const bytes = await bodies.read({ from, to });
        const frames = framesIn(bytes, (what) => new PawlError("io", `a batch of bodies ${what}`));
        await Promise.all([digest.add(frames), write?.(bytes)]);
        from = frames.at(-1)?.head.to ?? to;
      }
    }
    return digest.fileName();
  }
}

// Decides when a shared object is uploaded again. A bucket counts a file's expiry and its Object Lock from its upload, so an object would
// otherwise expire, or lose its lock, long before the backups that need it (H32).

/**
 * Objects that were uploaded before the returned time are due. `terms` are those of a new file beside them, and `keptForMs` is how long a
 * new backup will probably be kept.
 */
function renewBeforeMs({ writtenAtMs, expiresAtMs, lockedUntilMs }: FileTerms, keptForMs: number): number {
  // S3 rounds an expiry up to midnight.
  const lifeMs = expiresAtMs === undefined ? Infinity : Math.floor((expiresAtMs - writtenAtMs) / DAY_MS) * DAY_MS;
  const lockMs = lockedUntilMs === undefined ? Infinity : lockedUntilMs - writtenAtMs;
  return writtenAtMs - Math.max(0, Math.min(lockMs / 2, lifeMs / 2, lifeMs - keptForMs));
}
