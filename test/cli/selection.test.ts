// Every command selects jobs with the same flags, and no spelling or older server widens a change.

import assert from "node:assert/strict";
import { test } from "node:test";
import { refusalText } from "../../src/cli/format/error-messages.ts";
import { fakeServer, NOW_MS, ranWith, type Canned } from "./helpers.ts";

const operations = ["pause", "resume", "trigger", "wake", "redrive", "rm"].map((name) => `job ${name}`);
const letters = ["dead-letter redrive", "dead-letter aside --reason r"];
const changes = [...operations, ...letters, "job backfill --from 1h"];

test("each common filter reaches the server in every request of every command", async (t) => {
  const { env, asked } = await fakeServer(t, {});
  const filters = { "--type ": "job_type", "--queue ": "queue", "--namespace ": "namespace", "--prefix ": "prefix", "--search ": "search" };
  for (const command of [...changes, "job ls", "job export", "dead-letter ls", "dead-letter ls --count"]) {
    for (const [flag, name] of Object.entries({ ...filters, "--label k=": "label", "--select k=": "label" })) {
      const line = `${command} ${flag}wanted`;
      await ranWith(line.split(" "), { env });
      assert.ok(asked.length > 0, line);
      for (const each of asked.splice(0)) assert.match(JSON.stringify(each), new RegExp(`${name}[^,&]*wanted`), line);
    }
  }
});

test("a selection that could be wider than was meant sends nothing", async (t) => {
  const { env, asked } = await fakeServer(t, {});
  const lines = [
    ...letters.flatMap((command) =>
      [
        "--prefix=",
        "--namespace=",
        "--type a --error=",
        "--skip-paused",
        "--skip-children",
        "--all --skip-children --only-children",
        "--error a",
        "--all --namespace=",
        "--type a --type b",
      ].map((flags) => `${command} ${flags}`),
    ),
    ...changes.map((command) => `${command} named --label a=1`),
    ...["--label a", "--label=", "--label a=1 --label a=2", "--match a"].map((flags) => `job rm ${flags}`),
    "job redrive --error a",
    "job redrive named --error a",
    "job backfill --from 1h --type=",
  ];
  for (const line of lines) assert.deepEqual([(await ranWith(line.split(" "), { env })).code, asked], [2, []], line);
});

test("a request that an old server refuses isn't sent again, and the message says to upgrade the members", async (t) => {
  const unknown = (field: string): Canned => ({ status: 400, body: { code: "invalid", field, detail: `${field}: unknown field` } });
  const { env, asked } = await fakeServer(t, {
    "GET /api/v1/auth/me": { body: { version: "0.7.0" } },
    "POST /api/v1/erasures": unknown("dry_run"),
    "GET /api/v1/dead-letters": unknown("paused"),
    "GET /api/v1/cluster/backup": (url) => (url.includes("?") ? unknown("consistency") : { text: "stale" }),
    "GET /api/v1/counts/jobs": { status: 404, body: { code: "not_found", detail: "there is no /api/v1/counts/jobs" } },
  });
  const stderr = "pawl: the server runs Pawl 0.7.0, but 0.8.0 or later is needed; upgrade the members first\n";
  for (const line of ["job erase --prefix a --dry-run", "dead-letter redrive --all --skip-paused", "backup -", "job ls --count"]) {
    assert.deepEqual(await ranWith(line.split(" "), { env }), { code: 1, stdout: "", stderr }, line);
    assert.equal(asked.splice(0).filter(({ url }) => url !== "/api/v1/auth/me").length, 1, line);
  }
});

test("--from takes how long ago", async (t) => {
  const { env, asked } = await fakeServer(t, {});
  for (const command of ["execution ls", "job history a", "audit ls"]) {
    await ranWith(`${command} --from 1h`.split(" "), { env });
    assert.ok(decodeURIComponent(asked.pop()?.url ?? "").includes(`from=${new Date(NOW_MS - 3_600_000).toISOString()}`), command);
  }
});

test("advice follows an error's reason, whatever its wording", () => {
  for (const flag of ["force", "fresh", "restart", "retry"])
    assert.match(refusalText({ code: "conflict", reason: `needs_${flag}`, message: "no" }), new RegExp(`^no; .*--${flag}`));
  const message = "a is a workflow; say whether to resume or to start fresh";
  assert.match(refusalText({ code: "conflict", message, reason: "needs_steps" }), /--resume/);
  assert.equal(refusalText({ code: "conflict", message, reason: "newer" }), message);
});

test("a dry run of named jobs only looks them up, and says so", async (t) => {
  const job = { job_id: "a", status: "paused" };
  const { env, asked } = await fakeServer(t, { "GET /api/v1/jobs/a": { body: job } });
  for (const command of [...operations, "job rm --final --running --dependants", "job trigger --restart"]) {
    const { code, stdout, stderr } = await ranWith(`${command} missing a a --dry-run`.split(" "), { env });
    assert.deepEqual([code, stdout], [4, "selected a (paused)\n"], command);
    assert.match(stderr, /only looked up.*\nfound 1 of 2 jobs; failed: missing\n$/s);
    const one = await ranWith(`${command} a --dry-run --json`.split(" "), { env });
    assert.deepEqual([one.code, JSON.parse(one.stdout)], [0, { job_id: "a", status: "selected", job_status: "paused", dry_run: true }]);
  }
  assert.ok(asked.every(({ method }) => method === "GET"));
});

test("a refused token's source is named, whatever the server's wording", async (t) => {
  const body = { type: "urn:pawl:problem:unauthorized", status: 401, code: "unauthorized", reason: "bad_token", detail: "no" };
  const { env } = await fakeServer(t, { "GET /api/v1/jobs": { status: 401, body } });
  const { error } = JSON.parse((await ranWith(["job", "ls", "--json"], { env })).stderr);
  assert.deepEqual([error.message, error.reason], ["no; the token came from PAWL_TOKEN", "bad_token"]);
});
