// Tests importing Dkron jobs. A job is rejected unless its command, schedule and placement can all be preserved. Any other difference in
// behavior produces a note.

import assert from "node:assert/strict";
import { test } from "node:test";
import { isForeign } from "../../../src/cli/import/schedulers/detect.ts";
import { keepingBackground } from "../../../src/definition/background.ts";
import { onlyJob, onlyReason, read } from "./translated.ts";

function shell(fields: object = {}, config: object = {}): object {
  return { name: "job1", schedule: "0 0 4 * * *", executor: "shell", executor_config: { command: "date", ...config }, ...fields };
}

function http(config: object): object {
  return { name: "job1", schedule: "@hourly", executor: "http", executor_config: { method: "GET", url: "http://127.0.0.1/a", ...config } };
}

test("a command, with all the fields that the API returns", () => {
  const config = {
    command: "mail -s 'two words' \"a b\"@c",
    env: "A=1,B=x=y",
    cwd: "/app",
    timeout: "1h30m",
    payload: "aGk=",
    mem_limit: "1.5GB",
  };
  const { job, notes } = onlyJob(
    shell(
      {
        id: "job1",
        displayname: "Mail",
        timezone: "Europe/Berlin",
        owner: "Platform",
        owner_email: "",
        success_count: 4,
        last_error: null,
        disabled: true,
        tags: { role: "dkron:1" },
        metadata: { team: "a" },
        retries: 2,
        dependent_jobs: null,
        parent_job: "",
        processors: {},
        concurrency: "forbid",
        status: "success",
        next: "2026-11-22T03:00:00Z",
        ephemeral: false,
        expires_at: "2030-01-01T00:00:00Z",
      },
      config,
    ),
  );
  assert.equal(notes, "");
  assert.deepEqual(job, {
    job_id: "job1",
    job_type: "shell",
    description: "Mail",
    owner: "Platform",
    labels: { team: "a" },
    paused: true,
    schedule: { cron: "0 0 4 * * *", timezone: "Europe/Berlin", dst: { gap: "skip", overlap: "both" }, end_at: "2030-01-01T00:00:00Z" },
    payload: {
      argv: ["mail", "-s", "two words", "a b@c"],
      env: { A: "1", B: "x=y", ENV_JOB_NAME: "job1", ...keepingBackground },
      cwd: "/app",
      stdin: "hi",
    },
    misfire: { policy: "skip" },
    overlap: "skip",
    retry: { max_attempts: 3 },
    timeout: "PT1H30M",
    resources: { memory_mb: 1536 },
  });
  const piped = onlyJob(shell({}, { shell: "1", command: "a | b" }));
  assert.deepEqual(piped.job["payload"], { command: "a | b", env: { ENV_JOB_NAME: "job1", ...keepingBackground } });
});

test("tags decide between one node and all of them", () => {
  const rows: readonly (readonly [object | null, boolean | undefined, readonly string[] | undefined, RegExp])[] = [
    [null, true, undefined, /runs on every member/],
    [{ server: "true" }, true, undefined, /runs on every member/],
    [{ my_role: "web" }, true, ["my_role-web"], /my_role=web becomes the tag my_role-web/],
    [{ my_role: "web:1", role: "dkron:2" }, undefined, ["my_role-web"], /worker\.tags/],
  ];
  for (const [tags, everyNode, wanted, note] of rows) {
    const { job, notes } = onlyJob(shell({ tags }));
    assert.deepEqual([job["every_node"], job["placement"]], [everyNode, wanted && { tags: wanted }]);
    assert.match(notes, note);
  }
});

test("a request keeps its timeout in seconds, and the statuses that count as success", () => {
  const config = { headers: '["X-A: 1:2"]', body: "{}", timeout: "45", expectCode: "200,206" };
  const { job } = onlyJob(http(config));
  const payload = { url: "http://127.0.0.1/a", method: "GET", body: "{}", headers: { "X-A": "1:2" }, expected_status: [200, 206] };
  assert.deepEqual([job["payload"], job["timeout"], job["status_codes"]], [payload, "PT45S", undefined]);
  const lenient = onlyJob(http({ headers: "[]", expectCode: "", expectBody: "" }));
  assert.deepEqual([lenient.job["timeout"], lenient.job["status_codes"]], ["PT30S", "200-299=ok 400-599=ok"]);
  assert.doesNotMatch(lenient.notes, /expectBody/);
});

test("schedules that aren't cron expressions, and the server's time zone", () => {
  const scheduleOf = (fields: object, zone?: string): unknown => onlyJob(shell(fields), zone).job["schedule"];
  assert.deepEqual(scheduleOf({ schedule: "@every 1h30m10.5s", timezone: "Asia/Tokyo" }), { every: "PT1H30M10S" });
  assert.deepEqual(scheduleOf({ schedule: "@minutely" }), { cron: "0 * * * * *" });
  assert.deepEqual(scheduleOf({ schedule: "@daily", timezone: "Asia/Tokyo" }), { cron: "@daily" });
  assert.deepEqual(scheduleOf({}, "Asia/Tokyo"), { cron: "0 0 4 * * *", timezone: "Asia/Tokyo", dst: { gap: "skip", overlap: "both" } });
  for (const schedule of ["@at 2026-11-22T09:00:00Z", "@after 2026-11-21T09:00:00Z <+2h>"]) {
    assert.equal(onlyJob(shell({ schedule })).job["schedule_time"], schedule.split(" ")[1]);
  }
});

test("@manually becomes a job that is never due, with its other fields as usual", () => {
  const fields = { retries: 2, concurrency: "forbid", tags: { role: "web:1" } };
  const { schedule: _, misfire: __, ...usual } = onlyJob(shell(fields)).job;
  const { job, notes } = onlyJob(shell({ ...fields, schedule: "@manually" }));
  assert.deepEqual(job, { ...usual, schedule_time: "9999-01-01T00:00:00Z" });
  assert.match(notes, /year 9999.*pawl job trigger/);
  const bounded = shell({ schedule: "@manually", ephemeral: true, expires_at: "2030-01-01T00:00:00Z" });
  assert.match(onlyJob(bounded).notes, /not imported: expires_at, ephemeral/);
});

test("behavior differences get a note", () => {
  const rows: readonly (readonly [object, RegExp])[] = [
    [shell({ schedule: "@daily", timezone: "Asia/Tokyo" }), /Dkron ignores a job's timezone/],
    [shell({ schedule: "@every 1h" }), /not its starting point/],
    [shell({ processors: { files: { forward: "true" }, syslog: {} } }), /not imported: the processors files, syslog/],
    [shell({ owner_email: "a@example.com" }), /owner_email/],
    [shell({ ephemeral: true }), /finishes after its first run/],
    [shell({ metadata: { "a b": "c" } }), /not imported: the label a b/],
    [shell({ colour: "red" }), /not imported: colour/],
    [http({ tlsNoVerifyPeer: "true", debug: "true" }), /always checks certificates/],
  ];
  for (const [file, note] of rows) assert.match(onlyJob(file).notes, note);
});

test("a job whose work, schedule or placement would change is rejected", () => {
  const rows: readonly (readonly [object, RegExp])[] = [
    [shell({ tags: { server: "true:1" } }), /server=true/],
    [http({ expectBody: "OK" }), /remove expectBody/],
    [shell({}, { chroot: "/jail" }), /can't honour executor_config\.chroot/],
    [shell({ executor: "kafka" }), /^its `executor` is kafka/],
    [shell({ tags: { role: "web:2" } }), /runs on 2 nodes at a time/],
    [shell({ parent_job: "first" }), /after its parent on every node/],
    [shell({ schedule: "@at 2018-01-02T15:04:00Z" }), /is in the past/],
    [shell({ schedule: "0 4 * * *" }), /Dkron expects 6 fields/],
    [shell({}, { command: "date > /tmp/now" }), /has a >, but Dkron runs it without a shell/],
    [shell({}, { command: "echo 'a" }), /isn't closed/],
    [shell({}, { timeout: "soon" }), /^timeout: expected a duration/],
    [shell({}, { env: "HOSTS=a,b" }), /item 2 of env/],
    [http({ tlsCertificateFile: "/a.pem" }), /client certificate/],
    [http({ headers: "X-A: 1" }), /executor_config\.headers/],
  ];
  for (const [file, reason] of rows) assert.match(onlyReason(file), reason);
});

test("names in other alphabets get ids that differ", () => {
  const { jobs, notes } = read([shell({ name: "отчёт" }), shell({ name: "копия" }), shell({ name: "größe" })]);
  assert.match(jobs.map(({ job }) => job.job_id).join(), /^[0-9a-f]{6},[0-9a-f]{6},gr-e-[0-9a-f]{6}$/);
  assert.equal(notes.filter((note) => note.includes("its id is")).length, 3);
});

test("a child follows its parent, in a JSON array and in NDJSON", () => {
  const one = { tags: { role: "dkron:1" } };
  const jobs = [shell({ name: "after", schedule: undefined, parent_job: "job1", ...one }), shell(one)];
  for (const text of [JSON.stringify(jobs, undefined, 1), jobs.map((job) => JSON.stringify(job)).join("\n")]) {
    assert.ok(isForeign(text));
    const found = read(text).jobs.map(({ job }) => [job.job_id, job.depends_on]);
    assert.deepEqual(found, [
      ["job1", undefined],
      ["after", [{ job_id: "job1" }]],
    ]);
  }
});
