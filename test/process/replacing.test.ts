// Tests job replacement by `pawl apply` on a real node: what the plan detects, what a replaced job keeps, and repository checks.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { dirname } from "node:path";
import { test } from "node:test";
import { PawlError } from "../../src/base/errors.ts";
import { run } from "../../src/cli/program.ts";
import { StaleAnswers } from "../../src/cli/connect/stale-reads.ts";
import type { Io } from "../../src/cli/output.ts";
import { realSystem } from "../../src/system.ts";
import { listed } from "../support/listed.ts";
import { layOut, until } from "../support/processes.ts";
import { after, Project, yearly } from "./project.ts";

async function refusedInThePlan(project: Project): Promise<void> {
  const { client } = project;
  await client.namespaces.set("full", { jobs_max: 1 });
  await client.jobs.submit({ job_id: "filler", job_type: "noop", namespace: "full", schedule: { cron: "0 0 1 1 *" } });
  project.has(yearly("up"), after("down", "up"), yearly("lone"));
  await project.apply(0, "--yes");
  const large = { every_node: true, namespace: "other", payload: { data: "x".repeat(40_000) } };
  const cases: readonly (readonly [up: object, lone: object, said: RegExp])[] = [
    [{ namespace: "full" }, {}, /job up: the namespace full has room for 0 more jobs, and this plan adds 1/],
    [{}, large, /job lone: .*a job that runs on every node can have up to/],
  ];
  for (const [up, lone, said] of cases) {
    project.has(yearly("up", up), after("down", "up"), yearly("lone", lone));
    const refusal = new RegExp(`${said.source}[^]*nothing was changed`);
    for (const flag of ["--dry-run", "--yes"]) assert.match(await project.apply(1, flag), refusal);
    const statuses = [...(await client.jobs.find(["up", "down", "lone"])).values()].map(({ status }) => status);
    assert.deepEqual(statuses.toSorted(), ["scheduled", "scheduled", "waiting"]);
  }
  project.has({ namespace: "full", jobs_max: 2 }, yearly("up", { namespace: "full" }), after("down", "up"), yearly("lone"));
  assert.match(await project.apply(0, "--yes", "--adopt"), /deleting and then creating down; if this is interrupted/);
  await project.apply(0, "--check");
}

async function arrangements(project: Project): Promise<void> {
  const { client } = project;
  const alert = { job_id: "pager", job_type: "noop", alert: { on: ["failed"], match: { namespace: "a" } } };
  const counted = { job_id: "thrice", job_type: "noop", schedule: { every: "PT1S", max_executions: 3 } };
  const jobs = (namespace: string): object[] => [yearly("report"), alert, counted].map((job) => ({ ...job, namespace }));
  const runs = async (): Promise<number> =>
    (await listed(client.executions, { status: "completed" })).filter(({ job_id: id }) => id === "thrice").length;
  project.has(...jobs("a"));
  await project.apply(0, "--yes");
  await until("it has run", 30_000, async () => (await runs()) > 0);
  await client.jobs.pause("thrice");
  await project.pawl("job", "skip", "report");
  await project.pawl("alert", "mute", "pager", "1h");
  const arranged = async (): Promise<unknown[]> => [
    (await client.jobs.get("report")).skips,
    (await client.alerts.list()).find(({ job_id: id }) => id === "pager")?.muted_until,
  ];
  const before = await arranged();
  assert.ok(before.every(Boolean));
  project.has(...jobs("b"));
  const said = await project.apply(0, "--yes");
  assert.match(said, /job report \(replaced[^]*loses: any waiting run; overlap protection from a run in progress\n/);
  assert.deepEqual([await arranged(), (await client.jobs.get("report")).namespace], [before, "b"]);
  await client.jobs.resume("thrice");
  await until("it has finished", 30_000, async () => (await client.jobs.get("thrice")).status === "completed");
  assert.equal(await runs(), 3);
  project.has({ ...after("report", "first"), namespace: "b" }, yearly("first"));
  assert.match(await project.apply(0, "--dry-run"), /loses: 1 planned skip; any waiting run/);
}

/**
 * Uses up a namespace's job quota after `pawl apply` has made its plan. The command then deletes a job that it can't recreate. Checks that
 * the command reports the missing job.
 */
async function missingJobs(project: Project): Promise<void> {
  const { client } = project;
  project.has(yearly("head"), after("tail", "head"));
  await project.apply(0, "--yes");
  project.has(yearly("head", { namespace: "moved" }), { ...after("tail", "head"), namespace: "shrinking" });
  const shrink = async (): Promise<string> => {
    await client.jobs.submit({ job_id: "intruder", job_type: "noop", namespace: "shrinking", schedule: { cron: "0 0 1 1 *" } });
    await client.namespaces.set("shrinking", { jobs_max: 1 });
    return "y";
  };
  const { code, said } = await project.applyAsked(shrink);
  assert.match(said, /deleted and not yet created again[^\n]*\n {2}tail\n[^]*part of the plan may be applied/);
  assert.deepEqual([code === 0, (await client.jobs.get("head")).namespace], [false, "moved"]);
}

async function skipsOfOneNode(project: Project): Promise<void> {
  project.has(yearly("each", { every_node: true }));
  await project.apply(0, "--yes");
  project.has(yearly("each", { every_node: true, namespace: "moved" }));
  const cases = [
    [["each@a"], true],
    [["each@a", "--undo"], false],
    [["each"], false],
    [["each@a", "--undo"], true],
  ] as const;
  for (const [words, isLost] of cases) {
    assert.equal((await project.pawl("job", "skip", ...words)).code, 0);
    assert.equal((await project.apply(0, "--dry-run")).includes("loses: skips set or undone on 1 node"), isLost, words.join(" "));
  }
}

/**
 * Checks that `pawl apply` flushes its warning before it deletes any jobs. Otherwise, if the pipe were full and the process were killed,
 * the warning would be lost. Also checks that the command calls `outliveOutput`. Without that call, the process would exit with code 0 as
 * soon as the pipe closed.
 */
async function slowReader(project: Project): Promise<void> {
  project.has(yearly("front"), after("back", "front"));
  await project.apply(0, "--yes");
  project.has(yearly("front", { namespace: "moved" }), after("back", "front"));
  const seen = new Set<string>();
  const none = (): void => undefined;
  const readLate = async (done: () => void): Promise<void> => {
    seen.add(`note read with ${/\d to replace/.exec(await project.apply(0, "--dry-run"))?.[0]}`);
    done();
  };
  const io: Io = {
    stdout: { write: () => seen.add("plan") },
    stderr: { write: (_, done) => done && readLate(done) },
    env: { HOME: "/nonexistent", ...project.env },
    system: realSystem,
    input: () => assert.fail("nothing is asked"),
  };
  const parts = { onSignal: none, onInputEnd: none, exitNow: none, outliveOutput: () => void seen.add("outlives") };
  const code = await run(["apply", project.path, "--yes"], io, parts);
  assert.deepEqual([code, ...seen], [0, "outlives", "plan", "note read with 2 to replace"]);
}

function git({ path }: Project, ...words: readonly string[]): void {
  const who = ["-c", "user.name=Test", "-c", "user.email=test@example.com"];
  assert.equal(spawnSync("git", [...who, ...words], { cwd: dirname(path) }).status, 0);
}

async function repositories(ours: Project, theirs: Project): Promise<void> {
  for (const [project, id] of [
    [ours, "ours"],
    [theirs, "theirs"],
  ] as const) {
    project.env["PATH"] = process.env["PATH"] ?? "";
    project.has(yearly(id));
    for (const words of [["init"], ["add", "."], ["commit", "-m", id]]) git(project, ...words);
  }
  const applied = async (project: Project, ...flags: string[]): Promise<string> =>
    (await project.pawl("apply", project.path, ...flags)).stderr;
  await applied(theirs, "--yes");
  assert.match(await applied(ours, "--yes", "--prune=5"), /from a commit that this repository doesn't have.*nothing was changed/);
  assert.equal((await ours.client.jobs.get("theirs")).status, "scheduled");
  theirs.has(yearly("theirs", { owner: "not committed" }));
  await applied(theirs, "--yes");
  assert.match((await theirs.pawl("job", "history", "theirs", "--changes")).stdout, /commit \w{7,}-dirty/);
  const { token } = await ours.client.tokens.add({ name: "look", grants: ["viewer@*", "jobs:payload@*"] });
  theirs.env["PAWL_TOKEN"] = token ?? "";
  assert.match((await theirs.pawl("apply", theirs.path, "--check")).stdout, /^jobs: last applied at .* with uncommitted changes/);
}

test("pawl apply replaces jobs", async (t) => {
  const {
    nodes: [node],
    client,
    folder,
  } = await layOut(t, ["a"]);
  assert.ok(node);
  node.start();
  await node.ready();
  const project = (name: string): Project => new Project(folder, name, node, client);
  await t.test("not at all if the plan can tell that they don't fit", () => refusedInThePlan(project("room")));
  await t.test("with their skips, mutes and run counts, and names what is lost", () => arrangements(project("arranged")));
  await t.test("and names those that it left missing", () => missingJobs(project("missing")));
  await t.test("and names the skips of single nodes as lost", () => skipsOfOneNode(project("copies")));
  await t.test("only after the names of those that it deletes first have been written", () => slowReader(project("slow")));
  await t.test("only from the repository that owns the name", () => repositories(project("ours/jobs"), project("theirs/jobs")));
});

test("the loss of the majority doesn't hide what a command has done so far", () => {
  const message = "no majority confirmed the leader in time; try again; part of the plan may be applied";
  const error = new PawlError("no_quorum", message, { reason: "read_unconfirmed" });
  assert.match(String(new StaleAnswers({} as Io).explain(error)), /has no majority; part of the plan may be applied; /);
});
