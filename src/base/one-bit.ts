// Undoes one flipped bit in stored bytes. Each function changes them in place, and only if that makes them sound.

import { checksum } from "./checksum.ts";

const POLYNOMIAL = 0xedb88320;

function flip(bytes: Uint8Array, bit: number): void {
  bytes[bit >>> 3] = (bytes[bit >>> 3] as number) ^ (1 << (bit & 7));
}

/** Tries each bit in turn, so `bytes` must be short. Returns whether they are sound now. */
export function correctByTrial(bytes: Uint8Array, isSound: () => boolean): boolean {
  if (isSound()) return true;
  for (let bit = 0; bit < 8 * bytes.length; bit++) {
    flip(bytes, bit);
    if (isSound()) return true;
    flip(bytes, bit);
  }
  return false;
}

/** `stored` has the little-endian checksum of all `parts` in a row. Each bit changes a checksum in its own way. */
export function correctByChecksum(parts: readonly Uint8Array[], stored: Uint8Array): boolean {
  const view = new DataView(stored.buffer, stored.byteOffset, stored.length);
  const actual = parts.reduce((sum, part) => checksum(part, sum), 0);
  const difference = actual ^ view.getUint32(0, true);
  if ((difference & (difference - 1)) === 0) {
    view.setUint32(0, actual, true);
    return true;
  }
  let effect = 1;
  for (const part of parts.toReversed()) {
    for (let bit = 8 * part.length - 1; bit >= 0; bit--) {
      effect = (effect >>> 1) ^ (effect & 1 ? POLYNOMIAL : 0);
      if (effect !== difference) continue;
      flip(part, bit);
      return true;
    }
  }
  return false;
}

// A small JSON object in a file of its own, with a checksum as its last field. Earlier releases write none, and ignore it.

const CHECKED = /^(\{.*),"checksum":(\d+)\}\n$/s;
const CORRECTED_MAX_BYTES = 4_096;

export function checkedJson(value: object): string {
  const fields = JSON.stringify(value).slice(0, -1);
  return `${fields},"checksum":${checksum(fields)}}\n`;
}

/** Returns the file's text, with one flipped bit undone. Returns undefined if it has a checksum, and worse damage. */
export function soundJson(file: Buffer): string | undefined {
  const isSound = (): boolean => {
    const [, fields = "", sum] = CHECKED.exec(file.toString()) ?? [];
    return String(checksum(fields)) === sum;
  };
  const isChecked = file.length > CORRECTED_MAX_BYTES ? isSound() : correctByTrial(file, isSound);
  return isChecked || !CHECKED.test(file.toString()) ? file.toString() : undefined;
}
