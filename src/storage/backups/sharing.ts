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
import { listBackups, objectsOf, type StoredBackup } from "./catalog.ts";
import { untilListed } from "./latest.ts";
import { markerName } from "./names.ts";
import { WrittenBytes } from "./read-back.ts";
import { ArchivedError, type BackupStore, type StoreUpload } from "./store.ts";

/** The digests of objects, by the stamps of this member's segments. It saves reading them all for each backup. */
export type KnownDigests = Map<string, string>;

type SharingParts = { readonly system: System; readonly signal: AbortSignal; readonly timeoutMs: number; readonly digests: KnownDigests };

export class Sharing {
  readonly objects: SharedObject[] = [];
  uploadedBytes = 0;
  /** Objects of the last backup that had to be uploaded again. */
  replaced = 0;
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
    await this.write(this.marker, (file) => file.write(utf8Bytes("A backup is in progress.\n")).then(() => true));
    const backups = (await listBackups(this.store)).filter(({ clusterId }) => clusterId === bodies.clusterId);
    const [sizes, last] = [await this.sizes(), await this.lastObjects(backups)];
    // The deletion of any other object may be on its way (unshared.ts).
    const unpruned = [...sizes.keys()].filter((name) => (parseObjectName(name)?.index ?? 0) > (backups[0]?.index ?? 0));
    this.reusable = new Map([...unpruned, ...last.map(({ name }) => name)].map((name) => [parseObjectName(name)?.digest, name]));
    const due = Math.ceil(last.length / storeLimits.rereadBackups);
    const byAge = last.toSorted((a, b) => a.readIndex - b.readIndex);
    const trusted = new Map(byAge.slice(due).map((object) => [object.name, object]));
    const stamps = new Set(bodies.segments.map(({ stamp }) => stamp));
    for (const stamp of digests.keys()) if (!stamps.has(stamp)) digests.delete(stamp);
    for (const segment of bodies.segments) {
      if (!digests.has(segment.stamp)) digests.set(segment.stamp, await this.pass(bodies, segment));
      const name = this.nameOf(bodies, digests.get(segment.stamp) as string);
      const [bytes, known, facts] = [sizes.get(name), trusted.get(name), { places: segment.places, readIndex: bodies.index }];
      if (known !== undefined && known.bytes === bytes) this.objects.push(known);
      else if (bytes !== undefined && (await this.isIntact(name))) this.objects.push({ name, bytes, ...facts });
      else {
        this.objects.push({ ...(await this.upload(bodies, segment, name)), ...facts });
        if (last.some((object) => object.name === name)) this.replaced++;
      }
    }
    return this.objects;
  }

  /** Throws unless a listing shows every object, and the marker: once that has been pruned, the objects may follow. */
  async confirm(): Promise<void> {
    const areListed = await untilListed(this.parts.system, async () => {
      const sizes = await this.sizes();
      return (sizes.has(this.marker ?? "") && this.objects.every(({ name }) => sizes.has(name))) || undefined;
    });
    if (!areListed) throw new PawlError("io", `objects in ${this.store.locationOf(this.folder)} went missing during the backup`);
  }

  /** A marker that can't be removed expires. */
  async end(): Promise<void> {
    if (this.marker !== undefined) await this.store.remove(this.marker).catch(ignoreErrors());
  }

  private async sizes(): Promise<Map<string, number>> {
    const files = await this.store.list(this.folder);
    return new Map(files.filter(({ isArchived }) => isArchived !== true).map(({ name, bytes }) => [name, bytes]));
  }

  private nameOf({ index }: ClosedBodies, digest: string): string {
    return this.reusable.get(digest) ?? `${this.folder}${index}-${digest}`;
  }

  /** Those of the newest backup that has any. An outage fails the attempt, which would otherwise upload them all again. */
  private async lastObjects(backups: readonly StoredBackup[]): Promise<readonly SharedObject[]> {
    for (const { name } of backups) {
      const objects = await objectsOf(this.store, name).catch((error: unknown) => {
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
  private async upload(bodies: ClosedBodies, segment: ClosedSegment, expected: string): Promise<Pick<SharedObject, "name" | "bytes">> {
    for (let [name, attempt] = [expected, 0]; attempt < storeLimits.objectAttemptsMax; attempt++) {
      const [begunAs, sent] = [name, new WrittenBytes()];
      await this.write(begunAs, async (file) => {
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

  /** `fill` returns whether to keep the file. */
  private async write(name: string, fill: (file: StoreUpload) => Promise<boolean>): Promise<void> {
    const file = await this.store.create(name, this.id);
    try {
      await ((await fill(file)) ? file.finish() : file.abandon());
    } catch (error) {
      await Promise.allSettled([file.abandon()]);
      throw error;
    }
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
