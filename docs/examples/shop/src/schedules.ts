// The shop's own schedules. Every worker declares them when it starts.

import type { PawlConnection } from "pawl-jobs";
import { cleanUp } from "./jobs.ts";

export async function declareSchedules(pawl: PawlConnection, deployedAt: number) {
  await pawl.setSchedules("system", [{ job: cleanUp, cron: "0 3 * * *" }], { version: deployedAt });
}
