// The fields that the redrive routes share.

import type { RedriveOptions } from "./types.ts";

export function redriveFields({ steps, retry, force, large_values }: RedriveOptions): object {
  return { steps, retry, force, large_values };
}
