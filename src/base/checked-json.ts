// A small JSON object in a file of its own, with a checksum as its last field. Earlier releases write none, and ignore it.

import { checksum } from "./checksum.ts";
import { correctByTrial } from "./one-bit.ts";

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
