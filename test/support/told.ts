// The whole of a node's metrics without the node: what a simulated core tells, and the thread and face of this process.

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Refusals } from "../../src/api/access/authentication.ts";
import { companyMetrics } from "../../src/api/oidc/routes.ts";
import { Histogram } from "../../src/base/histogram.ts";
import { coreMetrics } from "../../src/cluster/figures/metrics.ts";
import { FaceMetrics } from "../../src/threads/facemetrics.ts";
import { realSystem } from "../../src/system.ts";
import { ThreadMetrics } from "../../src/threads/threadmetrics.ts";
import { connectionMetrics } from "../../src/api/http/client-connections.ts";
import { UnsentResponses } from "../../src/api/stream/unsent-responses.ts";
import { LibraryStreams } from "../../src/api/stream/sockets.ts";
import { Alone } from "./alone.ts";

/** In the order of `/metrics`. */
export async function toldMetrics(): Promise<string> {
  const { core } = await Alone.leading();
  const dataDir = mkdtempSync(join(tmpdir(), "pawl-metrics-"));
  try {
    const face = new FaceMetrics(realSystem, new Histogram(1, 60_000), dataDir, {
      droppedLogLines: () => 0,
      certificateExpiresAtMs: () => realSystem.wallMs(),
      warnings: () => [["admin_token", 0]],
    });
    const refusals = new Refusals(realSystem, () => undefined);
    const access = refusals.text() + companyMetrics({ ok: 0 });
    const unsent = new UnsentResponses(realSystem).metrics();
    const api = new LibraryStreams({ routes: [] } as never).metrics() + connectionMetrics({ open: 0, busy: 0, max: 1, evicted: 0 });
    const slowest = [{ jobType: "noop", medianMs: 1, p95Ms: 1 }];
    return coreMetrics(core, slowest) + new ThreadMetrics("core", realSystem, []).text() + (await face.text()) + access + api + unsent;
  } finally {
    rmSync(dataDir, { recursive: true });
  }
}
