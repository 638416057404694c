// A worker of the job library for resizing.test.ts. It prints each run that it starts.

import { setTimeout as wait } from "node:timers/promises";
import { connect, defineJob } from "../../src/library/index.ts";

const order = defineJob("order", {
  run(_: unknown, { jobId, scheduledAt }) {
    process.stdout.write(`${jobId} ${Date.now() - scheduledAt.getTime()}\n`);
    return wait(500);
  },
});
const pawl = connect();
await pawl.work([order], { concurrency: 20 });
await pawl.close();
