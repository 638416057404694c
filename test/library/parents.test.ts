// Explanations, details and pages agree on whom a job belongs to, whether it has finished or not. Alerts can select by that.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { Execution, ListedJob, Why } from "../../src/client/index.ts";
import type { Application } from "../lifecycle/application.ts";
import { LONG_KEY, troubledShop } from "../lifecycle/troubled-shop.ts";

async function jobsByName({ send }: Application): Promise<Map<string, ListedJob>> {
  const jobs = new Map<string, ListedJob>();
  for (const { job_id: id } of await send<ListedJob[]>("GET", "/jobs")) {
    const job = await send<ListedJob>("GET", `/jobs/${id}?actions=true&details=true`);
    jobs.set(job.display_name ?? "", job);
  }
  return jobs;
}

test("every view names the same parent, and says how it has ended", async () => {
  await using app = await troubledShop();
  const jobs = await jobsByName(app);
  const group = "an item of the group with the summary";
  const rows = [
    ["order 2002 / label", "a child of", "order 2002", ", which has completed"],
    ["order 2001 / label", "a child of", "order 2001", ", which has failed"],
    ["album done / IMG 1.jpg", "a child of", "album done", ", which has completed"],
    ["album busy / IMG 2.jpg", "a child of", "album busy", ", which hasn't finished"],
    ["album done / IMG 1.jpg onFailure", "a hook of", "album done / IMG 1.jpg", ""],
    ...[0, 1, 2].map((at) => [`photo open #${at}`, group, "publish open", ", which hasn't finished"]),
    ...[0, 1].map((at) => [`photo closed #${at}`, group, "publish closed", ", which has completed"]),
  ];
  for (const [name = "", role, parent = "", state] of rows) {
    const [job, parentId] = [jobs.get(name) ?? assert.fail(`no ${name} in ${[...jobs.keys()]}`), jobs.get(parent)?.job_id];
    assert.deepEqual([job.belongs_to?.job_id, job.belongs_to?.display_name], [parentId, parent], name);
    // Released programs are told that an item has no parent.
    assert.equal(job.details?.parent_id, role === group ? undefined : parentId, name);
    const { text } = await app.send<Why>("GET", `/jobs/${job.job_id}/why`);
    assert.ok(text.includes(`It is ${role} ${parent} (${parentId})${state}.`), text);
  }
  assert.match((await app.send<Why>("GET", "/jobs/default:album:busy/why")).text, /waiting for its child IMG 2\.jpg\./);
  assert.equal(jobs.get("order 2001")?.belongs_to, undefined);

  const truncated = (type: string): ListedJob[] =>
    [...jobs.values()].filter((job) => job.job_type === type && job.job_id.includes(LONG_KEY.slice(0, 50)));
  const summaryId = truncated("publish")[0]?.job_id ?? assert.fail();
  assert.deepEqual(
    truncated("photo").map((job) => job.belongs_to?.job_id),
    [summaryId, summaryId],
  );
});

test("a child doesn't take the status of a later job with its parent's id", async () => {
  await using app = await troubledShop();
  const child = (await jobsByName(app)).get("order 2002 / label") ?? assert.fail();
  await app.send("POST", "/jobs?if_exists=replace", {
    job_id: "default:order:2002",
    job_type: "order",
    schedule_time: "2099-01-01T00:00:00Z",
  });
  assert.match((await app.send<Why>("GET", `/jobs/${child.job_id}/why`)).text, /It is a child of order 2002 \(default:order:2002\)\./);
});

test("H18e: an alert can select a type with its hooks, and leave out children", async () => {
  const matches = { labels: { job_type: "label" }, photos: { job_type: "photo", skip_children: true }, tops: { skip_children: true } };
  await using app = await troubledShop(async ({ send }) => {
    for (const [id, match] of Object.entries(matches))
      await send("POST", "/jobs", { job_id: id, job_type: "publish", alert: { on: ["failed"], match } });
  });
  const jobs = [...(await jobsByName(app)).values()];
  const reported = async (alert: keyof typeof matches): Promise<string[]> => {
    const { execution_id: runId, alert: stored } = jobs.find(({ job_id: id }) => id === alert) ?? assert.fail();
    assert.deepEqual(stored?.match, matches[alert]);
    const { events = [] } = (await app.send<Execution>("GET", `/executions/${runId}`)).news ?? {};
    const types = events.map((event) => jobs.find(({ job_id: id }) => id === event.job_id)?.job_type ?? "");
    return [...Map.groupBy(types.sort(), String)].map(([type, all]) => `${all.length} ${type}`);
  };
  assert.deepEqual(await reported("labels"), ["1 label"]);
  assert.deepEqual(await reported("photos"), ["3 photo", "4 photo~onFailure"]);
  assert.deepEqual(await reported("tops"), ["1 order", "3 photo", "4 photo~onFailure", "1 sync-contact"]);
});
