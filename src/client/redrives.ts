// The fields that the redrive routes share.

import type { RedriveOptions } from "./types.ts";

/** Older members refuse a field that they don't know, even if it is false. */
export function redriveFields({ steps, retry, force, large_values: isLarge }: RedriveOptions): object {
  return { steps, retry, force: force || undefined, large_values: isLarge || undefined };
}
