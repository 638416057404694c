// Verifies the checksums of the table blocks that a read depends on, which classic-level never asks LevelDB to do (H60). A row's seal
// shows that the row is whole. Only these checks show that no row was overlooked.
// Where possible, they come before the read, because LevelDB aborts the process on some damage, and gives the rest new checksums when it
// compacts.

import { Kept } from "../../base/kept.ts";
import { limits } from "../../limits.ts";
import type { KvRange, Soon } from "../disk.ts";
import { quarantined } from "../quarantine.ts";
import { checkFolder } from "./folder-check.ts";
import { Manifest } from "./manifest.ts";
import { keepSpareFile, withOpenFile } from "./spare-file.ts";
import { pathOf, type KeySpan, type Table } from "./table-format.ts";
import { bloomHash, TableIndex } from "./table-index.ts";

/** A page rarely reaches beyond a level's second table. */
const TABLES_AHEAD = 2;
/** No key has this byte, since it isn't UTF-8. */
const BEHIND_ALL_KEYS = "\u00ff";
const ALL_KEYS: KeySpan = { from: "", to: BEHIND_ALL_KEYS };

export class TableChecks {
  private readonly folder: string;
  private readonly soon: Soon;
  private manifest: Manifest | undefined;
  /** The tables that an earlier process wrote, and that this one hasn't verified yet. */
  private readonly unverified = new Set<number>();
  private readonly lookupIndexes: Kept<number, TableIndex>;
  /** Pages have a small cache of their own, so that the scrub doesn't fill the other. */
  private readonly pageIndexes: Kept<number, TableIndex>;

  constructor(folder: string, soon: Soon, cacheBytes: number) {
    this.folder = folder;
    this.soon = soon;
    this.lookupIndexes = new Kept(cacheBytes, (index) => index.bytes);
    this.pageIndexes = new Kept(Math.min(cacheBytes, limits.pageIndexesMaxBytes), (index) => index.bytes);
  }

  /** Verifies the newest tables, which LevelDB compacts first. Those are all of a small database. */
  async beforeOpen(): Promise<void> {
    const tables = checkFolder(this.folder);
    for (const { number } of tables) this.unverified.add(number);
    let bytes = 0;
    await this.verifyOnce(tables.filter((table) => (bytes += table.bytes) <= limits.verifiedAtOpenBytes));
  }

  opened(): void {
    this.manifest = new Manifest(this.folder);
    keepSpareFile();
  }

  closed(): void {
    this.manifest?.close();
    this.manifest = undefined;
  }

  tables(): Table[] {
    return this.manifest?.tables() ?? [];
  }

  /** Verifies the key's block in each table that may have a version of it. */
  verifyKey(key: string, reverify: boolean): void {
    const span = spanOf(key);
    const tables = this.manifest?.coveringKey(span) ?? [];
    const hash = tables.length === 0 ? 0 : bloomHash(span.from);
    for (const table of tables) {
      const index = this.indexOf(table, this.lookupIndexes);
      const at = index?.find(span.from) ?? 0;
      if (index?.mayHave(at, hash) !== true) continue;
      if (reverify) this.verify(table, span);
      else if (!index.wasVerified(at)) this.withFile(table, (file) => index.verifyBlocks(file, at, at));
    }
  }

  async beforePage(range: KvRange): Promise<void> {
    if (this.unverified.size === 0) return;
    await this.verifyOnce(this.covering(spanOfPage(range), range.reverse === true ? -TABLES_AHEAD : TABLES_AHEAD));
  }

  /** `last` is the page's last key, unless it reached the end of its range. Its iterator must still be open, which keeps the files. */
  afterPage(range: KvRange, last: string | undefined): Promise<void> {
    const span = spanOfPage(range, last);
    return this.verifyAll(this.covering(span), span);
  }

  private covering(span: KeySpan, perLevel?: number): Table[] {
    return span.from > span.to ? [] : (this.manifest?.covering(span, perLevel) ?? []);
  }

  private async verifyOnce(tables: readonly Table[]): Promise<void> {
    const unverified = tables.filter(({ number }) => this.unverified.has(number));
    await this.verifyAll(unverified, ALL_KEYS);
    for (const { number } of unverified) this.unverified.delete(number);
  }

  private async verifyAll(tables: readonly Table[], span: KeySpan): Promise<void> {
    let bytes = 0;
    for (const table of tables) {
      for (; bytes > limits.storageSliceBytes; bytes = 0) await new Promise<void>(this.soon);
      bytes += this.verify(table, span);
    }
  }

  private verify(table: Table, { from, to }: KeySpan): number {
    const index = this.indexOf(table, this.pageIndexes);
    if (index === undefined) return 0;
    const bytes = this.withFile(table, (file) => {
      index.verifyTail(file);
      return index.verifyBlocks(file, index.find(from), index.find(`${to}\0`));
    });
    return bytes ?? 0;
  }

  private indexOf(table: Table, cache: Kept<number, TableIndex>): TableIndex | undefined {
    const cached = this.lookupIndexes.get(table.number) ?? this.pageIndexes.get(table.number);
    if (cached !== undefined) return cached;
    const index = this.withFile(table, (file) => new TableIndex(file, table.bytes));
    if (index !== undefined) cache.add(table.number, index);
    return index;
  }

  /** Returns undefined if the file is gone. LevelDB itself reports a missing table that it still needs. */
  private withFile<T>(table: Table, use: (file: number) => T): T | undefined {
    const path = pathOf(this.folder, table);
    try {
      return withOpenFile(path, use);
    } catch (error) {
      if (error instanceof RangeError) throw quarantined(`${path} is damaged`, error.message);
      if ((error as NodeJS.ErrnoException).code !== "ENOENT") throw error;
      this.manifest?.forgetRemoved();
      return undefined;
    }
  }
}

function spanOf(key: string): KeySpan {
  const from = bytesOf(key);
  return { from, to: from };
}

function spanOfPage({ gt, gte, lt, reverse }: KvRange, last?: string): KeySpan {
  const [from = "", to] = reverse === true ? [last ?? gte ?? gt, lt] : [gte ?? gt, last ?? lt];
  return { from: bytesOf(from), to: to === undefined ? BEHIND_ALL_KEYS : bytesOf(to) };
}

function bytesOf(key: string): string {
  return Buffer.byteLength(key) === key.length ? key : Buffer.from(key).toString("latin1");
}
