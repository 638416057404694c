// Serializes a long list to JSON a few items at a time, so a large page doesn't block the event loop.

import type { System } from "../../system.ts";
import type { Json } from "../present.ts";
import type { Result } from "../registry.ts";

const TURN_ITEMS = 16;

export async function writeList<T>(
  items: readonly T[],
  present: (item: T) => Json,
  system: Pick<System, "soon">,
): Promise<Pick<Result, "body" | "contentType">> {
  const pieces: string[] = [];
  for (let from = 0; from < items.length; from += TURN_ITEMS) {
    if (from > 0) await new Promise<void>((resolve) => void system.soon(resolve));
    pieces.push(
      items
        .slice(from, from + TURN_ITEMS)
        .map((item) => JSON.stringify(present(item)))
        .join(","),
    );
  }
  return { body: Buffer.from(`[${pieces.join(",")}]`), contentType: "application/json; charset=utf-8" };
}
