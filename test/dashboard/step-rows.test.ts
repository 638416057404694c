// Builds the timelines of real workflows, in simulated time.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { JobTypeSummary } from "../../src/client/types.ts";
import { asideText, bulkRedriveText, cancelText, effectsOfDeleting } from "../../src/descriptions/consequences.ts";
import type { DeadLetter, Execution, Job, ListedJob } from "../../src/dashboard/app/types.ts";
import { shownTypes } from "../../src/dashboard/jobs/type-rows.ts";
import { hasDuration, stepRows, stretchesOf, tallyText, type StepRow } from "../../src/descriptions/step-rows.ts";
import { failuresHeadline } from "../../src/dashboard/ui/list-headlines.ts";
import { STEP_NOT_STORED } from "../../src/definition/large-values.ts";
import { Read } from "../../src/cluster/answers/slices.ts";
import { Application, library } from "../lifecycle/application.ts";
import { stateFacts } from "../../src/jobs/health/state-facts.ts";
import { parseExecutionId } from "../../src/base/token.ts";

const photo = library.defineJob("photo", {
  retry: { delay: "1h", maxDelay: "1h", jitter: 0 },
  run(number: number) {
    if (number === 3 || number === 6) throw new library.GiveUp("corrupt");
    if (number === 10) throw new Error("busy");
  },
});
const album = library.defineWorkflow("album", {
  onCancel: () => undefined,
  async run(isStrict: boolean, { call }) {
    const calls = Array.from({ length: 40 }, (_, at) => call(`IMG ${at + 1}.jpg`, photo, at + 1));
    await (isStrict ? Promise.all(calls) : Promise.allSettled(calls));
  },
});

async function rowsOf({ pawl, send }: Application, id: string): Promise<readonly StepRow[]> {
  await pawl.advance("1m");
  return stepRows(await send<Execution>("GET", `/executions/${(await send<Job>("GET", `/jobs/${id}`)).execution_id}`));
}

test("however many failures follow each other, none is folded", () => {
  const rowsLike = (row: Partial<StepRow>): StepRow[] =>
    Array.from({ length: 60 }, (_, at) => ({ key: String(at), source: "child", name: `IMG ${at}`, state: "waiting", ...row }));
  assert.equal(stretchesOf(rowsLike({})).length, 2);
  for (const trouble of [{ state: "failed" }, { state: "retrying" }, { error: "busy" }, { mark: "after this call failed" }])
    assert.equal(stretchesOf(rowsLike(trouble)).length, 60, JSON.stringify(trouble));
});

for (const isStrict of [false, true]) {
  test(`a ${isStrict ? "failed" : "waiting"} fan-out never folds a failure, and shows its children as they are now`, async () => {
    await using app = await Application.start([album, photo]);
    const { id } = await app.pawl.enqueue(album, isStrict);
    const rows = await rowsOf(app, id);
    assert.equal(tallyText(rows), "37 completed, 2 failed, 1 retrying");
    const lines = stretchesOf(rows);
    assert.ok(lines.length < 10);
    const troubled = lines.flatMap(([{ name, error, until }]) =>
      error ? `${name} ${/corrupt|busy/.exec(error)?.[0]} ${until !== undefined}` : [],
    );
    assert.deepEqual(troubled, ["IMG 3.jpg corrupt false", "IMG 6.jpg corrupt false", "IMG 10.jpg busy true"]);
    if (isStrict) assert.match(asideText(await app.send<DeadLetter[]>("GET", "/dead-letters?child=false")), /cancels 1 unfinished child\./);

    await app.send("DELETE", `/${isStrict ? "dead-letters" : "jobs"}/${id}`);
    const after = await rowsOf(app, id);
    assert.equal(after.filter(({ state }) => state === "cancelled").length, 1);
    assert.equal(after.at(-1)?.name === "onCancel", !isStrict);
    const first = await app.send<Job>("GET", `/jobs/${rows[0]?.jobId}?actions=true`);
    assert.deepEqual(first.ancestors, [{ job_id: id, job_type: "album", call: "IMG 1.jpg", resumes: false }]);
    const types = shownTypes(await app.send<JobTypeSummary[]>("GET", "/job-types")).map(({ job_type: type }) => type);
    assert.deepEqual(
      types.filter((type) => type.includes("~")),
      isStrict ? [] : ["album~onCancel"],
    );
  });
}

test("a job in another namespace learns nothing by choosing a child's id", async () => {
  await using app = await Application.start([album, photo]);
  const rows = await rowsOf(app, (await app.pawl.enqueue(album, false)).id);
  const id = rows[0]?.jobId?.replace(/:.*/, ":guess");
  await app.send("POST", "/jobs", { job_id: id, job_type: "noop", namespace: "other", schedule_time: "2028-01-01T00:00:00Z" });
  const job = await app.send<Job>("GET", `/jobs/${id}?actions=true`);
  assert.deepEqual([job.namespace, job.ancestors], ["other", undefined]);
});

test("the overview's warning about a denied call ends with the run", async () => {
  await using app = await Application.start([album, photo]);
  const { id } = await app.pawl.enqueue(album, false);
  await app.pawl.advance("1m");
  const { state } = app.cluster;
  const runs = [parseExecutionId(state.idSpace, (await app.send<Job>("GET", `/jobs/${id}`)).execution_id ?? "") ?? 0];
  const by = { number: 1, index: state.principals.indexOf(1) };
  state.families.denials.set("denied", { namespace: "default", atMs: state.clockMs, by, runs });
  assert.equal(stateFacts(state).deniedCalls?.length, 1);
  await app.send("DELETE", `/jobs/${id}`);
  assert.deepEqual(stateFacts(state).deniedCalls, []);
});

test("deleting a failed workflow announces the child that goes with it", async () => {
  await using app = await Application.start([album, photo]);
  const { id } = await app.pawl.enqueue(album, true);
  const child = (await rowsOf(app, id)).find(({ state }) => state === "retrying")?.jobId;
  const effects = effectsOfDeleting(await app.send<ListedJob[]>("GET", `/jobs?actions=true&job_ids=${id},${child}`));
  await app.send("DELETE", `/jobs/${id}`);
  await app.pawl.advance("1m");
  assert.deepEqual([(await app.send<Job>("GET", `/jobs/${child}`)).status, effects.descendants], ["cancelled", 1]);
});

test("a selected ancestor that takes no child along doesn't hide that child's hook", () => {
  const jobs = [{ job_id: "order" }, { job_id: "label", ancestors: [{ job_id: "order" }], cancel_effects: { hooks: 1 } }];
  assert.equal(effectsOfDeleting(jobs as ListedJob[]).hooks, 1);
});

test("cancelling an item's run announces its summary", async () => {
  const publish = library.defineJob("publish", { run: () => undefined });
  await using app = await Application.start([photo, publish]);
  // oxlint-disable-next-line unicorn/no-thenable -- `then` names the summary
  const { items, summary } = await app.pawl.enqueueMany(photo, [10], { key: "k", then: publish });
  await app.pawl.advance("1m");
  const path = `/executions/${(await app.send<Job>("GET", `/jobs/${items[0]?.id}`)).execution_id}`;
  const text = cancelText((await app.send<Execution>("GET", path)).cancel_effects);
  await app.send("POST", `${path}/cancel`);
  await app.pawl.advance("1m");
  assert.equal((await app.send<Job>("GET", `/jobs/${summary.id}`)).status, "completed");
  assert.match(text, /summary will run without it/);
});

test("each workflow's descendants are counted in a step of their own", async (t) => {
  await using app = await Application.start([album, photo]);
  const ids = [(await app.pawl.enqueue(album, false)).id, (await app.pawl.enqueue(album, false)).id];
  const { mock } = t.mock.method(Read.prototype, "runToEnd");
  await app.send("GET", `/jobs?actions=true&job_ids=${ids.join()}`);
  assert.ok(mock.callCount() >= ids.length);
});

test("a child that outlasts its failed call isn't said to have run again", () => {
  const call = { name: "label", job_id: "child" };
  const run = { steps: [{ ...call, kind: "failure" }], children: [{ ...call, state: "running" }] };
  assert.equal(stepRows(run as Execution)[0]?.mark, "after this call failed");
});

test("the Failures page doesn't deny that its unlisted children have run out of attempts", () => {
  assert.doesNotMatch(failuresHeadline(0, 0, {}, true, 2).text, /None has run out/);
});

test("a call keeps its deadline and result, and a child that ended unseen has no duration", () => {
  const call = { name: "label", job_id: "child", start_time: "2027-01-01T00:00:00Z" };
  const until = "2027-01-02T00:00:00Z";
  const rowOf = (state: string, more: object): StepRow => stepRows({ ...more, children: [{ ...call, state }] } as Execution)[0] as StepRow;
  assert.equal(rowOf("running", { waits: [{ ...call, kind: "call", until }] }).until, until);
  assert.equal(rowOf("completed", { steps: [{ ...call, kind: "step", value: "7" }] }).value, "7");
  assert.deepEqual([hasDuration(rowOf("running", {})), hasDuration(rowOf("completed", {}))], [true, false]);
});

test("a wait that timed out isn't counted as completed", () => {
  assert.equal(tallyText(stepRows({ steps: [{ name: "approval", kind: "sleep", wait: "signal" }] } as Execution)), "1 timed out");
});

test("a bulk restart warns of an oversized step, and doesn't take it for undone work", () => {
  const text = bulkRedriveText([{ workflow: true, restart_warning: STEP_NOT_STORED }], "fresh", false);
  assert.match(text, /^1 job will run again.*its value wasn't stored/s);
});
