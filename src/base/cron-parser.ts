// Loads cron-parser on first use, so that a process without cron expressions doesn't pay for it. Callers can't wait for `import()`.
// bin/binary.mjs replaces this file, because a bundler can't follow `createRequire`.

import { createRequire } from "node:module";
import type * as CronParser from "cron-parser";

let loaded: typeof CronParser | undefined;

export function cronParser(): typeof CronParser {
  return (loaded ??= createRequire(import.meta.url)("cron-parser") as typeof CronParser);
}
