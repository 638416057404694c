// Derives job ids from keys. They are stored in clusters and shared with Python, so they can never change (test/library/vectors.json).

import type { Eventually } from "./eventually.ts";

/** The label of a group's first item and of its summary. Its value is a hash of the list. */
export const GROUP_LABEL = "pawl-group";

const ID_MAX_CHARS = 128;
const READABLE_CHARS = 83;
const UNESCAPED = /^[A-Za-z0-9.-]*$/;
const encoder = new TextEncoder();
/** What each byte becomes in an id. */
const ESCAPES: readonly Uint8Array[] = Array.from({ length: 256 }, (_, byte) => {
  const char = String.fromCharCode(byte);
  return encoder.encode(UNESCAPED.test(char) ? char : `_${hex(byte)}`);
});

/**
 * Builds a job id from the namespace, type, key and any further parts. An id that is too long is truncated, and ends in "::" and a hash. No
 * part is empty, so no other id contains "::".
 */
export function derivedId(...parts: readonly string[]): Eventually<string> {
  const id = parts.map(escaped).join(":");
  return id.length <= ID_MAX_CHARS ? id : sha256(id).then((hash) => `${id.slice(0, READABLE_CHARS)}::${hash}`.slice(0, ID_MAX_CHARS));
}

/** The key from which `derivedId` made this id. Undefined if the id was made in another way, or is truncated. */
export function keyIn(id: string, namespace: string, type: string): string | undefined {
  const parts = /^([^:]+):([^:]+):((?:[A-Za-z0-9.-]|_[0-9a-f]{2})+)$/.exec(id)?.slice(1) ?? [];
  try {
    const [ownNamespace, ownType, key] = parts.map((part) => decodeURIComponent(part.replaceAll("_", "%")));
    return ownNamespace === namespace && ownType === type ? key : undefined;
  } catch {
    return undefined;
  }
}

export async function itemId(namespace: string, itemType: string, key: string, at: number): Promise<string> {
  return derivedId(namespace, itemType, key, String(at));
}

/** Whether `itemId` may have made this id for one of the first `count` items. A truncated id doesn't tell. */
export function mayBeItemId(id: string, count: number): boolean {
  return id.startsWith("::", READABLE_CHARS) || Number(/^[^:]+:[^:]+:[^:]+:(\d+)$/.exec(id)?.[1]) < count;
}

/** How the ids of an item and of the others in its group begin. */
export function groupPrefix(id: string): string {
  return id.slice(0, Math.min(READABLE_CHARS, id.lastIndexOf(":") + 1));
}

export async function summaryId(namespace: string, itemType: string, key: string, summaryType: string): Promise<string> {
  return derivedId(namespace, summaryType, key, "of", itemType);
}

/** What `summaryId` gives for this item's group. Undefined if either id is truncated. */
export function readableSummaryId(item: string, summaryType: string): string | undefined {
  const [namespace, itemType, key] = item.split(":");
  const id = [namespace, escaped(summaryType), key, "of", itemType].join(":");
  return item.includes("::") || id.length > ID_MAX_CHARS ? undefined : id;
}

function escaped(part: string): string {
  if (UNESCAPED.test(part)) return part;
  // A key is a user's text, and can be megabytes long.
  const bytes = encoder.encode(part);
  const out = new Uint8Array(3 * bytes.length);
  let length = 0;
  for (const byte of bytes) for (const code of ESCAPES[byte] as Uint8Array) out[length++] = code;
  return new TextDecoder().decode(out.subarray(0, length));
}

export async function sha256(text: string): Promise<string> {
  return Array.from(new Uint8Array(await crypto.subtle.digest("SHA-256", encoder.encode(text))), hex).join("");
}

function hex(byte: number): string {
  return byte.toString(16).padStart(2, "0");
}

// The receipt that the job library returns for an outbox row, before Pawl has seen the row. It has the time at which the row was written.
// The receipt of a `set` or a unique `enqueue` also has a random id, and is that row's Idempotency-Key.

export function outboxReceipt(writtenAtMs: number, id?: string): string {
  return `outbox-${Math.trunc(writtenAtMs)}${id === undefined ? "" : `-${id}`}`;
}

export function parseOutboxReceipt(text = ""): { readonly writtenAtMs: number; readonly isKey: boolean } | undefined {
  const match = /^outbox-(\d{1,15})(-[\da-f-]{36})?$/.exec(text);
  return match === null ? undefined : { writtenAtMs: Number(match[1]), isKey: match[2] !== undefined };
}
