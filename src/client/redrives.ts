// The fields that the redrive routes share.

import type { RedriveOptions } from "./types.ts";

export function redriveFields({ steps, retry, force }: RedriveOptions): object {
  return { steps, retry, force };
}
