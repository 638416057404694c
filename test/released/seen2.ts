// Reads back the data written by fill2.ts, and resumes its unfinished work.

import { until } from "../support/processes.ts";
import { normalize } from "./normal.ts";
import type { DatedNode } from "./dated.ts";
import { reopenedAtMs } from "./fill.ts";
import { PASSWORD, type Credentials } from "./fill2.ts";
import { Filler, WAIT_MAX_MS } from "./filler.ts";
import { OPENING_MS, fetchRows, type Row, type Rows } from "./seen.ts";

// oxfmt-ignore
/** Maps each list route to the fields that identify a row. */
const lists = {
  queues: ["name"], namespaces: ["name"], secrets: ["namespace", "name"], calendars: ["name"], users: ["name"], tokens: ["name"],
  alerts: ["job_id"], "dead-letters": ["job_id"], operations: ["operation_id"], "audit?book=access": ["number"],
  "audit?book=work": ["number"],
};
const singles = ["calendars/holidays", "calendars/early", "calendars/late"];

export async function readRecords(node: DatedNode): Promise<Row> {
  const records: Record<string, unknown> = {};
  for (const [path, names] of Object.entries(lists)) {
    const found = await fetchRows(node, `/api/v1/${path}`);
    records[path] = Object.fromEntries(found.map((row) => [names.map((name) => row[name]).join(" "), row]));
  }
  // Keep only the queue settings, because running and waiting counts are recomputed at startup.
  const queues = Object.entries(records["queues"] as Rows);
  records["queues"] = Object.fromEntries(
    queues.map(([name, { weight, max_concurrent, rate_limit, paused }]) => [name, { weight, max_concurrent, rate_limit, paused }]),
  );
  // Mask alert errors, because their wording may change.
  const alerts = Object.entries(records["alerts"] as Rows);
  records["alerts"] = Object.fromEntries(alerts.map(([id, alert]) => [id, { ...alert, error: alert["error"] && "<error>" }]));
  for (const path of singles) records[path] = await new Filler(node).send("GET", `/${path}`);
  return records;
}

/** Tries each credential that the release issued. */
async function tryCredentials(node: DatedNode, age: string, { tokens, code }: Credentials): Promise<Row> {
  const results: Record<string, unknown> = {};
  for (const [kind, token] of Object.entries(tokens)) {
    const { status, body } = await node.ask({ method: "GET", path: "/api/v1/auth/me", headers: { authorization: `Bearer ${token}` } });
    const { name, grants, via, expires_at: expiresAt } = body as Row;
    results[kind] = { status, name, grants, via, expires_at: expiresAt };
  }
  // Log in by password and by one-time code. The code from the `early` phase has expired by now.
  for (const [kind, by] of Object.entries({ password: { name: `${age}-anna` }, code: { code } })) {
    results[kind] = (await node.ask({ method: "POST", path: "/api/v1/auth/login", body: { ...by, password: PASSWORD } })).status;
  }
  return results;
}

async function finishWork(filler: Filler, age: string): Promise<Row> {
  await filler.send("POST", `/queues/${age}-held/resume`);
  await filler.send("POST", `/dead-letters/${age}-dead/redrive`);
  const results: Record<string, unknown> = {};
  for (const name of ["saving", "secret", "diamond", "join", "alert", "dead"]) {
    await filler.see({ [`${age}-${name}`]: "completed" });
    const executions = await fetchRows(filler.node, `/api/v1/jobs/${age}-${name}/executions`);
    const { result } = await filler.send<Row>("GET", `/executions/${String(executions[0]?.["execution_id"])}`);
    results[name] = { statuses: executions.map(({ status }) => status), result };
  }
  await filler.see({ [`${age}-backfilled`]: "completed 3" });
  const backfilled = await fetchRows(filler.node, `/api/v1/jobs/${age}-backfilled/executions`);
  return { ...results, backfilled: backfilled.map((row) => row["scheduled_at"]) };
}

/** Resumes the paused queues and waits for their runs to finish. Returns the results, including which credentials are still valid. */
export async function resume(node: DatedNode, credentials: Readonly<Record<string, Credentials>>): Promise<unknown> {
  const filler = new Filler(node);
  const results: Record<string, unknown> = {};
  for (const [age, given] of Object.entries(credentials)) {
    results[age] = { ...(await tryCredentials(node, age, given)), ...(await finishWork(filler, age)) };
  }
  await until("the backfills are done", WAIT_MAX_MS, async () =>
    (await filler.send<readonly Row[]>("GET", "/operations")).every(({ status }) => status !== "running"),
  );
  // Drop `age_ms`, which depends on how quickly the node started.
  const stable: unknown = JSON.parse(JSON.stringify(results, (name, value: unknown) => (name === "age_ms" ? undefined : value)));
  return normalize(stable, { names: [], fromMs: reopenedAtMs, toMs: reopenedAtMs + OPENING_MS });
}
