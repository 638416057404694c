// Files and settings are read as their author intended, or rejected with a helpful reason.

import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { parseBody, parseText } from "../../../src/api/json.ts";
import { normalizeJob } from "../../../src/cli/import/existing.ts";
import { refuseForeign } from "../../../src/cli/import/schedulers/detect.ts";
import { parseCalendarEvent } from "../../../src/cli/import/systemd/on-calendar.ts";
import { folder, load, put } from "../../config/helpers.ts";
import { ranWith } from "../helpers.ts";
import { read } from "./translated.ts";

test("a key that a JSON object sets twice is refused", () => {
  for (const text of ['{"a":1,"a":2}', '{"p":[{"a" :1,"\\u0061":{}}]}', '{"a":{"b":"}"},"a":{"b":1}}']) {
    assert.throws(() => parseText(text, "the job"), { message: /the key "a" is set twice/ }, text);
  }
  assert.deepEqual(parseText('{"a":{"a":"\\"a\\": : {"},"b":[{"a":1},{"a":2}]}', ""), { a: { a: '"a": : {' }, b: [{ a: 1 }, { a: 2 }] });
});

test("a request body may repeat a key only with the same value", () => {
  for (const text of ['{"a":[1,2],"a":[1,3]}', '{"a":1,"a":1,"b":2,"a":"1"}', '{"a\\\\":1,"a\\\\":2}', '[{"a":"\\":","a":","}]']) {
    assert.throws(() => parseBody(Buffer.from(text)), { code: "invalid", message: /is set twice/ }, text);
  }
  assert.deepEqual(parseBody(Buffer.from('{"a": [1,{"a":2}], "b":0, "a":[1,{"a":2}] }')), { a: [1, { a: 2 }], b: 0 });
  assert.deepEqual(parseBody(Buffer.from('{"a":1,"a":2}'), false, {}), { a: 2 }, "a worker's call isn't refused");
});

test("comment keys may repeat, and so may a value in another spelling", () => {
  for (const text of ['{"//":"one","a":1,"//":"two"}', '{"_comment":1,"_comment":2}', '{"a":[1, 2.0],"a":[1,2]}']) {
    assert.deepEqual(parseText(text, "the job"), JSON.parse(text));
  }
});

test("a misspelled variable gets a warning, and those of Kubernetes and of other commands don't", async () => {
  const stderrOf = async (line: string, ...names: string[]): Promise<string> =>
    (await ranWith(line.split(" "), { env: Object.fromEntries(names.map((name) => [`PAWL_${name}`, "x"])) })).stderr;
  const cases = [
    ["start --check", "HTTP_REFUSE_ADRESSES", "HTTP_REFUSE_ADDRESSES"],
    ["start --check", "DATA_DIR", "NODE_DATA_DIR"],
    ["worker --slots x", "WORKER_MEMORY_MB", "WORKER_MEMORY"],
    ["job pause", "SERVERS", "SERVER"],
  ] as const;
  for (const [line, name, suggestion] of cases) {
    assert.match(await stderrOf(line, name), new RegExp(`^warning: .*PAWL_${name}; did you mean PAWL_${suggestion}\\?`));
    const others = ["SERVICE_HOST", "PORT", "PORT_80_TCP", "API_PORT", "WORKER_PORT", "WORKER_NAME", "JOB_ID", "SEVERITY", "URL"];
    assert.doesNotMatch(await stderrOf(line, name, suggestion, ...others), /warning/);
  }
  assert.match(await stderrOf("worker --slots x", "WORKER_SHELL"), /PAWL_WORKER_SHELL: expected true or false/);
});

test("a field of the wrong shape isn't also reported as missing", () => {
  const job = { job_type: "noop", schedule: 5, timeout: "long" };
  assert.throws(() => normalizeJob(JSON.stringify(job), 0), { message: /^(?!.*a job needs)schedule: .*; timeout: / });
});

test("all invalid job fields are reported at once", () => {
  const job = { job_type: "noop", schedule: { every: "often" }, timeout: "long", retry: { initial_delay: "5" } };
  assert.throws(() => normalizeJob(JSON.stringify(job), 0), { message: /^schedule\.every: .*; retry\.initial_delay: .*; timeout: / });
});

test("another tool's file or expression is identified", () => {
  const files = { CloudFormation: "Resources: {a: 1}", Ansible: "- {hosts: all, tasks: []}", Vercel: '{"crons": []}' };
  for (const [tool, text] of Object.entries(files)) assert.match(read(text).refused[0]?.reason ?? "", new RegExp(tool));
  const texts = { Jenkinsfile: "pipeline {\n}", TOML: '[[jobs]]\njob_id = "a"', launchd: '<?xml?>\n<plist version="1.0">' };
  for (const [tool, text] of Object.entries(texts)) assert.throws(() => refuseForeign(text, "f"), new RegExp(tool));
  for (const cron of ["*-*-* 09:00:00", "Mon..Fri *-*-* 09:00", "OnCalendar=daily"]) {
    assert.throws(() => normalizeJob(JSON.stringify({ job_type: "noop", schedule: { cron } }), 0), /systemd OnCalendar/, cron);
  }
  assert.throws(() => parseCalendarEvent('"daily"', "UTC"), /remove the quotes/);
});

test("a CronJobList is read, and a pod's own grace period gets a note", () => {
  const notesOf = (seconds: number): string => {
    const pod = { containers: [{ image: "a:1" }], terminationGracePeriodSeconds: seconds, dnsPolicy: "ClusterFirst" };
    const item = { metadata: { name: "a" }, spec: { schedule: "0 9 * * *", jobTemplate: { spec: { template: { spec: pod } } } } };
    const { jobs, notes } = read(JSON.stringify({ kind: "CronJobList", apiVersion: "batch/v1", items: [item] }));
    assert.deepEqual(
      jobs.map(({ job }) => job.job_id),
      ["a"],
    );
    return notes.join("\n");
  };
  assert.match(notesOf(600), /terminationGracePeriodSeconds: 600; a stopped run is killed after 5 seconds/);
  assert.doesNotMatch(notesOf(30), /not imported/);
});

test("a mistake in the settings gets advice that fits it", (t) => {
  const file = join(folder(t), "c.toml");
  const cases: readonly (readonly [string, RegExp])[] = [
    ['data_dir\u00a0= "d"', /no-break/],
    ["data_dir = \u201cd\u201d", /curly quotes/],
    ['data_dir = "a\\d"', /single quotes/],
    ['id = "b"', /already set/],
    ["```", /Markdown/],
    ["data_dir: d", /looks like YAML/],
    ['data_dir = "$HOME/pawl"', /aren't expanded/],
    ["data_dir = '\"/srv\"'", /quotes would be part/],
    ['data_dir = "a\\temp"', /control character/],
  ];
  for (const [line, message] of cases) {
    assert.throws(() => load(put(file, `[cluster]\nname = "c"\n[node]\nid = "a"\n${line}\n`)), { code: "config", message }, line);
  }
});
