// Transforms a stream line by line, buffering at most one line.

import { lenientText, utf8Bytes } from "../../base/bytes.ts";
import { limits } from "../../limits.ts";

const NEWLINE = 0x0a;

/** Applies `change` to each line. A line that is too long to be a job may pass through unchanged. */
export async function* withEachLine(
  pieces: AsyncIterable<Uint8Array>,
  change: (line: string) => string,
): AsyncGenerator<Uint8Array, void, undefined> {
  const changed = (bytes: Uint8Array): string => lenientText(bytes).split("\n").map(change).join("\n");
  let rest: Uint8Array = new Uint8Array(0);
  for await (const piece of pieces) {
    const bytes = Buffer.concat([rest, piece]);
    const end = bytes.lastIndexOf(NEWLINE);
    if (end >= 0) yield utf8Bytes(`${changed(bytes.subarray(0, end))}\n`);
    rest = bytes.subarray(end + 1);
    if (rest.length <= limits.bodyMaxBytes) continue;
    yield rest;
    rest = new Uint8Array(0);
  }
  if (rest.length > 0) yield utf8Bytes(changed(rest));
}
