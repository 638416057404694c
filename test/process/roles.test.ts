// Checks every route's access rules against the table below. The test fails if the table is missing a route. Each route is called by:
// - an anonymous caller
// - each role, granted in one namespace
// - each role, granted in all namespaces
// - a user who is a viewer in one namespace and an admin in another

import assert from "node:assert/strict";
import { test } from "node:test";
import { layOut, TOKEN, type RealNode } from "../support/processes.ts";

/**
 * The access rules of each route. Column 1 is the lowest role that may call the route, where "own" means that any valid token will do.
 * Column 2 says where the caller needs that role:
 * - "job" or "execution": in the namespace of the job or execution named in the path.
 * - "any": in at least one namespace.
 * - "cluster": in all namespaces.
 * - "list" or "secret": the route hides whatever the caller can't access.
 * NS stands for the namespace under test. JOB and EXECUTION stand for a job and an execution in that namespace.
 */
const table = `
viewer     list       GET    /api/v1/jobs
submitter  body       POST   /api/v1/jobs                            {"job_type":"noop","namespace":"NS","schedule":{"every":"P1D"}}
submitter  lines      POST   /api/v1/jobs/batch                      {"job_type":"noop","namespace":"NS","schedule":{"every":"P1D"}}
viewer     list       GET    /api/v1/apply/none
viewer     list       POST   /api/v1/apply/none/plan                 {"items":[]}
submitter  any        POST   /api/v1/apply/none/begin                {"planned_on":1}
submitter  any        POST   /api/v1/apply/none/steps                {"apply_id":1,"items":[]}
viewer     job        GET    /api/v1/jobs/JOB
submitter  job        PUT    /api/v1/jobs/JOB                        {"description":"x"}
submitter  job        DELETE /api/v1/jobs/JOB
viewer     job        GET    /api/v1/jobs/JOB/graph
viewer     job        GET    /api/v1/jobs/JOB/revisions
viewer     job        GET    /api/v1/jobs/JOB/diff?from=1
submitter  job        POST   /api/v1/jobs/JOB/rollback               {"to":1}
submitter  job        POST   /api/v1/jobs/JOB/skip
submitter  job        DELETE /api/v1/jobs/JOB/skip
submitter  job        POST   /api/v1/jobs/JOB/pause
submitter  job        POST   /api/v1/jobs/JOB/resume
submitter  job        POST   /api/v1/jobs/JOB/release
viewer     list       GET    /api/v1/holds
admin      list       POST   /api/v1/erasures                        {"prefix":"none","namespace":"NS"}
admin      any        GET    /api/v1/erasures
submitter  job        POST   /api/v1/jobs/JOB/trigger
submitter  job        POST   /api/v1/jobs/JOB/wake
submitter  job        POST   /api/v1/jobs/JOB/signal                 {"topic":"go"}
viewer     list       GET    /api/v1/job-groups?job_type=noop&key=k&namespace=NS
submitter  body       POST   /api/v1/schedule-sets                   {"name":"none","jobs":[],"namespace":"NS"}
submitter  body       POST   /api/v1/schedule-sets/reset             {"name":"none","namespace":"NS"}
submitter  list       POST   /api/v1/job-groups/cancel               {"job_type":"noop","key":"k","namespace":"NS"}
submitter  list       POST   /api/v1/job-groups/summarize            {"job_type":"noop","key":"k","namespace":"NS"}
viewer     job        GET    /api/v1/jobs/JOB/executions
viewer     job        GET    /api/v1/jobs/JOB/occurrences
viewer     job        GET    /api/v1/jobs/JOB/result
viewer     list       POST   /api/v1/results                         {"jobs":[{"job_id":"JOB"}]}
viewer     job        GET    /api/v1/jobs/JOB/why
viewer     list       GET    /api/v1/executions
viewer     execution  GET    /api/v1/executions/EXECUTION
submitter  execution  POST   /api/v1/executions/EXECUTION/cancel
submitter  execution  POST   /api/v1/executions/EXECUTION/wake
submitter  execution  POST   /api/v1/executions/EXECUTION/signal     {"topic":"go"}
viewer     execution  POST   /api/v1/executions/EXECUTION/verify     {"fencing_token":"1"}
submitter  execution  POST   /api/v1/executions/EXECUTION/checkpoint {"checkpoint":1,"fencing_token":"1"}
submitter  execution  POST   /api/v1/executions/EXECUTION/heartbeat  {"fencing_token":"1"}
viewer     execution  GET    /api/v1/executions/EXECUTION/logs
submitter  execution  POST   /api/v1/executions/EXECUTION/redrive
viewer     list       GET    /api/v1/dead-letters
viewer     list       GET    /api/v1/dead-letters/errors
submitter  list       POST   /api/v1/dead-letters/redrive            {"job_ids":["JOB"]}
submitter  job        POST   /api/v1/dead-letters/JOB/redrive
submitter  job        DELETE /api/v1/dead-letters/JOB?reason=x
viewer     list       GET    /api/v1/alerts
operator   job        POST   /api/v1/alerts/JOB/mute                 {"for":"PT1H"}
submitter  job        POST   /api/v1/alerts/JOB/test
viewer     any        POST   /api/v1/schedules/preview               {"schedule":{"every":"P1D"}}
viewer     list       GET    /api/v1/events
viewer     list       GET    /api/v1/live
viewer     list       GET    /api/v1/activity
viewer     list       GET    /api/v1/forecast
public     any        POST   /api/v1/auth/login                      {"name":"nobody","password":"wrong"}
public     any        POST   /api/v1/auth/logout
public     any        GET    /api/v1/auth/company
public     any        POST   /api/v1/auth/company/begin              {"flow":"device"}
public     any        POST   /api/v1/auth/company/finish             {"pending":"x"}
admin      any        GET    /api/v1/groups
admin      any        PUT    /api/v1/groups/nobody                   {"grants":["no grant"]}
admin      any        DELETE /api/v1/groups/nobody
own        any        POST   /api/v1/auth/password                   {"password":"x","new_password":"y"}
own        any        GET    /api/v1/auth/me
own        any        GET    /api/v1/stream
own        any        POST   /api/v1/auth/codes
admin      any        GET    /api/v1/users
admin      any        POST   /api/v1/users                           {"name":"x y","grants":["viewer@reports"]}
admin      any        GET    /api/v1/users/nobody
admin      any        PUT    /api/v1/users/nobody                    {"grants":["viewer@reports"]}
admin      any        DELETE /api/v1/users/nobody
admin      any        POST   /api/v1/users/nobody/code
admin      any        POST   /api/v1/users/nobody/logout
own        any        GET    /api/v1/tokens
own        any        POST   /api/v1/tokens                          {"name":"x y","grants":["viewer@reports"]}
own        any        DELETE /api/v1/tokens/nothing
admin      list       GET    /api/v1/audit
viewer     list       GET    /api/v1/job-types
viewer     list       GET    /api/v1/namespaces
admin      cluster    PUT    /api/v1/namespaces/reports                {"jobs_max":null}
submitter  job        POST   /api/v1/jobs/JOB/backfill                {"from":"2026-01-01T00:00:00Z","dry_run":true}
submitter  any        POST   /api/v1/operations                      {"action":"pause","select":{"prefix":"none"}}
viewer     list       GET    /api/v1/operations
viewer     list       GET    /api/v1/operations/1
viewer     list       POST   /api/v1/operations/preview              {"action":"pause","select":{}}
viewer     list       GET    /api/v1/counts/jobs
viewer     list       GET    /api/v1/counts/statuses
viewer     list       GET    /api/v1/counts/executions
viewer     list       GET    /api/v1/suggestions?field=label
submitter  any        POST   /api/v1/operations/1/cancel
viewer     list       GET    /api/v1/queues
viewer     list       GET    /api/v1/queues/none
operator   cluster    PUT    /api/v1/queues/etl                      {"weight":2}
operator   cluster    DELETE /api/v1/queues/etl
operator   cluster    POST   /api/v1/queues/etl/pause                {"reason":"x"}
operator   cluster    POST   /api/v1/queues/etl/resume
operator   body       PUT    /api/v1/queues/NS:mail                  {"max_concurrent":2}
operator   body       POST   /api/v1/queues/NS:mail/pause?namespace=NS
operator   body       POST   /api/v1/queues/NS:mail/resume
operator   cluster    POST   /api/v1/nodes/none/drain                {"reason":"x"}
operator   cluster    POST   /api/v1/nodes/none/resume
operator   cluster    POST   /api/v1/cluster/pause                   {"reason":"x"}
operator   cluster    POST   /api/v1/cluster/resume
viewer     any        GET    /api/v1/calendars
viewer     any        GET    /api/v1/calendars/none
operator   cluster    PUT    /api/v1/calendars/none                  {"dates":[]}
operator   cluster    DELETE /api/v1/calendars/none
operator   list       GET    /api/v1/secrets
operator   secret     GET    /api/v1/secrets/stripe?namespace=NS
operator   body       PUT    /api/v1/secrets/stripe                  {"namespace":"NS","value":"a value of some length"}
operator   body       DELETE /api/v1/secrets/stripe?namespace=NS
admin      cluster    POST   /api/v1/cluster/key
viewer     any        GET    /api/v1/nodes
viewer     any        GET    /api/v1/cluster/health
admin      cluster    GET    /api/v1/nodes/none/settings
admin      cluster    GET    /api/v1/workers/connect
viewer     cluster    GET    /api/v1/workers/demand
admin      cluster    POST   /api/v1/workers/none/take               {"instance":"12345678","types":["shell"]}
viewer     any        GET    /api/v1/cluster
admin      cluster    POST   /api/v1/cluster/clock/confirm
admin      cluster    POST   /api/v1/cluster/clock/lower
admin      cluster    POST   /api/v1/cluster/grow                    {"jobs":1}
admin      cluster    POST   /api/v1/cluster/members                 {"member_id":"a b"}
admin      cluster    DELETE /api/v1/cluster/members/none
admin      cluster    POST   /api/v1/cluster/members/none/promote
admin      cluster    POST   /api/v1/cluster/members/none/demote
operator   cluster    POST   /api/v1/cluster/transfer                {"to":"none"}
viewer     cluster    GET    /api/v1/cluster/bodies
admin      cluster    POST   /api/v1/cluster/bodies/give-up          {}
viewer     cluster    GET    /api/v1/cluster/space
admin      cluster    POST   /api/v1/cluster/space/free              {"through":"2020-01-01"}
admin      cluster    POST   /api/v1/cluster/space/expire            {}
admin      cluster    GET    /api/v1/cluster/backup
viewer     cluster    GET    /api/v1/cluster/backup/schedule
admin      cluster    PUT    /api/v1/cluster/backup/schedule         {"to":"/none","schedule":{"every":"P1D"}}
admin      cluster    DELETE /api/v1/cluster/backup/schedule
viewer     any        GET    /api/v1/openapi.json
viewer     cluster    GET    /metrics
public     any        GET    /livez
public     any        GET    /readyz
`;

const ranks = ["public", "own", "viewer", "submitter", "operator", "admin"] as const;
const [PUBLIC, GOOD_TOKEN, VIEWER] = [0, 1, 2];
const [OWN, FOREIGN] = ["reports", "sales"];
const spaces = [OWN, FOREIGN];

type Row = {
  readonly lowest: number;
  readonly reach: string;
  readonly method: string;
  readonly path: string;
  readonly body: string | undefined;
};
/** `rank` returns the rank of the caller's role in a namespace, or across all namespaces for "*". */
type Caller = { readonly name: string; readonly token: string | undefined; rank(namespace: string): number };
type ApiResult = { readonly status: number; readonly text: string };

const rows = table
  .trim()
  .split("\n")
  .map((line): Row => {
    const [, role = "", reach = "", method = "", path = "", body] = /^(\S+) +(\S+) +(\S+) +(\S+) *(.*)$/.exec(line) ?? [];
    return { lowest: (ranks as readonly string[]).indexOf(role), reach, method, path, body: body === "" ? undefined : body };
  });
const targetsObject = ({ reach }: Row): boolean => reach === "job" || reach === "execution";

/** Returns the outcome that the table predicts for a request in this namespace. */
function expected({ lowest, reach }: Row, { token, rank }: Caller, namespace: string): "done" | 401 | 403 | 404 {
  if (lowest === PUBLIC) return "done";
  if (token === undefined) return 401;
  if (reach === "cluster") return rank("*") >= lowest ? "done" : 403;
  if (Math.max(...spaces.map(rank)) < lowest) return 403;
  if (reach === "any" || reach === "list" || reach === "lines" || rank(namespace) >= lowest) return "done";
  // A caller without read access gets 404, so that the object's existence isn't revealed.
  return reach === "secret" || (reach !== "body" && rank(namespace) < VIEWER) ? 404 : 403;
}

async function send(node: RealNode, token: string | undefined, { method, path, body, reach }: Omit<Row, "lowest">): Promise<ApiResult> {
  const headers = new Headers(token === undefined ? {} : { authorization: `Bearer ${token}` });
  if (body !== undefined) headers.set("content-type", reach === "lines" ? "application/x-ndjson" : "application/json");
  const response = await fetch(node.api + path, { method, headers, ...(body !== undefined && { body }) });
  // Streams never end, so only their status is read.
  if (!/\/(live|events)$/.test(path) || !response.ok) return { status: response.status, text: await response.text() };
  await response.body?.cancel();
  return { status: response.status, text: "" };
}

async function post(node: RealNode, path: string, body: object | string, reach = "any"): Promise<string> {
  const text = typeof body === "string" ? body : JSON.stringify(body);
  const answer = await send(node, TOKEN, { method: "POST", path: `/api/v1${path}`, body: text, reach });
  assert.ok(answer.status < 300, answer.text);
  return answer.text;
}

/** Returns the routes of the OpenAPI document that the table doesn't cover. */
async function unlisted(node: RealNode): Promise<string[]> {
  const { text } = await send(node, TOKEN, { method: "GET", path: "/api/v1/openapi.json", body: undefined, reach: "any" });
  const { paths } = JSON.parse(text) as { paths: Record<string, object> };
  const named = rows.map(({ method, path }) => `${method} ${path.split("?")[0]}`);
  return Object.entries(paths).flatMap(([path, methods]) => {
    const like = path
      .split("/")
      .map((part) => (part.startsWith("{") ? "[^/]+" : part.replaceAll(".", "[.]")))
      .join("/");
    const isNamed = (method: string): boolean => named.some((each) => new RegExp(`^${method} ${like}$`).test(each));
    const lacking = Object.keys(methods)
      .map((method) => method.toUpperCase())
      .filter((method) => !isNamed(method));
    return lacking.map((method) => `${method} ${path}`);
  });
}

async function createCallers(node: RealNode): Promise<Caller[]> {
  const withGrants = async (name: string, ...grants: string[]): Promise<string> => {
    return (JSON.parse(await post(node, "/tokens", { name, grants })) as { token: string }).token;
  };
  const callers: Caller[] = [{ name: "nobody", token: undefined, rank: () => PUBLIC }];
  for (const [rank, role] of ranks.entries()) {
    if (rank < VIEWER) continue;
    const [here, everywhere] = [await withGrants(`${role}-here`, `${role}@${OWN}`), await withGrants(`${role}-all`, `${role}@*`)];
    callers.push({ name: `${role} here`, token: here, rank: (space) => (space === OWN ? rank : GOOD_TOKEN) });
    callers.push({ name: `${role} of all`, token: everywhere, rank: () => rank });
  }
  const both = await withGrants("both", `viewer@${OWN}`, `admin@${FOREIGN}`);
  const rankOfBoth = (space: string): number => (space === OWN ? VIEWER : space === FOREIGN ? ranks.indexOf("admin") : GOOD_TOKEN);
  return [...callers, { name: "viewer here, admin there", token: both, rank: rankOfBoth }];
}

/** Whether the response matches the table. A hidden object must get exactly the same response as a missing one. */
function isExpected({ status, text }: ApiResult, row: Row, wanted: ReturnType<typeof expected>, missing: ApiResult | undefined): boolean {
  if (wanted === 404) return status === 404 && (missing === undefined || (missing.status === 404 && missing.text === text));
  // A caller who can see the object may get 409 instead of 403, if the action is impossible anyway.
  if (wanted !== "done") return status === wanted || (wanted === 403 && targetsObject(row) && status === 409);
  if (row.path.startsWith("/api/v1/auth/")) return status !== 403;
  return status !== 401 && status !== 403 && (!targetsObject(row) || status !== 404 || text.includes("no output is stored"));
}

test("each route answers each role as the table says, here and in a foreign namespace", async (t) => {
  const {
    nodes: [node],
  } = await layOut(t, ["a"]);
  assert.ok(node);
  node.start();
  await node.ready();
  assert.deepEqual(await unlisted(node), [], "routes without a row");
  const callers = await createCallers(node);
  // Create one job per request, because some requests delete their job.
  const count = rows.filter(targetsObject).length * callers.length + 1;
  const job = { job_type: "noop", schedule: { every: "P1D" } };
  const run = new Map<string, string>();
  for (const namespace of spaces) {
    const lines = Array.from({ length: count }, (_, at) => JSON.stringify({ ...job, namespace, job_id: `${namespace}-${at}` }));
    assert.match(await post(node, "/jobs/batch?results=errors", lines.join("\n"), "lines"), /"refused":0/);
    const triggered = JSON.parse(await post(node, `/jobs/${namespace}-0/trigger`, {})) as { execution_id: string };
    run.set(namespace, triggered.execution_id);
  }
  const wrong: string[] = [];
  let next = 0;
  for (const caller of callers) {
    for (const [row, namespace] of rows.flatMap((each) => spaces.map((space) => [each, space] as const))) {
      const jobId = row.reach === "job" ? `${namespace}-${1 + Math.floor(next++ / 2)}` : `${namespace}-0`;
      const executionId = run.get(namespace) ?? "";
      const requestFor = (job: string, execution: string): Promise<ApiResult> => {
        const named = (text: string): string => text.replaceAll("JOB", job).replaceAll("EXECUTION", execution).replaceAll("NS", namespace);
        return send(node, caller.token, { ...row, path: named(row.path), body: row.body && named(row.body) });
      };
      const result = await requestFor(jobId, executionId);
      const wanted = expected(row, caller, namespace);
      const absent = executionId.replace(/-.*/, "-zzzz");
      const missing = wanted === 404 && targetsObject(row) ? await requestFor("nothing", absent) : undefined;
      const same = missing && { ...missing, text: missing.text.replaceAll("nothing", jobId).replaceAll(absent, executionId) };
      const what = `${caller.name}: ${row.method} ${row.path} in ${namespace}`;
      const seen = `${result.status}, not ${wanted}: ${result.text.slice(0, 200)} ${same?.text ?? ""}`;
      if (!isExpected(result, row, wanted, same)) wrong.push(`${what}: ${seen}`);
      const isBlind = caller.rank(FOREIGN) < VIEWER && row.reach === "list" && row.method === "GET";
      if (isBlind && result.text.includes(`${FOREIGN}-`)) wrong.push(`${what} shows ${FOREIGN}`);
    }
  }
  assert.deepEqual(wrong, []);
});
