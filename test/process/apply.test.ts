// Tests `pawl apply` against a real node: plans, ownership, pruning, chains, concurrent applies and crashes.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { rmSync } from "node:fs";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import { sized } from "../support/depth.ts";
import { listed } from "../support/listed.ts";
import { layOut, Pawl, program, until, type RealNode } from "../support/processes.ts";
import { after, Project, yearly } from "./project.ts";

const SETTINGS = `# What the jobs need.
- queue: etl
  max_concurrent: 4
- calendar: closed
  dates: [2040-12-25]
  ics: closed.ics
- namespace: shop
  jobs_max: 100
`;
const JOBS = `- job_id: report # every morning
  job_type: noop
  namespace: shop
  queue: etl
  schedule: {cron: "0 9 1 1 *", calendar: {name: closed, on_holiday: next}}
- job_id: pager
  job_type: http
  alert: {on: [failed], match: {job_id: report}}
  payload: {url: "http://127.0.0.1:1/"}
`;

async function everyKind(project: Project): Promise<void> {
  const { client } = project;
  project.write("settings.yaml", SETTINGS);
  project.write("team/jobs.yml", JOBS);
  const calendar = (day: string): string => `BEGIN:VCALENDAR\nBEGIN:VEVENT\nDTSTART:${day}\nEND:VEVENT\nEND:VCALENDAR\n`;
  project.write("closed.ics", calendar("20400230"));
  assert.match(await project.apply(2), /settings\.yaml:4: closed\.ics: event 1: invalid date 20400230/);
  project.write("closed.ics", calendar("20401224"));
  project.write("README.md", "Our jobs.");
  assert.match(await project.apply(1), /\+ queue etl\n {4}max_concurrent: 4\n[^]*Plan: 5 to create\.\n.*nothing was changed.*--yes/);
  assert.match(await project.apply(0, "--yes"), /Applied 5 changes/);
  assert.deepEqual((await client.calendars.get("closed")).dates, [{ date: "2040-12-24" }, { date: "2040-12-25" }]);
  assert.match(await project.apply(0, "--check"), /Nothing to apply: 5 unchanged/);
  const digests = async (): Promise<number> => (await client.apply.get("kinds")).items.filter(({ digest }) => digest).length;
  assert.equal(await digests(), 2);
  assert.match((await project.pawl("job", "update", "report", "--timeout", "5m")).stderr, /pawl apply --name kinds` manages this job/);
  assert.equal((await client.jobs.cancel("pager")).managed_by, "kinds");
  assert.equal(await digests(), 0);
  await client.queues.set("etl", { weight: 3 });
  project.write("team/jobs.yml", JOBS.replace("0 9", "0 8"));
  const plan = await project.apply(1, "--check");
  assert.match(plan, /~ queue etl \(drift: changed by hand\)\n {4}weight: 3 -> 1 {2}\(drift\)\n/);
  assert.match(plan, /~ job report .*\n {4}timeout: "5m" -> "1h" {2}\(drift\)\n {4}schedule.cron: "0 9 1 1 \*" -> "0 8 1 1 \*"\n/);
  assert.match(plan, /\+ job pager \(drift: deleted by hand\)/);
  assert.partialDeepStrictEqual(JSON.parse(await project.apply(0, "--yes", "--json")), { applied: 3, counts: { drifted: 3 } });
  assert.partialDeepStrictEqual(await client.jobs.get("report"), { timeout: "PT1H", managed_by: "kinds" });
  assert.doesNotMatch((await project.pawl("job", "export")).stdout, /managed_by/);
  project.write("settings.yaml", "# none\n");
  assert.match(await project.apply(1, "--yes", "--prune=3"), /job report: it needs the calendar closed, which --prune would delete/);
  rmSync(join(project.path, "team"), { recursive: true });
  await project.apply(0, "--yes", "--prune=5");
  assert.deepEqual([await client.calendars.list(), (await client.apply.get("kinds")).items], [[], []]);
}

async function allProblems(project: Project): Promise<void> {
  project.write(
    "jobs.yaml",
    `- {job_id: tagged, job_type: noop, schedule: {every: often}, description: !vault x}
- {job_id: mixed, job_type: noop, timout: 5m, schedule: {cron: "61 * * * *"}}
- {job_id: typed, job_type: shel, schedule: {every: 1h}}
- {job_id: fine, job_type: noop, schedule: {every: 1h}}
- 7
---
a: &a {b: *a}
`,
  );
  const imported = await project.pawl("job", "import", join(project.path, "jobs.yaml"));
  assert.equal(imported.code, 2);
  for (const output of [await project.apply(2, "--yes"), imported.stderr]) {
    for (const problem of [/YAML tag/, /schedule\.every/, /timout.*schedule\.cron/, /"shel"/, /not a job/, /alias/]) {
      assert.match(output, problem);
    }
  }
  assert.equal((await project.client.jobs.find(["fine"])).size, 0);
  project.write("jobs.yaml", "# none\n");
  project.has(yearly("wrong", { timeout: "long" }), after("behind", "wrong"), after("orphan", "nobody"));
  assert.match(await project.apply(1), /job wrong: timeout.*\n.*job orphan: it needs the job nobody.*\npawl: 2 problems/);
}

async function ownership(project: Project): Promise<void> {
  const { client } = project;
  await client.jobs.submit({ job_id: "theirs", job_type: "noop", schedule: { cron: "0 0 1 1 *" } });
  project.has(yearly("ours"), yearly("theirs"));
  assert.match(await project.apply(1, "--yes"), /jobs.ndjson:2: job theirs: this job exists.*--adopt/);
  const [planned] = await client.apply.plan(
    "owning",
    [{ kind: "job", name: "theirs", definition: { job_type: "noop", schedule: { cron: "0 3 * * *" } } }],
    false,
  );
  assert.equal(planned?.error?.reason, "needs_adoption");
  assert.equal((await client.jobs.find(["ours"])).size, 0);
  await project.apply(0, "--yes", "--adopt");
  assert.match(await project.apply(1, "--yes", "--adopt", "--name", "other"), /job ours: it is managed by `pawl apply --name owning`/);
  project.has(yearly("ours", { owner: "ann" }));
  assert.match((await project.pawl("job", "import", join(project.path, "jobs.ndjson"), "--update")).stderr, /--name owning` manages it/);
  project.has(yearly("ours", { paused: false }), yearly("theirs"));
  await project.apply(0, "--yes");
  await project.pawl("job", "pause", "--prefix", "ours");
  assert.match(await project.apply(0, "--yes"), /paused: true -> false {2}\(drift\)/);
  project.has(yearly("ours"));
  await client.jobs.cancel("theirs");
  await client.jobs.submit({ job_id: "theirs", job_type: "noop", schedule: { cron: "0 0 1 1 *" } });
  await project.apply(0, "--yes", "--prune");
  assert.equal((await client.jobs.get("theirs")).status, "scheduled");
}

async function pruning(project: Project): Promise<void> {
  project.has(...["p1", "p2", "p3", "p4"].map((id) => yearly(id)));
  await project.apply(0, "--yes");
  project.has(yearly("p1"));
  assert.match(await project.apply(0, "--yes"), /\? job p2 \(no longer in the files/);
  await project.apply(1, "--check");
  assert.match(await project.apply(1, "--yes", "--prune"), /delete 3 of the 4 .* more than half.*--prune=3/);
  await project.apply(1, "--yes", "--prune=2");
  const broken = { "a.yaml": "- job_id: [", "b.json": "", "c.yaml": "- {job_id: p1, job_type: noop}", "d.yaml": "secret: db\nvalue: x" };
  for (const [file, text] of Object.entries({ ...broken, "e.yaml": "- job_id: e\n- job_id: e\n" })) project.write(file, text);
  const output = await project.apply(2, "--yes", "--prune=3");
  assert.match(
    output,
    /^a.yaml: line 1.*\nb.json is empty.*\nd.yaml:1: secrets.*\ne.yaml:2: job e is .*\njobs.ndjson:1: job p1 is already/,
  );
  assert.equal((await project.client.jobs.get("p4")).status, "scheduled");
  for (const file of [...Object.keys(broken), "e.yaml"]) rmSync(join(project.path, file));
  await project.apply(0, "--yes", "--prune=3");
  assert.equal((await project.client.jobs.get("p4")).status, "cancelled");
}

async function chains(project: Project): Promise<void> {
  const { client } = project;
  project.has(after("c3", "c2"), after("c2", "c1"), yearly("c1"), yearly("c0"));
  await project.apply(0, "--yes");
  await client.jobs.pause("c3");
  await client.jobs.submit({ job_id: "stranger", job_type: "noop", depends_on: [{ job_id: "c3" }] });
  project.has(after("c3", "c2"), after("c2", "c0"), yearly("c1"), yearly("c0"));
  assert.match(await project.apply(1, "--yes"), /job c3: it can't be replaced: a job that this apply doesn't delete runs after it/);
  await client.jobs.cancel("stranger");
  assert.match(await project.apply(0, "--yes"), /-\/\+ job c3 \(replaced: it runs after.*\n.*\n-\/\+ job c2 \(replaced: depends_on can't/);
  assert.deepEqual((await client.jobs.get("c2")).depends_on, [{ job_id: "c0", on: "success" }]);
  assert.equal((await client.jobs.get("c3")).status, "paused");
  await project.apply(0, "--check");
  project.has(after("c3", "c2"), after("c2", "c3"), after("c4", "nowhere"));
  assert.match(await project.apply(1, "--yes"), /would depend on itself[^]*needs the job nowhere, which doesn't exist/);
}

function chainOf(prefix: string, length: number, more: object = {}): object[] {
  const link = (at: number): object => (at === 0 ? yearly(`${prefix}0`) : after(`${prefix}${at}`, `${prefix}${at - 1}`));
  return Array.from({ length }, (_, at) => ({ ...link(at), ...more }));
}

async function longChain(project: Project, t: TestContext): Promise<void> {
  const requests = await project.watchSteps(t);
  project.has(...chainOf("long", 100));
  assert.match(await project.apply(0, "--yes"), /Applied 100 changes/);
  project.has(...chainOf("long", 1));
  assert.match(await project.apply(0, "--yes", "--prune=100"), /Applied 99 changes/);
  assert.deepEqual(requests, [100, 99]);
}

async function stepsOutOfOrder(project: Project, t: TestContext): Promise<void> {
  await project.watchSteps(t, "reversed");
  project.has(...chainOf("back", 4), yearly("back-root"));
  assert.doesNotMatch(await project.apply(0, "--yes"), /planning again/);
  project.has(...chainOf("back", 4).with(0, after("back0", "back-root")), yearly("back-root"));
  assert.doesNotMatch(await project.apply(0, "--yes"), /planning again/);
  await project.apply(0, "--check");
  project.has(yearly("back-root"));
  assert.match(await project.apply(0, "--yes", "--prune=4"), /Applied 4 changes/);
}

async function takenUpstream(project: Project): Promise<void> {
  const { client } = project;
  project.has(...chainOf("taken", 3));
  const take = (): Promise<string> =>
    client.jobs.submit({ job_id: "taken0", job_type: "noop", schedule: { cron: "0 0 2 2 *" } }).then(() => "y");
  assert.equal((await project.applyAsked(take)).code, 1);
  for (const jobId of ["taken1", "taken2"]) await assert.rejects(client.jobs.get(jobId), { code: "not_found" });
}

async function oneShotsAndSecrets(project: Project): Promise<void> {
  const { client } = project;
  project.has({ job_id: "migrate", job_type: "noop", schedule_time: "2020-01-01T00:00:00Z" });
  assert.match(await project.apply(1, "--yes"), /it has passed, so this job may have run before/);
  project.has({ job_id: "migrate", job_type: "noop", schedule_time: new Date().toISOString(), misfire: { within: "PT1H" } });
  assert.match(await project.apply(0, "--yes"), /its time has passed/);
  await until("it has run", 10_000, async () => (await client.jobs.get("migrate")).status === "completed");
  await project.apply(0, "--check");
  const payload = { url: "http://127.0.0.1:1/", headers: { authorization: { $secret: "stripe" } } };
  project.has({ job_id: "migrate", job_type: "noop", schedule_time: "2040-01-01T00:00:00Z" }, yearly("pay", { job_type: "http", payload }));
  assert.match(await project.apply(1, "--yes"), /job pay: payload: there is no secret stripe/);
  await until("the cluster has its key", 30_000, () =>
    client.secrets.set("stripe", "only-for-this-test").then(
      () => true,
      () => false,
    ),
  );
  assert.match(await project.apply(0, "--yes"), /-\/\+ job migrate/);
  assert.equal((await client.jobs.get("migrate")).status, "scheduled");
}

async function crontab(project: Project): Promise<void> {
  const file = join(project.path, "web1.cron");
  project.write("web1.cron", "0 3 1 1 * /bin/true backup\n");
  assert.match((await project.pawl("apply", file, "--tz", "UTC", "--yes")).stdout, /^web1: never applied[^]*Applied 1 change/);
  project.write("web1.cron", "0 4 1 1 * /bin/true backup\n");
  assert.match((await project.pawl("apply", "--tz", "UTC", "--yes", "--prune", file)).stdout, /"0 3 1 1 \*" -> "0 4 1 1 \*"/);
  await project.pawl("apply", file, "--tz", "America/Santiago", "--yes");
  assert.equal((await project.pawl("apply", file, "--check")).code, 0, "the job keeps its zone");
  project.write("web1.cron", "0 4 1 1 * /bin/true backup --all\n");
  assert.match((await project.pawl("apply", file, "--yes")).stderr, /would then run twice; nothing was changed\. Add --prune/);
  assert.match((await project.pawl("apply", file, "--yes", "--prune=1")).stdout, /Applied 2 changes/);
  for await (const { schedule } of project.client.jobs.list({ prefix: "true-" })) assert.equal(schedule?.timezone, "America/Santiago");
}

async function concurrentChanges(project: Project): Promise<void> {
  const { client } = project;
  const owner = async (): Promise<unknown> => (await client.jobs.get("r")).owner;
  project.has(yearly("r", { owner: "one" }));
  assert.equal((await project.applyAsked(async () => "n")).code, 1);
  const overtake = async (): Promise<string> => {
    project.has(yearly("r", { owner: "two" }));
    await project.apply(0, "--yes");
    return "y";
  };
  const overtaken = await project.applyAsked(overtake, async () => "n");
  assert.match(overtaken.said, /another apply changed racing after this plan; planning again[^]*owner: "two" -> "one"/);
  assert.equal(await owner(), "two");
  project.has(yearly("r", { owner: "three" }));
  const byHand = async (): Promise<string> => client.jobs.update("r", { owner: "hand" }).then(() => "y");
  assert.match((await project.applyAsked(byHand, async () => "y")).said, /planning again[^]*"hand" -> "three" {2}\(drift\)[^]*Applied/);
  project.has(yearly("r", { owner: "slow" }));
  const slow = await project.applyWatched(["--yes"], [], () => {
    project.has(yearly("r", { owner: "fast" }));
    const [command = "", ...first] = program;
    assert.equal(spawnSync(command, [...first, "apply", project.path, "--yes"], { env: project.env }).status, 0);
  });
  assert.match(slow.said, /planning again[^]*after this command started, so these files may be older; stopping/);
  assert.deepEqual([slow.code, await owner()], [1, "fast"]);
  project.isAt("b", 2_000);
  assert.match(await project.apply(0, "--yes"), /Nothing to apply/);
  project.isAt("a", 1_000);
  project.has(yearly("r", { owner: "old" }));
  assert.match(await project.apply(1, "--yes"), /commit a{10} is older than commit b{10}.*--rollback/);
  assert.equal(await owner(), "fast");
  await project.apply(0, "--yes", "--rollback");
  assert.equal(await owner(), "old");
}

async function rights(project: Project): Promise<void> {
  const { client, env } = project;
  const as = async (name: string, ...grants: string[]): Promise<void> => {
    project.env = { ...env, PAWL_TOKEN: (await client.tokens.add({ name, grants })).token ?? "" };
  };
  project.has(yearly("t1", { namespace: "team", payload: { data: "hush" } }));
  await as("deploy", "submitter@team");
  await project.apply(0, "--yes");
  project.has(yearly("t1", { namespace: "team" }), yearly("t2", { namespace: "elsewhere" }));
  assert.match(await project.apply(1, "--yes"), /job t2: deploy lacks jobs:write in elsewhere\n.*nothing was changed/);
  await as("look", "viewer@team");
  assert.doesNotMatch(await project.apply(1, "--check"), /hush/);
  await as("ci", "viewer@team", "jobs:payload@team");
  assert.match(await project.apply(1, "--check"), /payload.data: "hush" -> \(not set\)/);
  await as("stranger", "admin@other");
  assert.match(await project.apply(1, "--check"), /manages objects that you can't access/);
  const audit = (await listed(client.audit, { book: "work", principal: "deploy" })).map(({ action }) => action);
  assert.ok(audit.includes("apply.begin"), audit.join());
}

async function kills(project: Project, node: RealNode, t: TestContext): Promise<void> {
  const count = sized(2_500, 12_000);
  project.has(...Array.from({ length: count }, (_, at) => yearly(`many-${at}`)));
  const first = new Pawl(["apply", project.path, "--yes"], project.env);
  t.after(() => first.kill("SIGKILL"));
  await until("the first job is there", 60_000, async () => (await project.client.jobs.find(["many-0"])).size > 0);
  await Promise.all([first.kill("SIGKILL"), node.kill("SIGKILL")]);
  node.start();
  await node.ready();
  const { stdout } = await project.pawl("apply", project.path, "--yes", "--json");
  const { counts } = JSON.parse(stdout) as { counts: { create: number; unchanged: number } };
  assert.deepEqual([counts.create + counts.unchanged, counts.unchanged > 0], [count, true]);
  assert.match(await project.apply(0, "--check"), new RegExp(`Nothing to apply: ${count} unchanged`));
}

test("pawl apply", async (t) => {
  const {
    nodes: [node],
    client,
    folder,
  } = await layOut(t, ["a"], "[shell]\nenabled = true\n");
  assert.ok(node);
  node.start();
  await node.ready();
  const project = (name: string): Project => new Project(folder, name, node, client);
  await t.test("creates, changes and prunes every kind, and names drift", () => everyKind(project("kinds")));
  await t.test("reports all problems at once, as an import does", () => allProblems(project("problems")));
  await t.test("leaves alone what others made", () => ownership(project("owning")));
  await t.test("prunes only when told to, within bounds, and not if a file is broken", () => pruning(project("pruning")));
  await t.test("replaces a job whose depends_on changed, with those after it", () => chains(project("chains")));
  await t.test("creates a long chain with one request, and prunes it with one", (own) => longChain(project("long"), own));
  await t.test("H25i: sends again the steps of a chain that came too early", (own) => stepsOutOfOrder(project("backward"), own));
  await t.test("H25i: lets no job follow a stranger that took its upstream job's id", () => takenUpstream(project("taken")));
  await t.test("treats a finished one-off as applied, and requires secrets", () => oneShotsAndSecrets(project("once")));
  await t.test("reads a crontab", () => crontab(project("cron")));
  await t.test("H25f: plans again after others, and doesn't apply an older commit", () => concurrentChanges(project("racing")));
  await t.test("respects permissions", () => rights(project("rights")));
  await t.test("finishes after kill -9 of the command and the node", () => kills(project("kills"), node, t));
});
