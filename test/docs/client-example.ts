// Submits a job and lists failed runs.

import { readFileSync } from "node:fs";
import { createClient } from "pawl/client";

const client = createClient({
  servers: ["https://10.0.0.1:7500", "https://10.0.0.2:7500"],
  token: readFileSync("admin.token", "utf8").trim(),
  ca: readFileSync("pawl-cluster/ca.pem", "utf8"),
});

const submitted = await client.jobs.submit({
  job_type: "http",
  schedule: { cron: "0 9 * * 1-5", timezone: "Europe/Berlin" },
  payload: { url: "https://example.com/" },
});
console.log(`submitted ${submitted.job_id}`);

for await (const { job_id: jobId, error } of client.executions.list({ status: "failed" })) console.log(`${jobId}: ${error}`);

await client.close();
