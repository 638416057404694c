// Tests how the dashboard shows a chain of jobs. Each execution must show which run of the chain's root job it belongs to. A job with
// several upstream jobs must show which run of the root job it is waiting for.

import type { Client } from "../../src/client/index.ts";
import { until } from "../support/processes.ts";
import type { Page } from "./browsing.ts";

export async function awaitRun(page: Page, client: Client): Promise<void> {
  const after = (...ids: string[]): { depends_on: { job_id: string }[] } => ({ depends_on: ids.map((id) => ({ job_id: id })) });
  await client.jobs.submit({ job_id: "extract", job_type: "noop", schedule: { cron: "0 0 1 1 *" } });
  await client.jobs.submit({ job_id: "slow", job_type: "noop", paused: true, ...after("extract") });
  await client.jobs.submit({ job_id: "summary", job_type: "noop", ...after("extract", "slow") });
  const { execution_id: first } = await client.jobs.trigger("extract");
  await until("summary waits", 30_000, async () => (await client.jobs.get("summary")).awaited_run?.execution_id === first);
  await page.open("/jobs/summary");
  await page.sees(/It runs when slow has succeeded for ?this run of extract/);
  await client.jobs.resume("slow");
  const run = await until("summary runs", 30_000, async () => (await client.jobs.get("summary")).execution_id ?? undefined);
  await page.open(`/executions/${run}`);
  await page.sees(new RegExp(`For run ?${first}`));
  for (const id of ["summary", "slow", "extract"]) await client.jobs.cancel(id);
}
