// The worker of one cluster in clusters.ts. It ends when its standard input closes.

import { connect, defineJob } from "pawl/jobs";

process.stdin.on("close", () => process.exit()).resume();
await connect().work([defineJob("tick", { run: () => undefined })], { concurrency: 4_096 });
throw new Error("the benchmark's worker was stopped");
