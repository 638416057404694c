// The job library's entry point on Node.js: "pawl/jobs", and the package pawl-jobs.

import { realSystem } from "../system.ts";
import { portableSystem } from "../system/portable.ts";
import { createConnection } from "./connection.ts";
import { ClusterLink } from "./link.ts";
import { findCluster } from "./node/find-cluster.ts";
import { processWorkers, runWorker } from "./node/work.ts";
import { linkOptions } from "./settings.ts";
import type { PawlConnection } from "./connection-types.ts";
import type { ConnectOptions } from "./types.ts";

export * from "./exports.ts";

/**
 * Returns a connection to the cluster in PAWL_SERVER and PAWL_TOKEN, or to a `pawl dev` on this machine. It sends nothing until you use it.
 * Create one and share it, because concurrent calls share requests.
 */
export function connect(options: ConnectOptions = {}): PawlConnection {
  const system = { ...realSystem, random: portableSystem.random };
  const link = new ClusterLink(linkOptions(options, system, () => findCluster(options, process.env)));
  return createConnection(link, {
    work: (jobs, own, stop, isAwaited) =>
      runWorker(link, jobs, own, stop, { around: options.around, workers: processWorkers(), isAwaited }),
  });
}
