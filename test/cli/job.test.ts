// What is sent for each command line of `pawl job` and `pawl execution`.

import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { durationText, isoOfInterval, roughDuration, typedDuration } from "../../src/cli/durations.ts";
import { limits } from "../../src/limits.ts";
import fc from "../support/fc.ts";
import { fakeServer, folder, ranWith } from "./helpers.ts";

const now = "2026-11-21T09:30:00.000Z";

test("what a list is about is the server's to judge", async (t) => {
  const server = await fakeServer(t, { "GET /api/v1/jobs": { body: [] } });
  const filter = ["--last-status", "failed", "--namespace", "reports", "--prefix", "etl-", "--label", "team=a"];
  const { code, stdout } = await ranWith(["job", "ls", ...filter], { env: server.env });
  assert.deepEqual([code, stdout], [0, "none\n"]);
  assert.equal(server.asked[0]?.url, "/api/v1/jobs?last_status=failed&namespace=reports&prefix=etl-&label=team%3Da&limit=51&recent=8");
});

test("job add: flags become the body of the API", async (t) => {
  const cases: readonly (readonly [string[], object])[] = [
    [["--type", "noop"], { job_type: "noop", schedule_time: now }],
    [["--type", "noop", "--namespace", "reports"], { job_type: "noop", schedule_time: now, namespace: "reports" }],
    [["--id", "a", "--cron", "*/5 * * * * *", "--tz", "Europe/Berlin", "--dst-gap", "skip", "--type", "noop"],
      { job_id: "a", job_type: "noop", schedule: { cron: "*/5 * * * * *", timezone: "Europe/Berlin", dst: { gap: "skip" } } }],
    [["--every", "1h30m", "--url", "https://a.example/", "--method", "post", "--header", "X-A: b:c", "--body", "hi"],
      {
        job_type: "http", schedule: { every: "PT1H30M" },
        payload: { url: "https://a.example/", method: "POST", headers: { "X-A": "b:c" }, body: "hi" },
      }],
    [["--in", "10s", "--", "echo", "--json", "x"],
      { job_type: "shell", payload: { argv: ["echo", "--json", "x"] }, schedule_time: "2026-11-21T09:30:10.000Z" }],
    [["--image", "ghcr.io/acme/resize:3", "--", "resize", "--all"],
      { job_type: "container", payload: { image: "ghcr.io/acme/resize:3", command: ["resize", "--all"] }, schedule_time: now }],
    [["--stdin", "a b", "--", "cat"], { job_type: "shell", payload: { argv: ["cat"], stdin: "a b" }, schedule_time: now }],
    [["--at", "2026-12-01T00:00:00Z", "--type", "t", "--payload", '{"a":1}', "--priority", "high", "--label", "x=y=z", "--label", "w=v"],
      { job_type: "t", payload: { a: 1 }, schedule_time: "2026-12-01T00:00:00Z", priority: "high", labels: { x: "y=z", w: "v" } }],
    [["--type", "t", "--max-attempts", "3", "--retry-delay", "500ms", "--timeout", "PT1M", "--tag", "eu", "--at-most-once", "--paused",
      "--overlap", "allow", "--misfire", "skip"],
      {
        job_type: "t", schedule_time: now, retry: { max_attempts: 3, initial_delay: "PT0.5S" }, timeout: "PT60S",
        placement: { tags: ["eu"] }, delivery: "at_most_once", paused: true, overlap: "allow", misfire: { policy: "skip" },
      }],
  ];
  for (const [flags, body] of cases) {
    const server = await fakeServer(t, { "POST /api/v1/jobs": { status: 201, body: { status: "submitted", job_id: "made" } } });
    const ran = await ranWith(["job", "add", ...flags], { env: server.env });
    assert.deepEqual(ran, { code: 0, stdout: "submitted made\n", stderr: "" }, flags.join(" "));
    assert.deepEqual(server.asked[0]?.body, body);
  }
});

test("job add: a file, standard input and the flags beside them (J1)", async (t) => {
  const dir = folder(t);
  const server = await fakeServer(t, { "POST /api/v1/jobs": { status: 201, body: { status: "submitted", job_id: "x" } } });
  const text = JSON.stringify({ job_type: "noop", schedule: { every: "PT1S" }, priority: "low", payload: 0 });
  writeFileSync(join(dir, "job.json"), text);
  writeFileSync(join(dir, "payload.json"), "[1]");
  const file = await ranWith(["job", "add", "--file", join(dir, "job.json"), "--priority", "high"], { env: server.env });
  const argv = ["job", "add", "--file", "-", "--payload", `@${join(dir, "payload.json")}`, "--json"];
  const input = await ranWith(argv, { env: server.env, input: text });
  assert.deepEqual([file.code, JSON.parse(input.stdout)], [0, { status: "submitted", job_id: "x" }]);
  const common = { job_type: "noop", schedule: { every: "PT1S" } };
  const bodies = server.asked.map(({ body }) => body);
  assert.deepEqual(bodies, [{ ...common, priority: "high", payload: 0 }, { ...common, priority: "low", payload: [1] }]);
});

test("job add: files of a body as curl takes them, several tags in one word, parts of what a file has", async (t) => {
  const dir = folder(t);
  writeFileSync(join(dir, "body.txt"), '{"a": 1}\n');
  const call = { url: "http://a.example/", headers: { a: "b" }, method: "PUT" };
  const schedule = { cron: "0 9 * * *", timezone: "Europe/Berlin" };
  const file = { job_type: "http", schedule, payload: call, labels: { a: "1" }, retry: { jitter: 0 } };
  writeFileSync(join(dir, "job.json"), JSON.stringify(file));
  const cases: readonly (readonly [string[], object])[] = [
    [["--url", "http://a.example/", "--body", `@${join(dir, "body.txt")}`, "--at", now],
      { job_type: "http", payload: { url: "http://a.example/", body: '{"a": 1}\n' }, schedule_time: now }],
    [["--type", "noop", "--tag", "eu, gpu", "--tag", "big", "--at", now],
      { job_type: "noop", placement: { tags: ["eu", "gpu", "big"] }, schedule_time: now }],
    [["--file", join(dir, "job.json"), "--tz", "UTC", "--label", "b=2", "--max-attempts", "2", "--method", "post"],
      {
        ...file, schedule: { cron: "0 9 * * *", timezone: "UTC" }, labels: { a: "1", b: "2" }, retry: { jitter: 0, max_attempts: 2 },
        payload: { ...call, method: "POST" },
      }],
    [["--file", join(dir, "job.json"), "--in", "1s"], { ...file, schedule: undefined, schedule_time: "2026-11-21T09:30:01.000Z" }],
  ];
  for (const [flags, body] of cases) {
    const server = await fakeServer(t, {
      "POST /api/v1/jobs": { status: 201, body: { status: "submitted", job_id: "x" } },
      "GET /api/v1/nodes": { body: [{ tags: ["eu", "gpu"] }] },
    });
    const ran = await ranWith(["job", "add", ...flags], { env: server.env });
    assert.deepEqual(server.asked[0]?.body, JSON.parse(JSON.stringify(body)), ran.stderr);
    const note = "no node has all of the tags eu, gpu, big: the job waits until a matching node joins; " +
    "`pawl node ls` shows each node's tags\n";
    assert.equal(ran.stderr, flags.includes("--tag") ? note : "");
  }
});

test("job add says when the job runs next, in its zone", async (t) => {
  const told = async (next: string, zone: string): Promise<string> => {
    const headers = { "pawl-next-run": next, "pawl-timezone": zone };
    const server = await fakeServer(t, { "POST /api/v1/jobs": { status: 201, headers, body: { status: "submitted", job_id: "x" } } });
    const ran = await ranWith(["job", "add", "--type", "noop"], { env: server.env });
    assert.equal(ran.stdout, "submitted x\n");
    return ran.stderr;
  };
  const monday = await told("2026-11-23T08:00:00.000Z", "Europe/Berlin");
  assert.equal(monday, "runs next at Mon 2026-11-23 09:00:00 Europe/Berlin, in 1 d 22 h\n");
  assert.equal(await told("2026-11-21T09:32:03.000Z", "Mars/Olympus"), "runs next at 2026-11-21 09:32:03Z, in 2 min 3 s\n");
  assert.equal(await told(now, "UTC"), "runs now\n");
});

test("words before -- are refused with the line that was meant", async () => {
  const cases: readonly (readonly [string[], string])[] = [
    [["job", "add", "x", "http://127.0.0.1:9/a", "--every", "1m"], "pawl job add --every 1m --id x --url http://127.0.0.1:9/a"],
    [["job", "add", "--in", "1s", "echo", "it's on"], "pawl job add --in 1s -- echo 'it'\\''s on'"],
    [["job", "add", "echo", "--", "a"], "pawl job add -- echo a"],
    [["job", "update", "r", "http://127.0.0.1:9/a"], "pawl job update r --url http://127.0.0.1:9/a"],
  ];
  for (const [argv, line] of cases) {
    const ran = await ranWith(argv, { env: { PAWL_SERVER: "127.0.0.1:1", PAWL_TOKEN: "x" } });
    assert.deepEqual([ran.code, ran.stderr.endsWith(`: ${line}\n`)], [2, true], ran.stderr);
  }
});

test("flags that contradict each other are refused before anything is sent", async () => {
  const cases: readonly (readonly [string[], RegExp])[] = [
    [["--cron", "* * * * *", "--every", "2s"], /only one of --cron and --every/],
    [["--url", "http://a", "--payload", "{}"], /only one of --payload, --url and a command/],
    [["--method", "GET"], /--method, --header and --body need --url/],
    [["--stdin", "x"], /--stdin needs a command after --/],
    [["--stdin", "x", "--url", "http://a"], /only one of --payload, --url and a command/],
    [["--tz", "UTC"], /need --cron/],
    [["--anchor", "2026-11-21T00:00:00Z"], /--anchor needs --every/],
    [["--every", "soon"], /--every: expected a duration like 10s/],
    [["--payload", "{"], /--payload is not valid JSON/],
    [["--file", "/nonexistent/job.json"], /cannot be read \(ENOENT\)/],
    [["--label", "x"], /--label: expected name=value, got "x"/],
    [["--max-attempts", "few"], /--max-attempts: expected a number/],
  ];
  for (const [flags, message] of cases) {
    const ran = await ranWith(["job", "add", ...flags], { env: { PAWL_SERVER: "127.0.0.1:1", PAWL_TOKEN: "x" } });
    assert.equal(ran.code, 2, flags.join(" "));
    assert.match(ran.stderr, message);
  }
});

const present = {
  job_id: "a", job_type: "http", status: "scheduled", revision: 7, schedule_time: "2026-11-22T06:00:00.000Z",
  schedule: { cron: "0 7 * * *", timezone: "Europe/Berlin", dst: { gap: "skip", overlap: "first" } },
  labels: { team: "b", "app.kubernetes.io/name": "x" }, priority: "medium", timeout: "PT1H",
  retry: { max_attempts: 3, backoff: "fixed", initial_delay: "PT9S", max_delay: "PT10S", multiplier: 2, jitter: 0.5 },
  misfire: { policy: "skip", within: "PT1M", max: 100 }, placement: { tags: ["eu"], mode: "any" },
  payload: { url: "http://a.example/", method: "POST", headers: { "X-Team": "b", accept: "*/*" }, body: "hi" },
};

test("job update changes what is named, and keeps the rest of it", async (t) => {
  const { payload, labels, retry, schedule } = present;
  const cases: readonly (readonly [string[], object])[] = [
    [["--cron", "0 8 * * *"], { schedule: { ...schedule, cron: "0 8 * * *" } }],
    [["--tz", "Europe/Paris"], { schedule: { ...schedule, timezone: "Europe/Paris" } }],
    [["--every", "1m"], { schedule: { every: "PT1M" } }],
    [["--every", "2 weeks"], { schedule: { every: "P2W" } }],
    [["--every", "day"], { schedule: { every: "P1D" } }],
    [["--max-attempts", "5"], { retry: { ...retry, max_attempts: 5 } }],
    [["--retry-delay", "1m"], { retry: { max_attempts: 3, backoff: "fixed", initial_delay: "PT60S", multiplier: 2, jitter: 0.5 } }],
    [["--misfire", "fire_all"], { misfire: { ...present.misfire, policy: "fire_all" } }],
    [["--tag", "gpu"], { placement: { tags: ["gpu"], mode: "any" } }],
    [["--label", "team=a"], { labels: { ...labels, team: "a" } }],
    [["--url", "http://b.example/"], { payload: { ...payload, url: "http://b.example/" } }],
    [["--header", "x-team: a", "--method", "put"], { payload: { ...payload, method: "PUT", headers: { "x-team": "a", accept: "*/*" } } }],
    [["--unset", "labels.app.kubernetes.io/name", "--unset", "payload.headers.accept", "--unset", "timeout", "--unset", "schedule.dst.gap"],
      {
        labels: { team: "b" }, payload: { ...payload, headers: { "X-Team": "b" } }, timeout: null,
        schedule: { ...schedule, dst: { gap: null, overlap: "first" } },
      }],
    [["--", "true"], { job_type: "shell", payload: { argv: ["true"] } }],
  ];
  for (const [flags, body] of cases) {
    const server = await fakeServer(t, {
      "GET /api/v1/jobs/a": { body: present }, "GET /api/v1/nodes": { body: [] },
      "PUT /api/v1/jobs/a": { body: { status: "updated", job_id: "a" } },
    });
    const ran = await ranWith(["job", "update", "a", ...flags], { env: server.env });
    assert.equal(ran.stdout, "updated a\n", `${flags.join(" ")}: ${ran.stderr}`);
    const put = server.asked.find(({ method }) => method === "PUT");
    assert.deepEqual([put?.body, put?.condition], [body, '"7"'], flags.join(" "));
  }
});

test("job update changes the image or the command of a container, and keeps the rest", async (t) => {
  const payload = { image: "tool:1", command: ["a"], env: { A: "b" } };
  const cases: readonly (readonly [string[], object])[] = [
    [["--image", "tool:2"], { ...payload, image: "tool:2" }],
    [["--container-user", "app", "--template", "big"], { ...payload, user: "app", template: "big" }],
    [["--", "b", "c"], { ...payload, command: ["b", "c"] }],
  ];
  for (const [flags, changed] of cases) {
    const server = await fakeServer(t, {
      "GET /api/v1/jobs/a": { body: { ...present, job_type: "container", payload } },
      "PUT /api/v1/jobs/a": { body: { status: "updated", job_id: "a" } },
    });
    await ranWith(["job", "update", "a", ...flags], { env: server.env });
    assert.deepEqual(server.asked.find(({ method }) => method === "PUT")?.body, { payload: changed }, flags.join(" "));
  }
});

test("job update changes the command or its input, and keeps the other", async (t) => {
  const dir = folder(t);
  writeFileSync(join(dir, "in.txt"), "new\n");
  const payload = { command: "cat; date", env: { A: "b" }, stdin: "old" };
  const cases: readonly (readonly [string[], object])[] = [
    [["--stdin", `@${join(dir, "in.txt")}`], { ...payload, stdin: "new\n" }],
    [["--", "wc"], { argv: ["wc"], env: payload.env, stdin: "old" }],
    [["--unset", "payload.stdin"], { command: payload.command, env: payload.env }],
  ];
  for (const [flags, changed] of cases) {
    const server = await fakeServer(t, {
      "GET /api/v1/jobs/a": { body: { ...present, job_type: "shell", payload } },
      "PUT /api/v1/jobs/a": { body: { status: "updated", job_id: "a" } },
    });
    await ranWith(["job", "update", "a", ...flags], { env: server.env });
    assert.deepEqual(server.asked.find(({ method }) => method === "PUT")?.body, { payload: changed }, flags.join(" "));
  }
});

test("job update asks for nothing when what is named is whole; the revision of a file is its own condition", async (t) => {
  const dir = folder(t);
  writeFileSync(join(dir, "a.json"), JSON.stringify({ ...present, priority: "low" }));
  const server = await fakeServer(t, {
    "GET /api/v1/jobs/a": { body: present }, "PUT /api/v1/jobs/a": { body: { status: "updated", job_id: "a" } },
  });
  for (const flags of [["--priority", "low"], ["--file", join(dir, "a.json")]]) {
    await ranWith(["job", "update", "a", ...flags], { env: server.env });
  }
  assert.deepEqual(server.asked.map(({ method, body, condition }) => [method, body, condition]), [
    ["PUT", { priority: "low" }, undefined], ["GET", undefined, undefined], ["PUT", { ...present, priority: "low" }, undefined],
  ]);
});

test("the other changes and reads ask for what they say", async (t) => {
  const done = { body: { status: "done", job_id: "a" } };
  const server = await fakeServer(t, {
    "DELETE /api/v1/jobs/a": done, "POST /api/v1/jobs/a/pause": done, "POST /api/v1/jobs/a/resume": done,
    "POST /api/v1/jobs/a/trigger": { body: { status: "triggered", job_id: "a", execution_id: "c1-1" } },
    "POST /api/v1/executions/c1-1/cancel": { body: { status: "cancelling", execution_id: "c1-1" } },
    "GET /api/v1/executions/c1-1": { body: { execution_id: "c1-1" } }, "GET /api/v1/executions": { body: [] },
  });
  const lines = [
    ["job", "rm", "a"], ["job", "rm", "a", "--running"], ["job", "pause", "a"], ["job", "resume", "a"], ["job", "trigger", "a"],
    ["execution", "cancel", "c1-1"], ["execution", "get", "c1-1"], ["job", "history", "a", "--limit", "3"],
  ];
  const said: string[] = [];
  for (const argv of lines) said.push((await ranWith(argv, { env: server.env })).stdout.split("\n")[0] ?? "");
  assert.deepEqual(said, [
    "deleted a", "deleted a", "done a", "done a", "triggered a c1-1", "cancelling c1-1", "FIELD         VALUE", "none",
  ]);
  assert.deepEqual(server.asked.map(({ method, url }) => `${method} ${url.replace("/api/v1", "")}`), [
    "DELETE /jobs/a?running=leave", "DELETE /jobs/a?running=cancel", "POST /jobs/a/pause", "POST /jobs/a/resume", "POST /jobs/a/trigger",
    "POST /executions/c1-1/cancel", "GET /executions/c1-1", "GET /executions?job_id=a&limit=4",
    "GET /executions?limit=1000", "GET /jobs/a",
  ]);
});

test("job history shows what ran under an id before its job was deleted and made anew, or the way to it", async (t) => {
  const run = (id: string, job: string, day: number) => ({
    execution_id: id, job_id: job, scheduled_at: `2026-11-0${day}T00:00:00.000Z`, status: "completed", attempt: 1,
  });
  const all = [run("c-5", "a", 5), run("c-4", "b", 4), run("c-3", "a", 3), run("c-2", "b", 2)];
  const pages = (last: number) => (url: string) => {
    const query = new URL(url, "http://a").searchParams;
    if (query.has("job_id")) return { body: all.slice(0, 1) };
    const at = Number(query.get("cursor") ?? 0);
    const link = `<${url.split("?")[0]}?cursor=${at + 1}>; rel="next"`;
    return { body: at === 0 ? all : [], headers: at < last ? { link } : {} };
  };
  const told = async (last: number, ...flags: readonly string[]) => {
    const server = await fakeServer(t, { "GET /api/v1/executions": pages(last) });
    const ran = await ranWith(["job", "history", "a", ...flags], { env: server.env });
    return { ids: ran.stdout.match(/c-\d/g), note: ran.stderr, asked: server.asked.map(({ url }) => url) };
  };
  const small = await told(0);
  assert.deepEqual([small.ids, small.note], [["c-5", "c-3"], ""]);
  assert.match(small.asked[1] ?? "", /\?to=2026-11-05T00%3A00%3A00.001Z&limit=1000$/);
  const large = await told(9);
  assert.deepEqual([large.ids, large.asked.length], [["c-5", "c-3"], 1 + limits.historyLooksMax]);
  assert.match(large.note, /^there may be more runs, from deleted jobs with this id: `pawl job history a --earlier` /);
  const whole = await told(9, "--earlier");
  assert.deepEqual([whole.ids, whole.note, whole.asked.length], [["c-5", "c-3"], "", 11]);
  assert.deepEqual((await told(9, "--json")).ids, ["c-5"], "programs get what they always got");
  assert.deepEqual((await told(9, "--limit", "1")).asked.length, 2);
});

test("durations as people type them", () => {
  const typed = {
    "500ms": 500, "10s": 10_000, "1h30m": 5_400_000, "2d": 172_800_000, "1.5s": 1500, "PT90M": 5_400_000, "p1d": 86_400_000, "10 s": 10_000,
    "1 h 30 min": 5_400_000, "2w": 1_209_600_000, "2 weeks": 1_209_600_000, "90 minutes": 5_400_000, "1hour 30mins": 5_400_000,
  };
  for (const [text, ms] of Object.entries(typed)) assert.equal(typedDuration(text, "--in"), ms, text);
  const bad = ["", "10", "s", "-1s", "1m2", "2 fortnights", "weeks"];
  for (const text of bad) assert.throws(() => typedDuration(text, "--in"), /--in: expected/, text);
});

test("what only cron can say is named where an interval is typed", () => {
  const named = { "1 month": "@monthly", "year": "@yearly", "Monday": "0 9 * * MON" };
  for (const [text, cron] of Object.entries(named)) {
    assert.throws(() => isoOfInterval(text, "--every"), { message: `--every: "${text}" has no fixed length; use --cron "${cron}"` });
  }
});

test("durations as people read them: exactly, so that they can be typed back, or as closely as it matters", async () => {
  await fc.assert(fc.property(fc.nat(1_000_000_000), (ms) => assert.equal(typedDuration(durationText(ms), "--in"), ms)));
  const rough = [4.4, -12, 999.6, 2_345, 59_999, 123_456, 7_205_000, 10_980_000, 219_914_216_158, 0].map(roughDuration);
  assert.deepEqual(rough, ["4 ms", "-12 ms", "1 s", "2.3 s", "59.9 s", "2 min 3 s", "2 h", "3 h 3 min", "2545 d 7 h", "0 ms"]);
});

const dueNow = { "pawl-next-run": now, "pawl-timezone": "UTC" };

test("commands that make a job run say what holds it back, and not that it runs now", async (t) => {
  const pause = { reason: "paused", text: "the cluster is paused by alice", next_step: "`pawl cluster resume` ends the pause" };
  const done = { body: { status: "done", job_id: "x" } };
  const server = await fakeServer(t, {
    "POST /api/v1/jobs": { ...done, status: 201, headers: dueNow },
    "POST /api/v1/jobs/x/trigger": done,
    "POST /api/v1/jobs/x/resume": done,
    "PUT /api/v1/jobs/x": done,
    "GET /api/v1/jobs/x/why": { body: { blocked_by: [pause] } },
  });
  for (const argv of [["add", "--type", "noop"], ["trigger", "x"], ["resume", "x"], ["update", "x", "--queue", "etl"]]) {
    const { stderr } = await ranWith(["job", ...argv], { env: server.env });
    assert.equal(stderr, "it can't start while the cluster is paused by alice\n`pawl cluster resume` ends the pause\n", argv[0]);
  }
});

test("job add doesn't say that a job runs now when it has to wait", async (t) => {
  const server = await fakeServer(t, {
    "POST /api/v1/jobs": { status: 201, headers: dueNow, body: { status: "submitted", job_id: "x" } },
    "GET /api/v1/jobs/x/why": { body: { blocked_by: [], waiting_for: { reason: "slot", text: "no free slot: 1 of 1 are taken" } } },
  });
  const { stderr } = await ranWith(["job", "add", "--type", "noop"], { env: server.env });
  assert.equal(stderr, "due now, but waits: no free slot: 1 of 1 are taken\n");
});
