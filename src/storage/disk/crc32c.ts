// LevelDB's checksum. Node.js has only the other CRC-32, so this is the usual "slicing by eight".

const POLYNOMIAL = 0x82f63b78;
const MASK_DELTA = 0xa282ead8;

const table = new Int32Array(8 * 256);
for (let at = 0; at < table.length; at++) {
  let crc = at < 256 ? at : (table[at - 256] as number);
  for (let bit = 0; bit < 8; bit++) crc = shifted(crc);
  table[at] = crc;
}

export function crc32c(bytes: Uint8Array): number {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  let crc = -1;
  let at = 0;
  for (const end = bytes.length - 8; at <= end; at += 8) {
    crc = fold(crc ^ view.getInt32(at, true), 1_024) ^ fold(view.getInt32(at + 4, true), 0);
  }
  for (; at < bytes.length; at++) crc = (crc >>> 8) ^ (table[(crc ^ view.getUint8(at)) & 255] as number);
  return ~crc >>> 0;
}

/** The form in which LevelDB stores a checksum. */
export function masked(crc: number): number {
  return (((crc >>> 15) | (crc << 17)) + MASK_DELTA) >>> 0;
}

/** Undoes one flipped bit in `stored`, which ends with its masked checksum. Each bit changes a checksum in its own way. */
export function correctBit(stored: Buffer): void {
  const end = stored.length - 4;
  const [actual, written] = [crc32c(stored.subarray(0, end)), stored.readUInt32LE(end)];
  const difference = masked(actual) ^ written;
  if ((difference & (difference - 1)) === 0) return void stored.writeUInt32LE(masked(actual), end);
  for (let bit = 8 * end - 1, effect = shifted(1); bit >= 0; bit--, effect = shifted(effect)) {
    if (masked(actual ^ effect) === written) return void stored.writeUInt8(stored.readUInt8(bit >>> 3) ^ (1 << (bit & 7)), bit >>> 3);
  }
}

/** Advances a checksum by one bit. */
export function shifted(crc: number): number {
  return (crc >>> 1) ^ (crc & 1 ? POLYNOMIAL : 0);
}

function fold(word: number, base: number): number {
  const low = (table[base + 768 + (word & 255)] as number) ^ (table[base + 512 + ((word >>> 8) & 255)] as number);
  return low ^ (table[base + 256 + ((word >>> 16) & 255)] as number) ^ (table[base + (word >>> 24)] as number);
}
