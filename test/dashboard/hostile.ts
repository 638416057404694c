// Jobs full of strings that must render as plain text: markup, script URLs, control characters, bidi overrides and very long words.

import type { Client } from "../../src/client/index.ts";
import { until } from "../support/processes.ts";

export const MARKUP = "<img src=x onerror=alert(1)>";
const ODD = `${MARKUP}<script>alert(2)</script>{{1}} \u202Egnp.exe \u0007\u001B[31m${"W".repeat(120)}`;
/** A maximum-length id that looks like a script URL. */
export const LONG_ID = `javascript:alert.${"W".repeat(111)}`;

async function failureOf(client: Client, jobId: string): Promise<string> {
  const { execution_id: id } = await client.jobs.trigger(jobId);
  await until(`${jobId} fails`, 30_000, async () => (await client.executions.get(id)).status === "failed");
  return id;
}

/** Returns two execution ids: `failed` has markup in its output, and `refused` has markup in its error. */
export async function submitHostile(client: Client): Promise<{ readonly failed: string; readonly refused: string }> {
  const shared = {
    job_type: "shell",
    schedule: { cron: "0 0 * * *" },
    retry: { max_attempts: 1 },
    description: ODD,
    labels: { team: ODD.slice(0, 255) },
  } as const;
  const argv = ["sh", "-c", `printf '%s\\n' "$0"; exit 3`, `</pre>${ODD}`];
  await client.jobs.submit({ ...shared, job_id: "hostile", payload: { argv } });
  await client.jobs.submit({ ...shared, job_id: LONG_ID, payload: { argv: [ODD] } });
  await client.jobs.submit({ job_id: "after-hostile", job_type: "noop", depends_on: [{ job_id: "hostile" }, { job_id: LONG_ID }] });
  const [failed, refused] = await Promise.all([failureOf(client, "hostile"), failureOf(client, LONG_ID)]);
  return { failed, refused };
}
