// The difference between two stored specs, in the form that leads from the newer one back to the older one. Pure.
// For each field that differs it holds only the changed part of its JSON, so one new line in a long script costs about one line.
// Whether a job is paused is left out: an operation on many jobs changes that without a revision.

import { utf8Bytes, utf8Text } from "../base/bytes.ts";

/** The older JSON is the first `head` characters of the newer one, then `text`, then its last `tail` characters. No JSON means no field. */
type FieldUndo = readonly [key: string, head: number, tail: number, text: string];
export type Undo = readonly FieldUndo[];

function fieldTexts(specJson: Uint8Array): Map<string, string> {
  return new Map(Object.entries(JSON.parse(utf8Text(specJson)) as object).map(([key, value]) => [key, JSON.stringify(value)]));
}

/** Undefined if both have the same fields. */
export function undoOf(older: Uint8Array, newer: Uint8Array): Undo | undefined {
  const [before, after] = [fieldTexts(older), fieldTexts(newer)];
  const undo: FieldUndo[] = [];
  for (const key of new Set([...before.keys(), ...after.keys()])) {
    const [from = "", to = ""] = [before.get(key), after.get(key)];
    if (from === to || key === "paused") continue;
    const most = Math.min(from.length, to.length);
    let [head, tail] = [0, 0];
    while (head < most && from[head] === to[head]) head++;
    while (head + tail < most && from[from.length - 1 - tail] === to[to.length - 1 - tail]) tail++;
    undo.push([key, head, tail, from.slice(head, from.length - tail)]);
  }
  return undo.length === 0 ? undefined : undo;
}

/** The older spec. Its fields may be in another order than they were stored in. */
export function undone(newer: Uint8Array, undo: Undo): Uint8Array {
  const texts = fieldTexts(newer);
  for (const [key, head, tail, text] of undo) {
    const to = texts.get(key) ?? "";
    texts.set(key, to.slice(0, head) + text + to.slice(to.length - tail));
  }
  return utf8Bytes(`{${[...texts].flatMap(([key, text]) => (text === "" ? [] : [`${JSON.stringify(key)}:${text}`])).join(",")}}`);
}
