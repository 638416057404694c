// Preloaded into a node, this writes down each turn of its main and core threads that takes over 5 ms of processor time.
import { appendFileSync } from "node:fs";
import { isMainThread } from "node:worker_threads";

const usedMs = () => Object.values(process.threadCpuUsage()).reduce((user, system) => user + system) / 1000;
let beforeMs = usedMs();
setInterval(() => {
  const tookMs = usedMs() - beforeMs;
  if (tookMs > 5) appendFileSync(process.env.PAWL_BENCH_TURNS, `${isMainThread ? "main" : "core"} ${tookMs}\n`);
  beforeMs = usedMs();
}, 1).unref();
