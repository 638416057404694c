// Gives up on orders from the command line, and holds what it says against the refunds that follow.

import assert from "node:assert/strict";
import { test } from "node:test";
import { redriveText } from "../../src/descriptions/consequences.ts";
import { Application, library } from "./application.ts";
import { Shop } from "./shop.ts";

const [FAILED, SLEEPING] = ["default:order:c0-eu-failed", "default:order:c0-eu-sleeping"];

test("--final says whether a hook runs", async (t) => {
  await using shop = await Shop.open(t, ["c0"]);
  const said = async (line: string): Promise<string> => (await shop.type(line)).stderr;
  assert.match(await said(`dead-letter show ${FAILED}`), new RegExp(`\`pawl job rm ${FAILED} --final\` gives it up`));
  assert.match(await said(`job rm ${FAILED} --dry-run`), /onCancel hook runs only if you cancel permanently \(`pawl job rm --final`\)/);
  assert.match(await said(`dead-letter aside ${FAILED} --reason r --dry-run`), /doesn't run its own onCancel\. To run it, cancel perm/);
  assert.match(await said(`job rm ${SLEEPING} --dry-run`), /^This runs its onCancel hook.*key become free/);
  assert.match(await said(`job rm ${FAILED} --final`), /^This runs its onCancel hook.*key stay taken/);
  const aside = FAILED.replace("eu", "us");
  await said(`dead-letter aside ${aside} --reason r`);
  assert.match(await said(`job rm ${aside} --final`), /^Its failure was set aside\. No hook runs/);
  await shop.pawl.advance("1m");
  assert.deepEqual(shop.refunds, [FAILED]);
  assert.match((await shop.type(`job why ${FAILED}`)).stdout, /onCancel hook has completed/);
  assert.match(await said(`job rm ${FAILED} --dry-run`), /can then be enqueued again/);
  assert.match((await shop.type(`job why ${SLEEPING} --at 2099-01-01T00:00:00Z`)).stdout, /its current run hasn't finished/);
  assert.match((await shop.type("job rm --type order --dry-run", true)).stderr, /leaves out finished jobs/);
});

test("a final cancellation in bulk refunds failed and unfinished orders once, and keeps their keys", async (t) => {
  await using shop = await Shop.open(t, ["c0", "c1"]);
  const { pawl, order } = shop;
  const line = "job rm --type order --select customer=c0,region=eu";
  assert.match((await shop.type(`${line} --dry-run`)).stderr, /^This runs 1 onCancel hook.*keeps its id and key if it has begun/);
  for (const flags of ["--final --dry-run", "--final"]) {
    assert.match((await shop.type(`${line} ${flags}`)).stderr, /^This runs 2 onCancel hooks.*keys stay taken/);
  }
  assert.equal((await shop.type(`${line} --final`)).stdout, "deleted 0 jobs\n");
  for (const key of ["c0-eu-failed", "c0-eu-sleeping"]) assert.equal((await pawl.enqueue(order, undefined, { key })).status, "kept");
  await pawl.advance("1m");
  assert.deepEqual(shop.refunds.toSorted(), [FAILED, SLEEPING]);
  assert.equal((await shop.type("job rm --final --counted-as sleeping --label customer=c1")).stdout, "deleted 2 jobs\n");
  assert.equal((await shop.type("job rm --final --status failed --label customer=c1")).stdout, "deleted 2 jobs\n");
});

test("a final cancellation in bulk leaves a failed child to its parent", async () => {
  const undone: string[] = [];
  const parcel = library.defineWorkflow("parcel", {
    retry: { attempts: 1 },
    onCancel: () => void undone.push("parcel"),
    run: (_: void, { step }) => step("pack", () => Promise.reject(new Error("closed"))),
  });
  const sale = library.defineWorkflow("sale", { run: (_: void, { call }) => call("parcel", parcel).catch(() => undone.push("sale")) });
  await using app: Application = await Application.start([sale, parcel]);
  await app.pawl.enqueue(sale);
  await app.pawl.advance("1m");
  assert.equal((await app.pawl.jobs(parcel).cancel({ final: true })).changed, 0);
  await app.pawl.advance("1m");
  assert.deepEqual(undone, ["sale"]);
});

test("a final cancellation in bulk keeps the ids of dependents, and its dry run foresees that they go first", async (t) => {
  await using shop = await Shop.open(t, []);
  const { jobs } = shop.pawl.client;
  const after = (jobId: string, upstream: string): Promise<unknown> =>
    jobs.submit({ job_id: jobId, job_type: "mail", depends_on: [{ job_id: upstream }], labels: { customer: "c" } });
  const first = await shop.pawl.enqueue(shop.mail, undefined, { in: "1d", labels: { first: "yes" } });
  await after("second", first.id);
  assert.equal((await shop.type("job rm --label first=yes --final --dependants")).stdout, "deleted 2 jobs\n");
  await assert.rejects(jobs.submit({ job_id: "second", job_type: "mail", schedule_time: "2099-01-01T00:00:00Z" }), { code: "exists" });
  const failed = await shop.pawl.enqueue(shop.order, "failed" as never, { in: "1s", labels: { customer: "c" } });
  await after("receipt", failed.id);
  await shop.pawl.advance("1m");
  for (const flags of ["--final --dry-run", "--final"]) {
    const { code, stdout } = await shop.type(`job rm --label customer=c ${flags}`);
    assert.deepEqual([code, /\b2 jobs/.test(stdout)], [0, true], stdout);
  }
});

test("advice repeats the filter that was typed, or names no command", async (t) => {
  await using shop = await Shop.open(t, ["c0"]);
  const advice = async (line: string): Promise<string | undefined> => /`pawl (.*?)(?: \.\.\.)?`/.exec((await shop.type(line)).stderr)?.[1];
  const typed = "job rm --status failed --type order --label customer=c0 --label region=eu";
  assert.equal(await advice(typed), "dead-letter aside --type order --label customer=c0 --label region=eu --reason");
  assert.equal(await advice("job rm --status failed"), "dead-letter aside --all --reason");
  assert.equal(await advice(`${typed} --owner ann`), undefined);
  assert.equal(await advice("job rm --status unknown --type order"), undefined);
  assert.equal(await advice("job redrive --type order --retry ship"), "dead-letter redrive --type order");
});

test("a list requires all of its labels, however they are spelled", async (t) => {
  await using shop = await Shop.open(t, ["c0", "c1"]);
  for (const list of ["job ls --type order", "dead-letter ls", "execution ls --type order"]) {
    const countOf = async (flags: string): Promise<number> => Number((await shop.type(`${list} --count ${flags}`)).stdout);
    const half = (await countOf("--select region=eu")) / 2;
    assert.deepEqual(
      [await countOf("--label customer=c0 --select region=eu"), await countOf("--select customer=c0,region=eu")],
      [half, half],
    );
  }
  await shop.pawl.enqueue(shop.mail, undefined, { in: "1d", labels: { a: "1,b=2\\", c: "3" } });
  const count = async (labels: string): Promise<number> => (await shop.pawl.client.counts.jobs({ labels })).total;
  assert.deepEqual([await count("a=1\\,b=2\\\\,c"), await count("a=1,b=2")], [1, 0]);
  await shop.pawl.enqueue(shop.mail, undefined, { in: "1d", labels: { dn: "cn=a,ou=b" } });
  assert.equal((await shop.type("job ls --count --label dn=cn=a,ou=b")).stdout, "1\n");
  const long = `a=${"x".repeat(200)},b=${"y".repeat(200)}`;
  await shop.pawl.enqueue(shop.mail, undefined, { in: "1d", labels: { a: "x".repeat(200), b: "y".repeat(200) } });
  assert.equal((await shop.type(`job ls --count --select ${long}`)).stdout, "1\n");
  await assert.rejects(count("a=1,"), { code: "invalid", field: "labels" });
});

test("onCancel waits for an attempt of onFailure, but not for its retry, which then waits in turn", async () => {
  const events: string[] = [];
  const hook = (name: string, duration: string) => async (): Promise<void> => {
    events.push(`${name} begins`);
    await app.pawl.delay(duration);
    events.push(`${name} ends`);
    if (events.length === 2) throw new library.Retry("the shop is busy", { after: "10s" });
  };
  const sale = library.defineWorkflow("sale", {
    retry: { attempts: 1 },
    onFailure: hook("onFailure", "10s"),
    onCancel: hook("onCancel", "30s"),
    run: (_: void, { step }) => step("ship", () => Promise.reject(new Error("closed"))),
  });
  await using app: Application = await Application.start([sale]);
  const { id } = await app.pawl.enqueue(sale, undefined, { key: 1 });
  await app.pawl.advance("2s");
  const [letter] = (await app.pawl.client.deadLetters.page()).items;
  assert.match(redriveText(letter ?? {}, "resume", String), /^Its onFailure hook is running, and may undo its work\. Check that first\.$/);
  await app.pawl.cancel(id, { final: true });
  app.restart();
  await app.pawl.advance("2m");
  assert.deepEqual(
    events,
    ["onFailure", "onCancel", "onFailure"].flatMap((name) => [`${name} begins`, `${name} ends`]),
  );
});

test("Resume says when the onFailure hook ran, and says once what starts over", () => {
  const hook = { needs_force: "it has an onFailure hook", on_failure: { status: "completed", ended_at: "noon" } };
  const text = redriveText(hook, "resume", (time) => `at ${time}`);
  assert.equal(text, "Its onFailure hook ran at noon, and may have undone its work. Check that first.");
  const lost = { needs_retry: ["label"], redrive_warning: "to do so, resume with retry: label" };
  assert.deepEqual(redriveText(lost, "resume", String).match(/label|retry/g), ["label"]);
});
