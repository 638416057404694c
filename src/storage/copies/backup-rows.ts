// Checks the rows of a backup as it passes by. One that was taken under load repeats and deletes rows, and only a key's last version
// counts. So each cold row leaves twelve bytes in one of 256 buckets, by 71 bits of hash. Full buckets go to a temporary file.

import { closeSync, mkdtempSync, openSync, readSync, rmSync, statfsSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { mix32 } from "../../base/checksum.ts";
import { messageOf } from "../../base/errors.ts";
import { storeLimits } from "../../limits/stores.ts";
import type { KvOp } from "../disk.ts";
import { sealIn } from "../quarantine.ts";
import { isBodies } from "./bodycopy.ts";
import { COLD, RowLedger } from "./row-ledger.ts";

/** `unchecked` says why the rows couldn't be summed. */
export type RowVerdict = { readonly rowsDiffer?: true; readonly unchecked?: string };

type Bucket = { readonly words: Int32Array; readonly offsets: number[]; length: number };

const BUCKETS = 256;
/** Two for the key, with a last bit that marks a deletion, and the seal. */
const WORDS = 3;

export class BackupRows {
  private readonly ledger = new RowLedger();
  private readonly buckets: Bucket[];
  private readonly folder: string;
  private file: number | undefined;
  private fileBytes = 0;
  private unchecked: string | undefined;

  constructor(bucketRows: number = storeLimits.verifyBucketRows, folder: string = tmpdir()) {
    this.buckets = Array.from({ length: BUCKETS }, () => ({ words: new Int32Array(WORDS * bucketRows), offsets: [], length: 0 }));
    this.folder = folder;
  }

  note(ops: readonly KvOp[]): void {
    for (const op of ops) {
      const key = "put" in op ? op.put : op.del;
      const value = "put" in op ? op.value : undefined;
      if (key.startsWith(COLD)) this.noteCold(key, value);
      else if (!isBodies(op)) this.ledger.note(key, value);
    }
  }

  /** Called once, after the last chunk. */
  verdict(): RowVerdict {
    if (this.unchecked !== undefined) return { unchecked: this.unchecked };
    for (const bucket of this.buckets) this.sumLast(this.wordsOf(bucket));
    return this.ledger.isEmpty || this.ledger.matches() ? {} : { rowsDiffer: true };
  }

  close(): void {
    if (this.file !== undefined) closeSync(this.file);
    this.file = undefined;
  }

  private noteCold(key: string, value: Uint8Array | undefined): void {
    let [a, b, c] = [1, 2, 3];
    for (let at = 0; at < key.length; at++) {
      const unit = key.charCodeAt(at);
      a = Math.imul(a ^ (a >>> 15) ^ unit, 0x9e3779b1);
      b = Math.imul(b ^ (b >>> 13) ^ unit, 0x85ebca6b);
      c = Math.imul(c ^ (c >>> 16) ^ unit, 0xc2b2ae35);
    }
    const bucket = this.buckets[mix32(c) % BUCKETS] as Bucket;
    if (bucket.length === bucket.words.length) this.spill(bucket);
    bucket.words[bucket.length++] = mix32(a);
    bucket.words[bucket.length++] = (mix32(b) << 1) | Number(value === undefined);
    bucket.words[bucket.length++] = value === undefined ? 0 : sealIn(value);
  }

  private spill(bucket: Bucket): void {
    bucket.length = 0;
    if (this.unchecked !== undefined) return;
    try {
      const { bavail, bsize } = statfsSync(this.folder);
      // A node may need the same disk.
      if (bavail * bsize < storeLimits.verifyFreeBytes) return this.giveUp("it is nearly full");
      writeFileSync((this.file ??= namelessFile(this.folder)), bucket.words);
      bucket.offsets.push(this.fileBytes);
      this.fileBytes += bucket.words.byteLength;
    } catch (error) {
      this.giveUp(messageOf(error));
    }
  }

  private giveUp(why: string): void {
    this.unchecked = `can't use ${this.folder} for scratch space (${why})`;
    this.close();
  }

  private wordsOf({ words, offsets, length }: Bucket): Int32Array {
    const all = new Int32Array(offsets.length * words.length + length);
    for (const [at, offset] of offsets.entries()) readSync(this.file as number, all, at * words.byteLength, words.byteLength, offset);
    all.set(words.subarray(0, length), all.length - length);
    return all;
  }

  /** Goes backward, with a hash table of the keys that it has met. */
  private sumLast(words: Int32Array): void {
    const met = new Int32Array(words.length).fill(-1);
    for (let at = words.length - WORDS; at >= 0; at -= WORDS) {
      const [a, b] = [words[at] as number, words[at + 1] as number];
      let slot = (a >>> 0) % met.length;
      for (let other = met[slot] as number; other >= 0; other = met[slot] as number) {
        if (words[other] === a && (words[other + 1] as number) >> 1 === b >> 1) break;
        slot = (slot + 1) % met.length;
      }
      if (met[slot] === -1 && (b & 1) === 0) this.ledger.coldSum.add((words[at + 2] as number) >>> 0);
      met[slot] = at;
    }
  }
}

/** It goes with the process, however that ends. */
function namelessFile(parent: string): number {
  const folder = mkdtempSync(join(parent, "pawl-verify-"));
  try {
    return openSync(join(folder, "rows"), "w+", 0o600);
  } finally {
    rmSync(folder, { recursive: true });
  }
}
