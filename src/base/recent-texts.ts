// Decodes bytes that are mostly the same as some of a moment ago. Comparing them costs less than decoding, and the text is the same string,
// whose hash every map knows already.

import { utf8Text } from "./bytes.ts";

const KEPT = 4;
const KEPT_MAX_BYTES = 1_024;

export class RecentTexts {
  private readonly recent = Array.from({ length: KEPT }, () => ({ bytes: new Uint8Array(KEPT_MAX_BYTES), length: 0, text: "" }));
  private next = 0;

  /** The text in [from, to). */
  of(bytes: Uint8Array, from: number, to: number): string {
    const length = to - from;
    for (const each of this.recent) {
      if (each.length !== length) continue;
      let same = 0;
      while (same < length && each.bytes[same] === bytes[from + same]) same++;
      if (same === length) return each.text;
    }
    const part = bytes.subarray(from, to);
    const text = utf8Text(part);
    const oldest = this.recent[this.next++ % KEPT];
    if (oldest === undefined || length > KEPT_MAX_BYTES) return text;
    oldest.bytes.set(part);
    oldest.length = length;
    return (oldest.text = text);
  }
}
