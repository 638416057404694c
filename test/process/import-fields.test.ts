// Tests `pawl apply` and `pawl job import` on a real node, with placement, inputs, exit codes and plain-English schedules.

import assert from "node:assert/strict";
import { userInfo } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { definitionOf } from "../../src/protocol/definition.ts";
import type { NewJob } from "../../src/client/index.ts";
import { layOut, until } from "../support/processes.ts";
import { after, Project, yearly } from "./project.ts";

const shell = { job_type: "shell", payload: { command: "true" } };
const http = { job_type: "http", payload: { url: "http://127.0.0.1:1/" } };
const window = { start_at: "2090-01-01T00:00:00Z" };

/** One job is updated through all these versions, so that each field is set, changed and removed. */
const versions: readonly object[] = [
  shell,
  { ...shell, exit_codes: "1=warn", keep_output: "P1D", inputs: { month: "1" }, owner: "anna", every_node: true },
  { ...shell, exit_codes: "2=ok", keep_output: "P2D", inputs: { year: "2090" }, every_node: true, placement: { tags: ["node:a"] } },
  shell,
  { ...shell, schedule: { at_boot: true } },
  { ...shell, schedule: { when: "weekdays at 9:30", timezone: "Europe/Berlin", jitter: "PT1M", ...window } },
  { ...http, status_codes: "404=ok", schedule: { every: "P1D", after_end: true, ...window }, max_concurrent: 2, concurrency_key: "k" },
  { ...http, status_codes: "410=ok", schedule: { every: "P1D", ...window }, queue: "q", resources: { cpu: 1, memory_mb: 1 } },
  { ...http, every_node: false, schedule: { every: "P1D", after_end: true, ...window }, resources: { cpu: 1 } },
  { ...shell, exit_codes: "3=give-up", schedule: { when: "at boot" } },
  { ...shell, every_node: true },
  { ...shell, schedule: undefined, schedule_time: "2090-01-01T00:00:00Z" },
  { ...http, schedule: { cron: "0 0 1 1 *", jitter: "PT1M", max_executions: 5, ...window }, heartbeat_timeout: "PT1M" },
  { ...http, schedule: { when: "daily at 9:30 and 18:15", ...window } },
  http,
];

async function runImport(project: Project, code: number, ...flags: readonly string[]): Promise<string> {
  const ran = await project.pawl("job", "import", join(project.path, "jobs.ndjson"), ...flags);
  assert.equal(ran.code, code, ran.stdout + ran.stderr);
  return ran.stdout + ran.stderr;
}

/** Updates a job to each definition in `versions`, and checks that it equals a new job created from the same definition. */
async function throughVersions(project: Project, id: string, sync: () => Promise<void>): Promise<void> {
  const { jobs } = project.client;
  const fetchDefinition = async (jobId: string): Promise<object> => ({ ...definitionOf(await jobs.get(jobId)), job_id: id });
  for (const [at, version] of versions.entries()) {
    project.has(yearly(id, version));
    await sync();
    await jobs.submit(yearly(`${id}-${at}`, version) as NewJob);
    assert.deepEqual(await fetchDefinition(id), await fetchDefinition(`${id}-${at}`), `version ${at}`);
    const hasCopy = (await jobs.find([`${id}@a`])).get(`${id}@a`)?.status === "scheduled";
    assert.equal(hasCopy, (await jobs.get(id)).every_node === true, `version ${at}`);
  }
}

function appliedFields(project: Project): Promise<void> {
  return throughVersions(project, "applied", async () => {
    assert.doesNotMatch(await project.apply(0, "--yes", "--prune"), /@a|replace/);
    assert.match(await project.apply(0, "--check"), /Nothing to apply: 1 unchanged\./);
  });
}

function importedFields(project: Project): Promise<void> {
  return throughVersions(project, "imported", async () => {
    assert.match(await runImport(project, 0, "--update"), /submitted 1|updated 1/);
    assert.match(await runImport(project, 0, "--dry-run"), /imported: unchanged/);
  });
}

async function exported(project: Project): Promise<void> {
  await project.pawl("job", "skip", "imported-0");
  const { stdout } = await project.pawl("job", "export");
  assert.doesNotMatch(stdout, /@a|managed_by|skips|copies|warning/);
  project.write("jobs.ndjson", stdout);
  const count = stdout.trim().split("\n").length;
  assert.match(await runImport(project, 0), new RegExp(`unchanged ${count}\n`));
  project.write("jobs.ndjson", stdout.replaceAll('"job_id":"', '"job_id":"again-'));
  await project.apply(0, "--yes");
  assert.match(await runImport(project, 0), new RegExp(`unchanged ${count}\n`));
  assert.match(await project.apply(0, "--check"), new RegExp(`: ${count} unchanged`));
}

async function words(project: Project): Promise<void> {
  for (const when of ["in 2 hours", "tomorrow at 9", "now"]) {
    project.has(yearly("soon", { schedule: { when } }));
    assert.match(await project.apply(1, "--yes"), /jobs.ndjson:1: job soon: schedule.when: .*nothing was changed/s);
  }
}

async function flagsAndSettings(project: Project): Promise<void> {
  const alert = { job_id: "told", ...http, alert: { on: ["warned"], match: { job_id: "first" } } };
  project.has({ queue: "placed", weight: 2 }, yearly("first"), after("second", "first"), yearly("alone"), alert);
  project.write("days.yaml", "- calendar: days\n  dates: [2090-01-01]\n");
  await project.apply(0, "--yes", "--node", "a");
  await project.apply(0, "--check", "--node", "a");
  assert.match(await project.apply(1, "--yes", "--every-node"), /job second: every_node: .*nothing was changed/s);
}

async function chainsAndEveryNode(project: Project): Promise<void> {
  const { jobs } = project.client;
  const everywhere = (id: string): object => yearly(id, { every_node: true });
  await jobs.submit(everywhere("theirs") as NewJob);
  project.has(yearly("top"), after("below", "top"), everywhere("all"));
  await project.apply(0, "--yes");
  // `pawl apply` must reject these invalid dependencies before it changes anything. Otherwise it would delete the job named "below" and
  // then fail to recreate that job.
  for (const upstream of ["all", "theirs", "theirs@a"]) {
    project.has(yearly("top"), after("below", upstream), everywhere("all"));
    assert.match(await project.apply(1, "--yes"), /job below: .*nothing was changed/s);
  }
  project.has(everywhere("top"), after("below", "top"), everywhere("all"));
  assert.match(await project.apply(1, "--yes"), /job top: .*every node.*nothing was changed/s);
  project.has(everywhere("top"), everywhere("all"));
  assert.match(await project.apply(1, "--yes"), /job top: .*every node.*nothing was changed/s);
  assert.equal((await jobs.get("below")).status, "waiting");
  await project.apply(0, "--yes", "--prune");
  project.has(yearly("top"), after("below", "top"));
  assert.match(await project.apply(0, "--yes", "--prune"), /Plan: 1 to create, 1 to change, 1 to delete\./);
  assert.deepEqual([(await jobs.get("all@a")).status, (await jobs.get("top@a")).status], ["cancelled", "cancelled"]);
}

async function chainOnEveryNode(project: Project): Promise<void> {
  project.has(yearly("head"), after("tail", "head"));
  assert.match(await runImport(project, 1, "--every-node", "--dry-run"), /line 2: .*every node/);
  project.has(yearly("head", { every_node: true }), after("tail", "head"));
  assert.match(await runImport(project, 1, "--dry-run"), /line 2: .*head runs on every node/);
}

async function tidiedUp(project: Project): Promise<void> {
  const { jobs } = project.client;
  const once = (id: string, time: string): object => ({ job_id: id, job_type: "noop", every_node: true, schedule_time: time });
  project.has({ ...once("ran", new Date().toISOString()), misfire: { within: "PT1H" } }, once("ahead", "2090-01-01T00:00:00Z"));
  await project.apply(0, "--yes");
  await until("it has run", 30_000, async () => (await jobs.get("ran")).status === "completed");
  for (const id of ["ran", "ahead"]) assert.equal((await project.pawl("job", "rm", id)).code, 0);
  assert.match(await project.apply(1, "--check"), /\+ job ahead .*Plan: 1 to create, 1 unchanged/s);
}

async function ownUser(project: Project): Promise<void> {
  const importAs = async (user: string): Promise<string> => {
    project.write("cron", `@yearly ${user} id -un\n`);
    const { stdout, stderr } = await project.pawl("job", "import", join(project.path, "cron"), "--dry-run", "--user-column", "--node", "a");
    return stdout + stderr;
  };
  assert.match(await importAs(userInfo().username), /1 new/);
  assert.match(await importAs("someone"), new RegExp(`it ran as someone, but a runs commands as ${userInfo().username}`));
}

async function crontab(project: Project): Promise<void> {
  const file = join(project.path, "crontab");
  const flags = ["--tz", "UTC", "--seconds", "--node", "a"];
  project.write("crontab", "@reboot echo up\n30 0 0 1 1 * echo yearly\n");
  assert.match((await project.pawl("job", "import", file, ...flags)).stdout, /submitted 2/);
  assert.match((await project.pawl("job", "import", file, ...flags)).stdout, /unchanged 2/);
  assert.match(await project.apply(1, "--yes", ...flags), /add --adopt/);
  assert.match(await project.apply(0, "--yes", "--adopt", ...flags), /Plan: 2 to adopt unchanged\./);
  await project.apply(0, "--check", ...flags);
  // Applying the same crontab line for machine "b" must not move the job away from machine "a".
  assert.match(await project.apply(2, "--yes", ...flags.with(-1, "b")), /already runs on a/);
  for await (const job of project.client.jobs.list({ prefix: "echo" })) assert.equal(job.last_run, null, job.job_id);
  const { code, stderr } = await project.pawl("apply", "-", "--name", "crontab", "--yes", "--prune=9");
  assert.deepEqual([code, stderr], [2, "standard input has no entries\npawl: 1 problem; nothing was changed\n"]);
}

async function namespaces(project: Project): Promise<void> {
  const { client, env } = project;
  const team = { ...env, PAWL_TOKEN: (await client.tokens.add({ name: "team", grants: ["admin@team"] })).token ?? "" };
  project.has(yearly("ours"), { job_id: "ours-told", ...http, alert: { on: ["failed"] } });
  project.env = team;
  await runImport(project, 0);
  assert.match(await runImport(project, 0), /unchanged 2/);
  project.env = env;
  assert.match(await runImport(project, 1, "--update"), /namespace: can't be changed/);
  project.has({ job_id: "ours-told", namespace: "team", ...http, alert: { on: ["failed"] } });
  assert.match(await runImport(project, 1, "--update"), /alert.match.namespace: the alert covers only team/);
  project.has(yearly("ours"), { job_id: "ours-told", ...http, alert: { on: ["failed"] } });
  assert.match(await project.apply(1, "--yes", "--adopt"), /job ours: namespace: the job is in team, .*nothing was changed/s);
  project.env = team;
  await project.apply(0, "--yes", "--adopt");
  project.env = env;
  project.has({ job_id: "ours-told", namespace: "team", ...http, alert: { on: ["missed"] } });
  assert.match(await project.apply(1, "--yes"), /alert.match.namespace: the alert covers only team.*nothing was changed/s);
  project.has(yearly("ours", { owner: "anna" }));
  assert.match(await project.apply(1, "--yes"), /job ours: namespace: the job is in team, .*nothing was changed/s);
}

async function olderExport(project: Project): Promise<void> {
  const line = async (id: string, state: object): Promise<object> => ({ ...definitionOf(await project.client.jobs.get(id)), ...state });
  const copies = { total: 1, completed: 0, text: "1 node, no runs yet" };
  project.has(await line("applied", { managed_by: "applied", skips: [], warning: "exit code 1" }), await line("applied-1", { copies }));
  assert.match(await runImport(project, 0), /unchanged 2/);
  project.has(yearly("typed", { managed_by: "applied" }));
  assert.match(await runImport(project, 1), /managed_by: unknown field/);
}

test("import and apply, with placement, inputs and codes", async (t) => {
  const {
    nodes: [node],
    client,
    folder,
  } = await layOut(t, ["a"], "[shell]\nenabled = true\n");
  assert.ok(node);
  node.start();
  await node.ready();
  const project = (name: string): Project => new Project(folder, name, node, client);
  await t.test("an apply sets, changes and removes each field", () => appliedFields(project("applied")));
  await t.test("so does an import with --update", () => importedFields(project("imported")));
  await t.test("an export round-trips them, without copies or state", () => exported(project("exported")));
  await t.test("so does the export of an older command line", () => olderExport(project("older")));
  await t.test("a job without a namespace stays in its team's", () => namespaces(project("team")));
  await t.test("an apply refuses words that depend on the clock", () => words(project("words")));
  await t.test("--node places jobs, and leaves queues and calendars alone", () => flagsAndSettings(project("flags")));
  await t.test("an apply never breaks a chain for a job that runs on every node", () => chainsAndEveryNode(project("chains")));
  await t.test("a dry run knows that no job can run after one on every node", () => chainOnEveryNode(project("dry")));
  await t.test("H25d: a one-shot that ran on every node doesn't run again once it is deleted", () => tidiedUp(project("tidied")));
  await t.test("a line of the user that runs commands needs no --run-as", () => ownUser(project("user")));
  await t.test("an imported crontab is adopted, and @reboot doesn't run", () => crontab(project("crontab")));
});
