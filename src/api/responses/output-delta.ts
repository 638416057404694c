// Extracts the new part of an output stream. A long stream is stored as its head and tail, with a "bytes left out" line between them. An
// incomplete UTF-8 character is held back until its remaining bytes arrive.

import type { OutputPart } from "../backend.ts";

const LEFT_OUT = /\n\[\.\.\. (\d+) bytes left out \.\.\.\]\n/;

/** `sentBytes` is how much of the stream was already sent. `isFinal` means that the stream has ended. */
export function outputSince(
  { text, truncated }: Pick<OutputPart, "text" | "truncated">,
  sentBytes: number,
  isFinal: boolean,
): { readonly text: string; readonly writtenBytes: number } {
  const whole = isFinal ? text : text.replace(/\uFFFD{1,3}$/, "");
  const cut = truncated ? LEFT_OUT.exec(whole) : null;
  const head = Buffer.from(cut === null ? whole : whole.slice(0, cut.index));
  const tail = Buffer.from(cut === null ? "" : whole.slice(cut.index + cut[0].length));
  const writtenBytes = head.length + Number(cut?.[1] ?? 0) + tail.length;
  const newBytes = writtenBytes - sentBytes;
  if (newBytes <= 0) return { text: "", writtenBytes: sentBytes };
  if (newBytes <= tail.length) return { text: tail.subarray(tail.length - newBytes).toString(), writtenBytes };
  const begin = head.subarray(sentBytes);
  const leftOut = newBytes - begin.length - tail.length;
  const gap = leftOut === 0 ? "" : `\n[... ${leftOut} bytes left out ...]\n`;
  return { text: begin.toString() + gap + tail.toString(), writtenBytes };
}
