// Tests that the CLI accepts what people are used to typing in other tools: synonyms, unquoted cron expressions, and several job names at
// once.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import { commandNames } from "../../src/cli/parser/command-groups.ts";
import { optionSections } from "../../src/cli/parser/help.ts";
import { hints, nouns, phrases } from "../../src/cli/parser/rewrite-args.ts";
import { fakeServer, folder, ranWith, type Canned } from "./helpers.ts";

/** Returns a function that runs a command line against a server with no jobs, and captures its requests and output. */
async function sender(t: TestContext): Promise<(line: string) => Promise<{ code: number; stderr: string; asked: readonly unknown[] }>> {
  const { env, asked } = await fakeServer(t, { "GET /api/v1/jobs": { body: [] } });
  return async (line) => ({ ...(await ranWith(line.split(" "), { env })), asked: asked.splice(0) });
}

function refusal(status: number, code: string, detail: string, field?: string): Canned {
  return { status, body: { code, detail, field } };
}

test("plurals and synonyms do exactly what the real command does", async (t) => {
  const sent = await sender(t);
  const same = {
    "job ls": ["jobs", "job list", "jobs ls", "get jobs", "get job", "list cronjobs", "ps -a", "get jobs -A -o wide"],
    "job ls --json": ["jobs -o json", "-o json get jobs", "jobs --output=json", "job -ojson list", "--json jobs", "ls --format json"],
    "job ls --namespace a --label b=c": ["-n a get jobs -l b=c", "jobs -n=a --selector=b=c"],
    "job get x": ["job describe x", "get job x", "describe job/x", "inspect x", "job status x"],
    "job get jobs": ["job show jobs", "get job jobs"],
    "job pause cluster": ["pause cluster"],
    "job trigger x": ["job run x", "run x", "run job x"],
    "job rm x": ["job delete x", "delete job x", "jobs remove x", "delete job/x"],
    "job logs audit": ["logs audit"],
    "job rm --namespace a": ["job delete --namespace a"],
    "job logs x -f": ["logs -f x", "logs job/x --follow"],
    "job add --id x --cron @daily -- ls": ["create cronjob x --schedule=@daily -- ls", "job add --name x --cron @daily -- ls"],
    "job add --id x --at 1 --namespace a --json -- ls": ["--json -n a job add x --at 1 -- ls"],
    "cluster status": ["status", "get cluster", "cluster info"],
    "execution ls": ["runs", "run list", "get executions"],
    "execution get k3x9a2bq-7f": ["runs get k3x9a2bq-7f", "runs show k3x9a2bq-7f"],
    "execution logs k3x9a2bq-7f": ["runs logs k3x9a2bq-7f"],
    "execution wake k3x9a2bq-7f": ["runs wake k3x9a2bq-7f"],
    "job trigger logs database-backup": ["run logs database-backup"],
    "dead-letter ls": ["dlq list", "dead-letters"],
    "dead-letter show x": ["dead-letter get x"],
    "node ls": ["get nodes"],
    "queue set q --weight 2": ["queue update q --weight 2"],
    "secret rm s --namespace a": ["delete secret s -n a"],
  };
  for (const [real, others] of Object.entries(same)) {
    const expected = await sent(real);
    assert.ok(expected.asked.length > 0, real);
    for (const line of others) assert.deepEqual(await sent(line), expected, line);
  }
});

test("an option's value and everything after -- stay as typed", async (t) => {
  const { env, asked } = await fakeServer(t, {});
  const argv = ["curl", "-o", "json", "--name", "--cron", "0", "3", "*", "*", "*"];
  const ran = await ranWith(["job", "create", "--description", "-o", "--owner", "--name", "--at", "x", "--", ...argv], { env });
  assert.deepEqual(asked[0]?.body, { job_type: "shell", description: "-o", owner: "--name", schedule_time: "x", payload: { argv } });
  assert.match(ran.stderr, /^pawl: /, "and errors aren't JSON");
});

test("an ambiguous or destructive synonym sends nothing and gets a hint", async (t) => {
  const sent = await sender(t);
  const cases = {
    "job stop x": /pawl execution cancel.*pawl job pause.*pawl job rm/,
    "kill x": /pawl execution cancel/,
    "rm x": /pawl job rm JOB/,
    "delete jobs --namespace a": /specify the jobs to delete.*: pawl job rm --namespace a\n/,
    "job rm -n a": /unknown option '-n'/,
    "job pause -l a=b": /unknown option '-l'/,
    "job rm -A": /unknown option '-A'/,
    "job rm -f x": /--running/,
    "secret create s": /pawl secret set/,
    "run -- echo hi": /pawl job add -- echo hi\n/,
    "jobs -o yaml": /expected json or table/,
    "job lgos x": /did you mean `pawl job logs`/,
    "get node a": /`pawl node` has ls, drain/,
    "job add": /say what to run/,
    "delete cluster prod": /To remove a member/,
    "create cluster prod": /To add a member/,
    "start backup": /pawl job trigger/,
    "job add ls -la": /its options go after --/,
    "job add x --every 1h ./x.sh": /: pawl job add --every 1h --id x -- .\/x.sh\n/,
    "--json job add echo -- rm x": /the command goes after --/,
    "job add --cron @daily": /say what to run/,
    "job add --payload {}": /--payload needs --type/,
  };
  for (const [line, hint] of Object.entries(cases)) {
    const { code, stderr, asked } = await sent(line);
    assert.deepEqual([code, asked], [2, []], line);
    assert.match(stderr, hint, line);
  }
});

test("every synonym and hint leads to a command that exists, and hides none", async () => {
  const hinted = [...hints.values()].flat().flatMap((hint) => hint.match(/(?<=pawl )[a-z]+(?: (?!or\b)[a-z]+)?/g) ?? []);
  for (const meant of new Set([...[...phrases.values(), ...nouns.values()].flat(), ...hinted])) {
    const path = meant.split(" ").filter((word) => !word.startsWith("-"));
    assert.match((await ranWith(["help", ...path])).stdout, new RegExp(`^Usage: ${["pawl", ...path].join(" ")} `));
  }
  assert.deepEqual(
    [...phrases.keys(), ...hints.keys()].filter((typed) => commandNames.includes(typed)),
    [],
  );
});

test("help starts with what is common, lists everything once, and shows no synonyms", async () => {
  const help = async (...path: readonly string[]): Promise<string> => (await ranWith([...path, "--help"])).stdout;
  const root = await help();
  assert.match(root, /\nCommon commands:\n {2}dev .*\n[^]*\nOther commands:\n[^]*\n {2}licenses [^]*\nExamples:/);
  for (const name of commandNames.filter((each) => !each.startsWith("_"))) assert.ok(root.includes(`\n  ${name} `), name);
  assert.doesNotMatch(await help("job"), /\|delete|^ {2}(list|run) /m);
  assert.match(root, /\nRepair commands.*\n {2}resync [^:]*\n {2}recover /);
  assert.match(await help("cluster"), /deployment commands:\n {2}init [^]*Membership commands:\n {2}add [^]*\n {2}remove /);
  assert.equal(await help("jobs"), await help("job"));
  for (const [path, sections] of Object.entries(optionSections)) {
    const text = await help(...path.split(" "));
    assert.deepEqual(
      text.match(/^\w.*:$/gm)?.filter((heading) => heading in sections),
      Object.keys(sections),
      path,
    );
    const flags = text.match(/^ {2}--[a-z-]+/gm) ?? [];
    assert.equal(new Set(flags).size, flags.length, path);
  }
});

test("an unquoted cron expression is shown in quotes, whatever the shell made of it", async (t) => {
  const before = process.cwd();
  t.after(() => process.chdir(before));
  const quoted = (text: string): string => `pawl: put the expression in quotes: ${text}\n`;
  const whole = "pawl: put the schedule in quotes after --cron, and the command after --: pawl job add";
  const cases = {
    "job add --cron 0 3 * * * -- true": quoted('--cron "0 3 * * *"'),
    "job add --cron * * * * * --id a /bin/true": quoted('--cron "* * * * *"'),
    "job update a --cron=*/5 9-17 * * MON-FRI": quoted('--cron "*/5 9-17 * * MON-FRI"'),
    "job add --schedule @every 5m -- true": quoted('--cron "@every 5m"'),
    "job add --cron 0 3 -- true": 'pawl: put the expression in quotes, with all 5 fields, as in: --cron "0 3 * * *"\n',
    "job add --cron '0 3 * * * /bin/backup'": 'pawl: put only the schedule in the quotes: --cron "0 3 * * *" -- COMMAND\n',
    "schedule next 0 9 * * 1-5 --tz UTC": quoted('"0 9 * * 1-5"'),
    "schedule preview * * * * * *": quoted('"* * * * * *"'),
    "job add 0 3 * * * /bin/backup now": `${whole} --cron '0 3 * * *' -- /bin/backup now\n`,
    "job add '0 3 * * * a > b'": `${whole} --cron '0 3 * * *' -- sh -c 'a > b'\n`,
  };
  for (const files of [[], ["notes"], ["My File.txt", "a", "B", "2026", ".hidden", "@x"]]) {
    process.chdir(folder(t));
    for (const name of files) writeFileSync(join(".", name), "");
    const script = Object.keys(cases)
      .map((line) => `printf '%s\\t' ${line}; echo`)
      .join("\n");
    const lines = spawnSync("sh", ["-c", script], { encoding: "utf8" }).stdout.split("\t\n");
    for (const [at, stderr] of Object.values(cases).entries()) {
      assert.deepEqual(await ranWith(lines[at]?.split("\t") ?? []), { code: 2, stdout: "", stderr }, lines[at]);
    }
  }
});

test("a command that needs a shell is added with a warning", async (t) => {
  const { env } = await fakeServer(t, { "POST /api/v1/jobs": { status: 201, body: { status: "submitted", job_id: "a" } } });
  assert.match((await ranWith(["job", "add", "--", "date > log"], { env })).stderr, /pawl job update a -- sh -c 'date > log'\n$/);
});

test("several names: a refused job doesn't stop the rest, a failing cluster does, and the last line says which", async (t) => {
  const triggered = (id: string): Canned => ({ body: { status: "triggered", job_id: id } });
  const { env, asked } = await fakeServer(t, {
    "POST /api/v1/jobs/a/trigger": triggered("a"),
    "POST /api/v1/jobs/c/trigger": triggered("c"),
    "POST /api/v1/jobs/b/trigger": refusal(404, "not_found", "there is no job b"),
    "POST /api/v1/jobs/d/trigger": refusal(401, "unauthorized", "log in"),
  });
  const trigger = (...words: readonly string[]): ReturnType<typeof ranWith> => ranWith(["job", "trigger", ...words], { env });
  assert.deepEqual(await trigger("a", "c", "a"), { code: 0, stdout: "triggered a\ntriggered c\n", stderr: "" });
  assert.equal(asked.length, 2);
  const stderr = "pawl: there is no job b\ntriggered 2 of 3 jobs; failed: b\n";
  assert.deepEqual(await trigger("a", "b", "c"), { code: 4, stdout: "triggered a\ntriggered c\n", stderr });
  assert.match((await trigger("a", "d", "c")).stderr, /\ntriggered 1 of 3 jobs; failed: d; not attempted: c\n$/);
  const error = { code: "not_found", message: "there is no job b", outcome: "rejected" };
  assert.deepEqual(JSON.parse((await trigger("a", "b", "--json")).stdout), [triggered("a").body, { job_id: "b", error }]);
  assert.deepEqual(JSON.parse((await trigger("a", "--json")).stdout), triggered("a").body);
  for (const verb of ["pause", "resume", "rm", "redrive"]) {
    assert.match((await ranWith(["job", verb, "x", "y"], { env })).stderr, / 0 of 2 jobs; failed: x, y\n$/, verb);
  }
});
