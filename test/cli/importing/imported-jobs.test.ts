// Import and export round trips: every file format yields the same jobs, and a second import creates no duplicates.

import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import fc from "../../support/fc.ts";
import { newJobs } from "../../support/newjobs.ts";
import { createApi } from "../../../src/api/server.ts";
import { keepingBackground } from "../../../src/definition/background.ts";
import { FakeBackend } from "../../api/fakebackend.ts";
import { TOKEN, TestSystem } from "../../api/harness.ts";
import { folder, ranWith, type Ran } from "../helpers.ts";

type Cluster = {
  readonly backend: FakeBackend;
  readonly run: (argv: readonly string[], input?: string) => Promise<Ran>;
  /** Writes the content to a file and imports it. */
  readonly bring: (content: string | Uint8Array, ...flags: readonly string[]) => Promise<Ran>;
};

async function cluster(t: TestContext): Promise<Cluster> {
  const backend = new FakeBackend();
  const listen = { host: "127.0.0.1", port: 0 };
  const api = await createApi({ backend, token: TOKEN, listen, system: new TestSystem(), logger: false });
  t.after(() => api.close());
  const env = { PAWL_SERVER: await api.listen(), PAWL_TOKEN: TOKEN };
  const file = join(folder(t), "brought");
  const run = (argv: readonly string[], input = ""): Promise<Ran> => ranWith(["job", ...argv], { env, input });
  return {
    backend,
    run,
    bring(content, ...flags) {
      writeFileSync(file, content);
      return run(["import", file, ...flags]);
    },
  };
}

const noop = { job_type: "noop", schedule: { every: "PT1H" } };
const jobs = [
  { job_id: "a", ...noop, description: "größe €" },
  { job_id: "b", ...noop, payload: { n: [1, "x  y"] } },
];

test("the same jobs, whatever the file looks like", async (t) => {
  const { backend, bring, run } = await cluster(t);
  const lines = jobs.map((job) => JSON.stringify(job)).join("\n");
  const windows = `${lines}\n`.replaceAll("\n", "\r\n");
  const pretty = JSON.stringify(jobs, undefined, 2);
  const forms: Readonly<Record<string, string | Uint8Array>> = {
    lines,
    "an empty line at the end": `${lines}\n\n  \n`,
    "with a mark": `\ufeff${lines}\n`,
    CRLF: `${windows}\r\n`,
    PowerShell: Buffer.from(`\ufeff${windows}`, "utf16le"),
    "a list": pretty,
    "a list in UTF-16": Buffer.from(`\ufeff${pretty}`, "utf16le"),
    "objects in a row": jobs.map((job) => JSON.stringify(job, undefined, 2)).join("\n"),
    YAML:
      "- {job_id: a, job_type: noop, schedule: {every: PT1H}, description: größe €}\n" +
      "- {job_id: b, job_type: noop, schedule: {every: PT1H}, payload: {n: [1, 'x  y']}}",
  };
  for (const [name, content] of Object.entries(forms)) {
    backend.jobs.clear();
    assert.deepEqual(await bring(content), { code: 0, stdout: "submitted 2\n", stderr: "" }, name);
    const made = [...backend.jobs.values()].map(({ spec }) => [spec.description, spec.payload]);
    assert.deepEqual(
      made,
      [
        ["größe €", null],
        ["", { n: [1, "x  y"] }],
      ],
      name,
    );
  }
  backend.jobs.clear();
  assert.equal((await run(["import", "-"], pretty)).stdout, "submitted 2\n");
});

test("a damaged or unsupported file is reported, and nothing is stored", async (t) => {
  const { backend, bring } = await cluster(t);
  const many = `${JSON.stringify({ ...noop })}\n`.repeat(9_000);
  const cases: readonly (readonly [string | Uint8Array, RegExp])[] = [
    [Buffer.from(`${many}{"job_type":"noop","description":"größe"}`, "latin1"), /can't be decoded as UTF-8/],
    [`[${many.trimEnd().replaceAll("\n", ",\n")},{"job_id":`, /line 9000: the value that starts here isn't closed/],
    ["job_id,job_type,cron\na,noop,* * * * *\n", /a table with 3 columns/],
  ];
  for (const [content, message] of cases) {
    const { code, stderr } = await bring(content);
    assert.match(stderr, message);
    assert.equal(code, 2);
  }
  assert.equal(backend.changes.length, 0);
});

test("a second import changes nothing; --update changes what differs, --keep leaves it", async (t) => {
  const { backend, bring } = await cluster(t);
  const text = JSON.stringify(jobs, undefined, 2);
  await bring(text);
  const made = backend.changes.length;
  assert.deepEqual(await bring(text), { code: 0, stdout: "submitted 0, unchanged 2\n", stderr: "" });
  assert.deepEqual(await bring(text, "--keep"), { code: 0, stdout: "submitted 0, kept 2\n", stderr: "" });
  const other = JSON.stringify([jobs[0], { ...jobs[1], priority: "low", payload: null }, { ...noop, job_id: "c" }], undefined, 2);
  const refused = await bring(other);
  assert.deepEqual([refused.code, refused.stdout], [1, "submitted 1, unchanged 1, refused 1\n"]);
  assert.equal(refused.stderr, "line 10: b: it exists and differs in priority, payload; use --update or --keep\n");
  assert.equal((await bring(other, "--keep")).stdout, "submitted 0, kept 3\n");
  const before = backend.changes.length;
  assert.deepEqual(await bring(other, "--update"), { code: 0, stdout: "submitted 0, updated 1, unchanged 2\n", stderr: "" });
  const updates = backend.changes.slice(before).filter(({ change }) => change.kind === "update");
  assert.ok(made < before && updates.length === 1);
  assert.deepEqual((await bring(other)).stdout, "submitted 0, unchanged 3\n");
  backend.jobs.delete("b");
  assert.equal((await bring(other)).stdout, "submitted 1, unchanged 2\n", "what was deleted since is made again");
});

test("if several lines have the same id, the last wins", async (t) => {
  const { backend, bring } = await cluster(t);
  const named = (priority: string): string => JSON.stringify({ ...noop, job_id: "a", priority });
  await bring(named("low"));
  const { stdout, stderr } = await bring([named("high"), named("medium"), named("low")].join("\n"), "--update");
  assert.deepEqual([stdout, stderr], ["submitted 0, updated 3\n", ""]);
  assert.equal(backend.jobs.get("a")?.spec.class.priority, "low");
});

test("one command imports a crontab, and reports rejected lines with their text and reason", async (t) => {
  const { backend, bring } = await cluster(t);
  const text = "MAILTO=ops@example.com\n@reboot /opt/warm\n*/5 * * * * /opt/ping\n0 25 * * * /opt/never\n";
  const { code, stdout, stderr } = await bring(text, "--tz", "Europe/Berlin");
  assert.deepEqual([code, stdout], [1, "submitted 1, refused 2\n"]);
  assert.deepEqual(
    stderr.split("\n").map((line) => line.split(": ").slice(0, 2).join(": ")),
    ["note: line 1", "line 2: @reboot /opt/warm", "line 4: 0 25 * * * /opt/never", ""],
  );
  const [job] = backend.jobs.values();
  assert.deepEqual(
    [job?.spec.schedule.kind, job?.spec.payload],
    ["cron", { command: "/opt/ping", env: { MAILTO: "ops@example.com", ...keepingBackground }, cwd: "~" }],
  );
  const again = JSON.parse((await bring(text, "--tz", "Europe/Berlin", "--json")).stdout);
  assert.deepEqual([again.submitted, again.unchanged, again.refused, again.notes.length], [0, 1, 2, 1]);
  assert.equal(again.errors[0].text, "@reboot /opt/warm");
  assert.match((await bring(text)).stderr, /note: times stay in Europe\/Berlin, like those of the stored jobs; use --tz/);
});

test("a dry run shows each job with its next times, and changes nothing", async (t) => {
  const { backend, bring } = await cluster(t);
  await bring(JSON.stringify([{ ...noop, job_id: "a" }]));
  const made = backend.changes.length;
  const schedule = { cron: "0 9 * * *", timezone: "Europe/Berlin" };
  const daily = { job_id: "c", job_type: "http", schedule, payload: { url: "http://127.0.0.1/" } };
  const list = [{ ...noop, job_id: "a", priority: "low" }, { ...noop, prioritty: 1 }, daily].map((job) => JSON.stringify(job)).join("\n");
  const { code, stdout, stderr } = await bring(list, "--dry-run");
  assert.match(stdout, /^line 1: a: exists and differs in priority\n/);
  assert.match(stdout, /\nline 3: c: new\n.*Europe\/Berlin.*2026-11-22 09:00.*11-23 09:00.*11-24 09:00.*\n {2}http GET http:\/\/127/);
  assert.match(stderr, /^line 2: prioritty: unknown field; did you mean priority\?\n$/);
  assert.deepEqual([code, stdout.trimEnd().split("\n").at(-1)], [1, "1 changed, 1 new, 1 refused; nothing was changed"]);
  const report = JSON.parse((await bring(list, "--dry-run", "--json")).stdout);
  const seen = report.jobs.map(({ state, next }: { state: string; next: string[] }) => [state, next.length]);
  assert.deepEqual(seen, [
    ["differs", 3],
    ["new", 3],
  ]);
  assert.equal(backend.changes.length, made);
});

test("a dry run applies calendars, and notes that H depends on the job's id", async (t) => {
  const { backend, bring } = await cluster(t);
  backend.calendars.set("de-by", {
    name: "de-by",
    dates: [{ date: "2026-11-23", name: "Closed" }],
    weekend: ["SUN"],
    days: 1,
    index: 1,
    atMs: 0,
    by: "admin",
    isRefreshing: false,
    stopped: [],
    stoppedCount: 0,
  });
  const daily = (name: string, cron: string): object => ({ ...noop, schedule_time: undefined, schedule: { cron, calendar: { name } } });
  const list = [
    { ...daily("de-by", "0 9 * * *"), job_id: "a" },
    { ...daily("de-by", "0 9 * * SUN"), job_id: "b" },
    { ...daily("de-bx", "0 9 * * *"), job_id: "c" },
    { ...noop, schedule_time: undefined, schedule: { cron: "H 9 * * *" } },
  ];
  const { stdout, stderr } = await bring(JSON.stringify(list), "--dry-run");
  assert.match(stdout, /a: new\n.*next Tue 2026-11-24 09:00.*\n {2}skipped .* de-by: Sun 2026-11-22, Mon 2026-11-23 \(Closed\)\n/);
  assert.match(stdout, /without an id: new\n.*\n {2}these times are examples: H depends on the job's id/);
  assert.match(stderr, /schedule\.calendar: the job would never run: all its scheduled times are days off in de-by\n/);
  assert.match(stderr, /schedule\.calendar: there is no calendar de-bx; import it first\n/);
});

test("every export can be imported again unchanged", async (t) => {
  const { backend, bring, run } = await cluster(t);
  await fc.assert(
    fc.property(fc.array(newJobs, { minLength: 1, maxLength: 5 }), async (definitions) => {
      backend.jobs.clear();
      const named = definitions.map((job, at) => ({ ...job, job_id: `j${at}` }));
      await bring(JSON.stringify(named));
      const exported = await run(["export"]);
      const listed = await run(["ls", "--json"]);
      for (const text of [exported.stdout, listed.stdout]) {
        backend.jobs.clear();
        assert.equal((await bring(text)).stdout, `submitted ${definitions.length}\n`);
        assert.equal((await run(["export"])).stdout, exported.stdout);
        assert.equal((await bring(text, "--update")).stdout, `submitted 0, unchanged ${definitions.length}\n`);
      }
    }),
    { numRuns: 10 },
  );
});
