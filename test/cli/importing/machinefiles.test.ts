// Tests running `pawl job import` on a machine's own files. Covers placement, repeated imports and dry runs.

import assert from "node:assert/strict";
import { mkdirSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { test, type TestContext } from "node:test";
import { createApi } from "../../../src/api/server.ts";
import { isAnacrontab, readAnacrontab } from "../../../src/cli/import/crontab/anacrontab.ts";
import { withEachLine } from "../../../src/cli/import/source.ts";
import { importPlaceOf, placedJob, whereOf } from "../../../src/cli/import/placement.ts";
import { triggerOf } from "../../../src/cli/import/dry-run/dry-run.ts";
import { keepingBackground } from "../../../src/definition/background.ts";
import { FakeBackend } from "../../api/fakebackend.ts";
import { TOKEN, TestSystem } from "../../api/harness.ts";
import { folder, ranWith, type Ran } from "../helpers.ts";

type Machine = {
  readonly backend: FakeBackend;
  readonly run: (argv: readonly string[], input?: string) => Promise<Ran>;
  /** Writes the text to a file at this path, and imports it. */
  readonly bring: (path: string, text: string, ...flags: readonly string[]) => Promise<Ran>;
};

async function machine(t: TestContext): Promise<Machine> {
  const backend = new FakeBackend();
  const api = await createApi({ backend, token: TOKEN, listen: { host: "127.0.0.1", port: 0 }, system: new TestSystem(), logger: false });
  t.after(() => api.close());
  const env = { PAWL_SERVER: await api.listen(), PAWL_TOKEN: TOKEN };
  const root = folder(t);
  const run = (argv: readonly string[], input = ""): Promise<Ran> => ranWith(["job", ...argv], { env, input });
  return {
    backend,
    run,
    bring(path, text, ...flags) {
      mkdirSync(dirname(join(root, path)), { recursive: true });
      writeFileSync(join(root, path), text);
      return run(["import", join(root, path), ...flags]);
    },
  };
}

function lines(...jobs: readonly object[]): string {
  return jobs.map((job) => JSON.stringify({ job_type: "noop", ...job })).join("\n");
}

const daily = { schedule: { cron: "0 5 * * *" } };

test("the sixth field of a file in cron.d is the user, whatever it is called", async (t) => {
  const { bring } = await machine(t);
  const commandOf = async (path: string, ...flags: string[]): Promise<unknown> =>
    JSON.parse((await bring(path, "5 4 * * * gup update\n", "--dry-run", "--json", "--run-as", "root", ...flags)).stdout).jobs[0].runs;
  assert.equal(await commandOf("etc/cron.d/gup"), "as gup: update");
  assert.equal(await commandOf("etc/crontab"), "as gup: update");
  assert.equal(await commandOf("home/crontab"), "as root: gup update");
  assert.equal(await commandOf("etc/cron.d/gup", "--no-user-column"), "as root: gup update");
});

test("a line that the last release imported under another name isn't imported twice", async (t) => {
  const { backend, bring } = await machine(t);
  const command = "$HOME/bin/backup.sh >> $HOME/backup.log 2>&1";
  await bring(
    "old.json",
    lines({
      job_id: "2-441713",
      job_type: "shell",
      schedule: { cron: "0 3 * * *" },
      payload: { command, cwd: "~" },
      overlap: "allow",
      retry: { max_attempts: 1 },
      timeout: "P30D",
    }),
  );
  assert.match((await bring("tab", `0 3 * * * ${command}`, "--tz", "UTC", "--dry-run")).stdout, /^line 1: 2-441713: unchanged\n/);
  assert.deepEqual(await bring("tab", `0 4 * * * ${command}`, "--tz", "UTC", "--update"), {
    code: 0,
    stdout: "submitted 0, updated 1\n",
    stderr: "",
  });
  assert.deepEqual([...backend.jobs.keys()], ["2-441713"]);
  backend.jobs.clear();
  await bring("tab", `0 3 * * * ${command}`);
  assert.deepEqual([...backend.jobs.keys()], ["backup-441713"]);
});

test("--node and --tag place the jobs of every kind of file, and the dry run says where each one runs", async (t) => {
  const { backend, bring, run } = await machine(t);
  assert.match((await bring("tab", "@daily /bin/a", "--dry-run")).stdout, /\n {2}\/bin\/a\n {2}runs on any one node\n/);
  const dryRun = await bring("tab", "@daily /bin/a", "--dry-run", "--node", "web1");
  assert.match(dryRun.stdout, /\n {2}runs on web1\n/);
  assert.match(dryRun.stderr, /note: no node is named web1, so these jobs won't run/);
  const list = lines({ job_id: "a", ...daily }, { job_id: "b", ...daily, placement: { tags: ["gpu"] } });
  const { stdout, stderr } = await run(["import", "-", "--tag", "web,eu", "--tag", "ssd"], `${list}\nnonsense\n`);
  assert.deepEqual([stdout, /\nline 3: the line is not valid JSON/.test(stderr)], ["submitted 2, refused 1\n", true]);
  assert.deepEqual(
    [...backend.jobs.values()].map(({ spec }) => spec.class.placement.tags),
    [["eu", "ssd", "web"], ["gpu"]],
  );
  assert.match((await bring("tab", "@daily a", "--node", "a", "--every-node")).stderr, /only one of --node and --every-node/);
  assert.match((await bring("tab", "@daily a", "--node", "a,b")).stderr, /the name of one node/);
  assert.match((await bring("tab", "@reboot a")).stderr, /line 1: @reboot a: .*--node NAME, --every-node or --tag TAG\n/);
});

test("jobs for every node, at boot and after the end are worded without times", () => {
  const everyWeb = importPlaceOf({ everyNode: true, tag: ["web"] }) ?? assert.fail();
  const placed = placedJob({ job_type: "noop" }, everyWeb);
  assert.deepEqual(placed, { job_type: "noop", placement: { tags: ["web"] }, every_node: true });
  const atBoot = { schedule: { at_boot: true } };
  assert.deepEqual([placed, { every_node: true }, atBoot, { ...atBoot, placement: { tags: ["node:a"] } }].map(whereOf), [
    "on every node with the tag web",
    "on every member",
    "on every member",
    "on a",
  ]);
  assert.deepEqual([atBoot, { schedule: { every: "PT1H30M", after_end: true } }, daily].map(triggerOf), [
    "at boot",
    "1h30m after each run ends",
    undefined,
  ]);
});

test("the same line on a second machine never takes the job away from the first", async (t) => {
  const { backend, bring } = await machine(t);
  await bring("tab", "@daily /bin/a");
  assert.equal((await bring("tab", "@daily /bin/a", "--node", "web1", "--update")).stdout, "submitted 0, updated 1\n");
  const second = await bring("tab", "@daily /bin/a", "--node", "web2", "--update");
  assert.match(second.stderr, /line 1: .* already runs on web1\. For a second job on web2, add --prefix web2-/);
  assert.equal((await bring("tab", "@daily /bin/a", "--node", "web2", "--prefix", "web2-")).stdout, "submitted 1\n");
  assert.deepEqual(
    [...backend.jobs.values()].map(({ spec }) => spec.class.placement.tags),
    [["node:web1"], ["node:web2"]],
  );
});

test("--update names the jobs that are no longer in the file", async (t) => {
  const { bring, run } = await machine(t);
  await bring("jobs", lines({ job_id: "a", ...daily }, { job_id: "b", ...daily }, { job_id: "c", namespace: "other", ...daily }));
  const { code, stderr } = await run(["import", "-", "--update"], lines({ job_id: "a", ...daily }));
  assert.match(stderr, /^note: the cluster has 1 job that isn't in this file: b\. .*`pawl apply FILE --name NAME --prune`\n$/);
  assert.equal(code, 0);
  await bring("tab", "@daily /bin/stays\n@daily /bin/goes", "--tz", "UTC");
  await bring("tab", "@daily /bin/elsewhere", "--tz", "UTC", "--node", "web2");
  for (const flags of [[], ["--dry-run"]]) {
    const result = await bring("tab", "@daily /bin/stays", "--tz", "UTC", "--update", ...flags);
    assert.match(result.stderr, /^note: the cluster has 1 job that isn't in this file: goes-\w{6}\. .*`pawl apply \S+\/tab --name/);
  }
});

test("a dry run shows chains and alerts, even from an export", async (t) => {
  const { bring, run } = await machine(t);
  const text = lines(
    { job_id: "a", ...daily },
    { job_id: "b", depends_on: [{ job_id: "a" }], description: "calendar" },
    { job_id: "c", depends_on: [{ job_id: "a", on: "failure" }, { job_id: "b" }] },
    { job_id: "d", alert: { on: ["failed", "missed"] } },
  );
  const headsOf = ({ stdout }: Ran): string[] => stdout.split("\n").filter((line) => line.startsWith("line"));
  const dryRun = await bring("jobs", `${text}\n${lines({ job_id: "e", depends_on: [{ job_id: "x" }] })}`, "--dry-run");
  assert.deepEqual(headsOf(dryRun), [
    "line 1: a: new",
    "line 2: b: new, after a",
    "line 3: c: new, after a fails and b",
    "line 4: d: new, an alert on failed, missed",
  ]);
  assert.equal(dryRun.stderr, "line 5: e: depends_on: x is neither in the cluster nor on an earlier line\n");
  await bring("jobs", text);
  const again = await bring("export", (await run(["export"])).stdout, "--dry-run");
  assert.deepEqual([again.code, again.stderr, again.stdout.trimEnd().split("\n").at(-1)], [0, "", "4 unchanged; nothing was changed"]);
});

test("the note on this machine's time zone is only for lines that have none", async (t) => {
  const { bring } = await machine(t);
  assert.equal((await bring("tab", "CRON_TZ=Asia/Tokyo\n0 9 * * * a", "--dry-run")).stderr, "");
  const mixed = await bring("tab", "CRON_TZ=Asia/Tokyo\n0 9 * * * a\nCRON_TZ=\n0 9 * * * b", "--dry-run");
  assert.match(mixed.stderr, /^note: times without a zone of their own are in /);
  assert.match((await bring("tab", "TZ=Asia/Tokyo\n0 9 * * * a", "--dry-run", "--tz", "UTC")).stderr, /for commands; use CRON_TZ/);
});

test("an empty file imports nothing, with a note", async (t) => {
  const { bring, run } = await machine(t);
  for (const text of ["", " \r\n\n", "\ufeff", "# m h dom mon dow command\r\n"]) {
    const { code, stdout, stderr } = await bring("jobs.ndjson", text);
    assert.deepEqual([code, stdout, /jobs\.ndjson is empty/.test(stderr)], [0, "submitted 0\n", true], JSON.stringify(text));
  }
  assert.match((await run(["import", "-", "--dry-run"])).stderr, /standard input is empty/);
  assert.deepEqual(await bring("jobs", "[]"), { code: 0, stdout: "submitted 0\n", stderr: "" });
});

test("an anacrontab is known by its lines, and keeps its names, hours and delays", async (t) => {
  const text = "SHELL=/bin/sh\nRANDOM_DELAY=45\nSTART_HOURS_RANGE=3-22\n1\t5\tcron.daily\tdate +%F \\\n  -u\n@monthly 70 monthly a\n";
  const options = { timezone: "Europe/Berlin", userColumn: undefined, prefix: "" };
  const { jobs, refused } = readAnacrontab(`${text}1 5 monthly b\n0 5 always c\n1 5 d\nSTART_HOURS_RANGE=9\n`, options);
  assert.deepEqual(
    jobs.map(({ line, job }) => [line, job.job_id, job.schedule, job.payload]),
    [
      [
        4,
        "cron.daily",
        { cron: "6 3 * * *", timezone: "Europe/Berlin", jitter: "PT45M" },
        { command: "date +%F   -u", env: keepingBackground, cwd: "~" },
      ],
      [
        6,
        "monthly",
        { cron: "11 4 1 * *", timezone: "Europe/Berlin", jitter: "PT45M" },
        { command: "a", env: keepingBackground, cwd: "~" },
      ],
    ],
  );
  assert.deepEqual(
    refused.map(({ line }) => line),
    [7, 8, 9, 10],
  );
  const crontabs = ["0 3 * * * a", "0 3 L * * a", "0 3 15W * * a", "0 3 ? * 1 a", "@daily a b c", "1 5 a b\n0 3 * * * a"];
  assert.deepEqual(crontabs.filter(isAnacrontab), []);
  assert.ok(isAnacrontab("SHELL=/bin/sh\na damaged line\n1 5 daily a"));
  assert.equal((await (await machine(t)).bring("tab", text)).stdout, "submitted 2\n");
});

test("lines stay intact across chunk boundaries", async () => {
  const bytes = Buffer.from("größe\n\n€ b\nlast");
  for (let size = 1; size <= bytes.length; size++) {
    const pieces = async function* (): AsyncGenerator<Uint8Array> {
      for (let at = 0; at < bytes.length; at += size) yield bytes.subarray(at, at + size);
    };
    const passed: Uint8Array[] = [];
    for await (const piece of withEachLine(pieces(), (line) => `<${line}>`)) passed.push(piece);
    assert.equal(Buffer.concat(passed).toString(), "<größe>\n<>\n<€ b>\n<last>");
  }
});

test("--label adds to the jobs' own labels, for every kind of file", async (t) => {
  const { backend, bring } = await machine(t);
  const files = {
    tab: "@daily /bin/a",
    "list.ndjson": lines({ job_id: "own", ...daily, labels: { team: "a", from: "elsewhere" } }),
    "dkron.json": JSON.stringify([{ name: "d", schedule: "@daily", executor: "shell", executor_config: { command: "date" } }]),
  };
  for (const [name, text] of Object.entries(files)) {
    assert.equal((await bring(name, text, "--label", `from=${name}`, "--one-node")).stdout, "submitted 1\n");
    assert.match((await bring(name, text, "--label", `from=${name}`, "--one-node")).stdout, /unchanged 1/);
  }
  const labels = [...backend.jobs.values()].map(({ spec }) => spec.labels);
  assert.deepEqual(labels, [{ from: "tab" }, { from: "list.ndjson", team: "a" }, { from: "dkron.json" }]);
  await bring("two", "@daily /bin/b", "--label", "a=1, 2,b=3");
  assert.deepEqual([...backend.jobs.values()].at(-1)?.spec.labels, { a: "1, 2", b: "3" }, "split as --select splits it");
  assert.match((await bring("tab", files.tab, "--label", "from")).stderr, /--label: expected name=value/);
  assert.match((await bring("bad.ndjson", lines({ job_id: "b", ...daily, labels: "x" }), "--label", "a=b")).stdout, /refused 1/);
});

test("--one-node keeps Dkron jobs without a count, and their children, on one node", async (t) => {
  const { bring } = await machine(t);
  const work = { executor: "shell", executor_config: { command: "date" } };
  const text = JSON.stringify([
    { name: "a", schedule: "@daily", ...work },
    { name: "b", parent_job: "a", ...work },
  ]);
  const everywhere = await bring("dkron.json", text, "--dry-run");
  assert.match(everywhere.stdout, /runs on every member/);
  assert.match(everywhere.stderr, /b: it runs after its parent on every node.*add --one-node/);
  const { code, stdout } = await bring("dkron.json", text, "--dry-run", "--one-node", "--tag", "web");
  assert.deepEqual([code, stdout.match(/runs on any one node with the tag web/g)?.length], [0, 2]);
  assert.equal((await bring("dkron.json", text, "--one-node", "--every-node")).code, 2);
});

test("a tag in a translated file that no node has gets one note", async (t) => {
  const { bring } = await machine(t);
  const work = { schedule: "@daily", tags: { role: "web:1" }, executor: "shell", executor_config: { command: "date" } };
  const { stderr } = await bring(
    "dkron.json",
    JSON.stringify([
      { name: "a", ...work },
      { name: "b", ...work },
    ]),
    "--dry-run",
  );
  const unused = await bring("dkron.json", JSON.stringify([{ name: "a", ...work }]), "--dry-run", "--tag", "dkron");
  assert.doesNotMatch(unused.stderr, /tagged dkron/);
  assert.equal(stderr.match(/no node is tagged role-web, so jobs that need it won't run/g)?.length, 1);
});

test("--namespace applies to jobs without one", async (t) => {
  const { backend, bring } = await machine(t);
  await bring("tab", "@daily /bin/a", "--namespace", "cron");
  const list = lines({ job_id: "a", ...daily, namespace: null }, { job_id: "b", ...daily, namespace: "shop" });
  await bring("list.ndjson", list, "--namespace", "cron");
  assert.deepEqual(
    [...backend.jobs.values()].map(({ spec }) => spec.class.namespace),
    ["cron", "cron", "shop"],
  );
  assert.match((await bring("tab", "@daily /bin/a", "--namespace", "Cron")).stderr, /--namespace: expected 1 to 63 lowercase/);
});

test("--overlap applies to the recurring jobs that allow overlapping runs", async (t) => {
  const { backend, bring } = await machine(t);
  const list = lines(...["allow", "cancel_running"].map((overlap) => ({ job_id: overlap, ...daily, overlap })));
  await bring("list.ndjson", list, "--overlap", "queue");
  await bring("tab", "@daily /bin/a", "--overlap", "skip");
  assert.deepEqual(
    [...backend.jobs.values()].map(({ spec }) => spec.class.overlap),
    ["queue", "cancel_running", "skip"],
  );
  assert.equal((await bring("tab", "@daily /bin/a", "--overlap", "never")).code, 2);
  const chained = lines({ job_id: "next", job_type: "noop", depends_on: [{ job_id: "allow" }], overlap: "allow" });
  await bring("next.ndjson", chained, "--overlap", "queue");
  assert.equal(backend.jobs.get("next")?.spec.class.overlap, "queue");
});

test("--at-most-once applies to every job but alerts", async (t) => {
  const { backend, bring } = await machine(t);
  const list = lines({ job_id: "a", ...daily, retry: { max_attempts: 5 } }, { job_id: "b", alert: { on: ["failed"] } });
  await bring("list.ndjson", list, "--at-most-once");
  await bring("tab", "@daily /bin/a", "--at-most-once");
  assert.deepEqual(
    [...backend.jobs.values()].map(({ spec }) => spec.class.delivery),
    ["at_most_once", "at_least_once", "at_most_once"],
  );
  assert.match((await bring("tab", "@daily /bin/a", "--at-most-once")).stdout, /unchanged 1/);
});

test("a note about many jobs lists their lines unless it's about all, and a flag that follows its advice removes it", async (t) => {
  const { bring } = await machine(t);
  const job = (at: number): object => ({ name: `j${at}`, schedule: "@daily", executor: "shell", executor_config: { command: "date" } });
  const jobs = Array.from({ length: 12 }, (_, at) => job(at));
  const notes = async (list: readonly object[], ...flags: string[]): Promise<string> =>
    (await bring("dkron.json", JSON.stringify(list, undefined, 1), "--dry-run", ...flags)).stderr;
  assert.match(await notes(jobs), /note: every job: it runs on every member/);
  assert.match(await notes([...jobs, { ...job(12), tags: { role: "web:1" } }]), /note: lines [\d, ]+: it runs on every member/);
  assert.doesNotMatch(await notes(jobs, "--tag", "web"), /every member/);
});
