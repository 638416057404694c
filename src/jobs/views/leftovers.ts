// Work waits indefinitely if its code was removed. Pawl can't tell that from workers that are down, so its advice is conditional.

import { advice } from "../../base/values.ts";
import { BUILT_IN_TYPES } from "../../definition/job-types.ts";

const LACKS_CODE = /no available (?:node runs (\S+)|worker defines)|for a worker that declares/;

/** `reason` is a text that says why the job waits. */
export function leftoverAdvice(jobId: string, reason: string): string | undefined {
  const found = LACKS_CODE.exec(reason);
  if (found === null || BUILT_IN_TYPES.has(found[1] ?? "")) return undefined;
  return `if its code was removed, ${advice`job rm ${jobId}`} drops it`;
}
