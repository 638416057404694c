// Undoes flipped bits in a file of values (valuefiles.ts), for a recovery. A value's seal covers its key too, but not the two lengths.

import { correctByChecksum, correctByTrial } from "../../base/one-bit.ts";
import { checksum } from "../../base/checksum.ts";
import { SEAL_BYTES } from "../quarantine.ts";

const LENGTH_BYTES = 4;

type ValueParts = { readonly key: Buffer; readonly content: Buffer; readonly seal: Buffer; readonly end: number };

/** Corrects one bit in each record, in place. Whether worse damage costs a row shows when the rows are checked. */
export function correctValues(file: Buffer): void {
  for (let at: number | undefined = 0; at !== undefined && at + LENGTH_BYTES <= file.length;) at = correctRecord(file, at);
}

/** Returns where the record ends. */
function correctRecord(file: Buffer, at: number): number | undefined {
  const isSound = (): boolean => {
    const parts = partsAt(file, at);
    return parts !== undefined && checksum(parts.content, checksum(parts.key)) === parts.seal.readUInt32LE();
  };
  const lengths = [at, at + LENGTH_BYTES + file.readUInt32LE(at)].map((from) => file.subarray(from, from + LENGTH_BYTES));
  const isCorrect = lengths.some((length) => correctByTrial(length, isSound));
  const parts = partsAt(file, at);
  if (!isCorrect && parts !== undefined) correctByChecksum([parts.key, parts.content], parts.seal);
  return parts?.end;
}

function partsAt(file: Buffer, at: number): ValueParts | undefined {
  const keyEnd = at + LENGTH_BYTES + file.readUInt32LE(at);
  const from = keyEnd + LENGTH_BYTES;
  const end = from > file.length ? Infinity : from + file.readUInt32LE(keyEnd);
  if (end > file.length || end < from + SEAL_BYTES) return undefined;
  const [content, seal] = [file.subarray(from, end - SEAL_BYTES), file.subarray(end - SEAL_BYTES, end)];
  return { key: file.subarray(at + LENGTH_BYTES, keyEnd), content, seal, end };
}
