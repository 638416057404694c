// Compares a stored file with the bytes that were written to it. Those were checked on their way, so they needn't be unpacked again.

import { checksum } from "../../base/checksum.ts";
import { ignoreErrors } from "../../base/fallbacks.ts";
import type { BackupStore } from "./store.ts";

export class WrittenBytes {
  length = 0;
  private sum = 0;

  add(bytes: Uint8Array): Uint8Array {
    this.length += bytes.length;
    this.sum = checksum(bytes, this.sum);
    return bytes;
  }

  /** Throws errors that say nothing about the file, such as a lost connection. */
  async areIn(store: BackupStore, name: string): Promise<boolean> {
    const read = new WrittenBytes();
    try {
      for await (const piece of store.read(name)) read.add(piece);
    } catch (error) {
      ignoreErrors("not_found")(error);
    }
    return read.length === this.length && read.sum === this.sum;
  }
}
