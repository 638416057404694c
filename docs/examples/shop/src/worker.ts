// Runs the shop's jobs until SIGTERM or Ctrl-C.

import { connect } from "pawl-jobs";
import { jobs } from "./jobs.ts";
import { declareSchedules } from "./schedules.ts";
import { startTracing } from "./start-tracing.ts";
import { around } from "./tracing.ts";

startTracing();
const pawl = connect({ namespace: "shop", around });
await declareSchedules(pawl, Number(process.env.DEPLOYED_AT ?? 0));
await pawl.work(jobs, { concurrency: 20 });
