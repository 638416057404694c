// Owns: append-only files below a data directory, through the file system. Databases are in leveldisk.ts.
// (F1) A sync covers the bytes, and the directory entries of files and folders made since the last one.
// (F2) A file with appends that were not synced keeps its descriptor: a write error is then reported to the sync that follows.
// (F3) After an error nothing is tried again: what the file holds is unknown then, and the process ends.
// (F4) To free the blocks of a large file takes long: a removed file is out of the way at once, by another name, and freed beside the loop
//      (freeing.ts). If that fails, or the process ends before, the next process lists it, by that name.

import { closeSync, fdatasync, fstatSync, fsync, ftruncateSync, mkdirSync, openSync, read, readSync } from "node:fs";
import { readdirSync, renameSync, statSync, writeSync, writev } from "node:fs";
import { dirname, join } from "node:path";
import { promisify } from "node:util";
import { PawlError, assert, messageOf } from "../../base/errors.ts";
import { limits } from "../../limits.ts";
import type { Files } from "../disk.ts";
import { Freeing } from "./freeing.ts";

const syncData = promisify(fdatasync);
const syncAll = promisify(fsync);
const readPart = promisify(read);
const writeParts = promisify(writev);

/** `busy`: syncs, writes and reads beside the loop that are under way. */
type OpenFile = { readonly fd: number; unsynced: boolean; busy: number };

export class PosixFiles implements Files {
  private readonly root: string;
  private readonly open = new Map<string, OpenFile>();
  /** Directories with entries that were not synced, each with the number of its last change: a sync covers those before it. */
  private readonly changed = new Map<string, number>();
  private changes = 0;
  /** Names of removed files, until they are freed or for good (F4). */
  private readonly removed = new Set<string>();
  private readonly freeing = new Freeing();

  constructor(root: string) {
    this.root = root;
  }

  append(name: string, data: Uint8Array): void {
    try {
      const file = this.file(name);
      file.unsynced = true;
      for (let at = 0; at < data.length; ) at += writeSync(file.fd, data, at, data.length - at);
    } catch (error) {
      throw this.failure(`writing ${name}`, error);
    }
  }

  sync(names: readonly string[], done: (error?: Error) => void): void {
    const files = names.map((name) => this.file(name));
    for (const file of files) {
      file.unsynced = false;
      file.busy++;
    }
    void this.syncThese(files).then(() => done(), (error: unknown) => done(this.failure("syncing", error)));
  }

  appendSynced(name: string, parts: readonly Uint8Array[], done: (error?: Error) => void): void {
    const file = this.file(name);
    file.busy++;
    const written = writeAll(file.fd, parts).then(async () => {
      if (fstatSync(file.fd).nlink === 0) throw new Error("it was deleted while the node was using it");
      await this.syncThese([file]);
    });
    void written.then(() => done(), (error: unknown) => done(this.failure(`writing ${name}`, error)));
  }

  private failure(what: string, error: unknown): PawlError {
    const message = `${this.root}: ${what} failed: ${messageOf(error)}; check the disk, then restart the node`;
    return new PawlError("io", message, { outcome: "unknown", cause: error });
  }

  private async syncThese(files: readonly OpenFile[]): Promise<void> {
    const directories = [...this.changed];
    for (const file of files) {
      await syncData(file.fd);
      file.busy--;
    }
    for (const [directory, change] of directories) {
      if (!this.changed.has(directory)) continue;
      const fd = openSync(directory, "r");
      await syncAll(fd).finally(() => closeSync(fd));
      // Until then it is not done for others that sync meanwhile either.
      if (this.changed.get(directory) === change) this.changed.delete(directory);
    }
  }

  private changedIn(directory: string): void {
    this.changed.set(directory, ++this.changes);
  }

  read(name: string, offset: number, length: number): Uint8Array {
    if (!this.open.has(name) && this.size(name) === 0) return new Uint8Array(0);
    const { fd } = this.file(name);
    const out = new Uint8Array(length);
    let at = 0;
    while (at < length) {
      const count = readSync(fd, out, at, length - at, offset + at);
      if (count === 0) break;
      at += count;
    }
    return out.subarray(0, at);
  }

  async readLater(name: string, offset: number, length: number): Promise<Uint8Array> {
    if (!this.open.has(name) && this.size(name) === 0) return new Uint8Array(0);
    const file = this.file(name);
    const out = new Uint8Array(length);
    let at = 0;
    file.busy++;
    try {
      for (let count = -1; at < length && count !== 0; at += count) {
        count = (await readPart(file.fd, out, at, length - at, offset + at)).bytesRead;
      }
    } finally {
      file.busy--;
    }
    return out.subarray(0, at);
  }

  size(name: string): number {
    return statSync(join(this.root, name), { throwIfNoEntry: false })?.size ?? 0;
  }

  truncate(name: string, length: number): void {
    const file = this.file(name);
    file.unsynced = true;
    ftruncateSync(file.fd, length);
  }

  list(folder: string): string[] {
    const path = join(this.root, folder);
    if (statSync(path, { throwIfNoEntry: false }) === undefined) return [];
    return readdirSync(path, { withFileTypes: true })
      .filter((each) => each.isFile() && !this.removed.has(folder + each.name))
      .map((each) => folder + each.name)
      .sort();
  }

  remove(name: string): void {
    const file = this.open.get(name);
    assert(file === undefined || file.busy === 0, "a file is not removed while it is synced");
    if (file !== undefined) closeSync(file.fd);
    this.open.delete(name);
    if (statSync(join(this.root, name), { throwIfNoEntry: false }) === undefined) return;
    const freed = `${name}.removed`;
    renameSync(join(this.root, name), join(this.root, freed));
    this.removed.add(freed);
    const gone = this.freeing.free(join(this.root, freed));
    void gone.then(() => this.removed.delete(freed), () => undefined);
    this.changedIn(dirname(join(this.root, name)));
  }

  /** The files of this folder are gone, or have another name from now on. */
  forget(folder: string): void {
    for (const directory of this.changed.keys()) if (`${directory}/`.startsWith(join(this.root, folder))) this.changed.delete(directory);
    for (const [name, file] of this.open) {
      if (!name.startsWith(folder)) continue;
      assert(file.busy === 0, "a folder is not removed while one of its files is in use");
      closeSync(file.fd);
      this.open.delete(name);
    }
  }

  close(): void {
    for (const file of this.open.values()) closeSync(file.fd);
    this.open.clear();
  }

  /** The descriptor of a file, made with its folders if it does not exist. The one used last is the last of the map. */
  private file(name: string): OpenFile {
    const known = this.open.get(name);
    if (known !== undefined) {
      this.open.delete(name);
      this.open.set(name, known);
      return known;
    }
    const path = join(this.root, name);
    if (statSync(path, { throwIfNoEntry: false }) === undefined) this.makeFolder(dirname(path));
    if (this.open.size >= limits.dataFilesOpenMax) this.closeOldest();
    const file = { fd: openSync(path, "a+", 0o600), unsynced: false, busy: 0 };
    this.open.set(name, file);
    return file;
  }

  private makeFolder(path: string): void {
    this.changedIn(path);
    const first = mkdirSync(path, { recursive: true, mode: 0o700 });
    if (first === undefined) return;
    for (let at = path; at.length >= first.length; at = dirname(at)) this.changedIn(dirname(at));
  }

  private closeOldest(): void {
    for (const [name, file] of this.open) {
      if (file.unsynced || file.busy > 0) continue;
      closeSync(file.fd);
      this.open.delete(name);
      return;
    }
  }
}

/** Writes them one behind the other; the system may take less than it is given. */
async function writeAll(fd: number, parts: readonly Uint8Array[]): Promise<void> {
  for (let left = [...parts]; left.length > 0; ) {
    let { bytesWritten: written } = await writeParts(fd, left);
    let whole = 0;
    for (; whole < left.length && written >= (left[whole] as Uint8Array).length; whole++) written -= (left[whole] as Uint8Array).length;
    left = left.slice(whole);
    if (written > 0) left[0] = (left[0] as Uint8Array).subarray(written);
  }
}
