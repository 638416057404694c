// Notices when somebody deletes or empties the files of an open database. LevelDB would go on writing to a file that no start can find,
// and call each write durable (H8).

import { closeSync, existsSync, openSync, readdirSync, readSync } from "node:fs";
import { readdir } from "node:fs/promises";
import { join } from "node:path";
import { WRITE_AHEAD_FILE } from "./folder-check.ts";
import type { Manifest } from "./manifest.ts";
import { tableName } from "./table-format.ts";
import { TYPE_AT, writeAheadName } from "./writeahead.ts";

const type = Buffer.alloc(1);

export class OpenFolder {
  private readonly folder: string;
  private readonly manifest: Manifest;
  /** The oldest write-ahead file that LevelDB needed when the manifest was last asked. */
  private number = 0;
  private path = "";
  private hasWritten = false;

  constructor(folder: string, manifest: Manifest) {
    this.folder = folder;
    this.manifest = manifest;
    this.followManifest();
  }

  /** Call this after each write. Returns what has happened to the file that should have it. */
  wrote(): string | undefined {
    this.hasWritten = true;
    return this.writeAheadLoss();
  }

  /** No write may be in flight. */
  writeAheadLoss(): string | undefined {
    let found = stateOf(this.path);
    while (found === "missing") {
      if (!this.followManifest()) return `${this.path} was deleted`;
      found = stateOf(this.path);
    }
    return found === "empty" && this.hasWritten && !this.hasNewerFile() ? `${this.path} was emptied` : undefined;
  }

  /** Looks for the files that only a start reads, or only some reads do. */
  async otherLoss(): Promise<string | undefined> {
    const names = new Set(await readdir(this.folder).catch(() => []));
    const needed = (): string[] => ["CURRENT", this.manifest.name, ...this.manifest.tables().map(tableName)];
    // A compaction may add or remove a table at any moment.
    const lost = needed().find((name) => !names.has(name) && !existsSync(join(this.folder, name)) && needed().includes(name));
    return lost === undefined ? undefined : `${join(this.folder, lost)} was deleted`;
  }

  /** Returns whether LevelDB has moved on to another write-ahead file. */
  private followManifest(): boolean {
    const number = this.manifest.writeAheadNumber();
    if (number === this.number) return false;
    this.number = number;
    this.path = join(this.folder, writeAheadName(number));
    this.hasWritten = false;
    return true;
  }

  /** A compaction begins a new file even if the old one is empty. */
  private hasNewerFile(): boolean {
    return readdirSync(this.folder).some((name) => WRITE_AHEAD_FILE.test(name) && Number.parseInt(name, 10) > this.number);
  }
}

/** A file that was emptied and then written to begins with zeros, and no record has the type 0. */
function stateOf(path: string): "missing" | "empty" | "written" {
  let file: number | undefined;
  try {
    file = openSync(path, "r");
    return readSync(file, type, 0, 1, TYPE_AT) === 0 || type[0] === 0 ? "empty" : "written";
  } catch {
    // Jobs may have taken every descriptor, and a write needs none.
    return existsSync(path) ? "written" : "missing";
  } finally {
    if (file !== undefined) closeSync(file);
  }
}
