// A crontab as a machine has it after some years: each line is a job that does what cron did, or is named with its reason.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import type { NewJob } from "../../../src/client/index.ts";
import { isCrontab, readCrontab } from "../../../src/cli/importing/crontab.ts";

const options = { timezone: "Europe/Berlin", userColumn: undefined, prefix: "" };
const server = readFileSync(join(import.meta.dirname, "crontab-of-a-server.txt"), "utf8");

function jobsOf(...lines: readonly string[]): NewJob[] {
  return readCrontab(lines.join("\n"), options).jobs.map(({ job }) => job);
}

test("two hundred lines of a server: every line is a job, a setting, a comment, or refused with its reason", () => {
  assert.ok(isCrontab(server));
  const { jobs, refused, notes } = readCrontab(server, options);
  assert.equal(jobs.length, 159);
  assert.deepEqual(refused.map(({ line, text, reason }) => [line, text.split(" ")[0], reason]), [
    [28, "@reboot", "Pawl has no @reboot, since its jobs belong to no machine; let systemd or an init script start it"],
    [29, "@reboot", "Pawl has no @reboot, since its jobs belong to no machine; let systemd or an init script start it"],
    [198, "*/5", "expected five fields of time, like 0 9 * * 1-5, and a command"],
    [200, "run", "neither a time with a command, nor NAME=value"],
  ]);
  assert.deepEqual(notes.map((note) => note.split(": not")[0]), ['line 10: MAILTO="ops@example.com"', "line 191: RANDOM_DELAY=30"]);
  const said = new Set([...jobs, ...refused].map(({ line }) => line));
  const silent = server.split("\n").filter((line, at) => !said.has(at + 1) && line.trim() !== "" && !/^\s*(#|[\w]+ ?= ?)/.test(line));
  assert.deepEqual(silent, []);
  assert.equal(new Set(jobs.map(({ job }) => job.job_id)).size, jobs.length);
});

test("a job does what cron did", () => {
  const line = "\t0\t9  * * mon-fri   cd app && ./report --date=$(date +\\%F)  # weekdays";
  const [job] = jobsOf("SHELL=/bin/bash", "HOME = /srv/shop", 'GREETING="a b" ', line);
  assert.deepEqual(job, {
    job_id: job?.job_id, job_type: "shell", schedule: { cron: "0 9 * * mon-fri", timezone: "Europe/Berlin" },
    payload: {
      argv: ["/bin/bash", "-c", "cd app && ./report --date=$(date +%F)  # weekdays"],
      env: { HOME: "/srv/shop", GREETING: "a b", SHELL: "/bin/bash" }, cwd: "~",
    },
    overlap: "allow", retry: { max_attempts: 1 }, timeout: "P30D",
  });
});

test("behind the first bare percent sign is the input", () => {
  const cases: readonly (readonly [string, string, string | undefined])[] = [
    ["mail a%Hello,%%bye", "mail a", "Hello,\n\nbye\n"], ["mail a%Hello%", "mail a", "Hello\n"], ["date +\\%F", "date +%F", undefined],
    ["echo 'a\\nb' \\\\ x", "echo 'a\\nb' \\\\ x", undefined], ["cat%100\\% sure", "cat", "100% sure\n"], ["cat%", "cat", undefined],
  ];
  for (const [line, command, stdin] of cases) {
    assert.deepEqual(jobsOf(`0 0 * * * ${line}`)[0]?.payload, { command, cwd: "~", ...(stdin === undefined ? {} : { stdin }) }, line);
  }
});

test("nicknames, zones, times by chance and comments", () => {
  const jobs = jobsOf(
    "@daily a", "CRON_TZ=UTC", "# Cleans up.", "#  And more.", "@Weekly b", "#0 0 * * * off", "0~9 5 * * * c",
    "CRON_TZ=Asia/Tokyo", "-*/5 * * * * d",
  );
  assert.deepEqual(jobs.map(({ schedule }) => schedule?.timezone), ["Europe/Berlin", undefined, undefined, "Asia/Tokyo"]);
  assert.deepEqual(jobs.map(({ description }) => description), [undefined, "Cleans up. And more.", undefined, undefined]);
  const [daily, weekly, chance, marked] = jobs.map(({ schedule }) => schedule?.cron);
  assert.deepEqual([daily, weekly, marked], ["@daily", "@Weekly", "*/5 * * * *"]);
  assert.match(chance ?? "", /^\d 5 \* \* \*$/);
  assert.equal(jobsOf("0~9 5 * * * c")[0]?.schedule?.cron, chance, "the same time whenever it is read");
});

test("the user column of /etc is known by its users, or given", () => {
  const text = "17 *\t* * *\troot    cd / && run-parts /etc/cron.hourly\n25 6 * * * www-data /usr/bin/php cron.php\n";
  const { jobs, notes } = readCrontab(text, options);
  assert.deepEqual(jobs.map(({ job }) => [job.labels, job.payload]), [
    [{ user: "root" }, { command: "cd / && run-parts /etc/cron.hourly", cwd: "~" }],
    [{ user: "www-data" }, { command: "/usr/bin/php cron.php", cwd: "~" }],
  ]);
  assert.match(notes.join(), /user column, which names root \(1\), www-data \(1\); commands run as the user of their node/);
  const own = readCrontab("0 0 * * * alice backup", { ...options, userColumn: true });
  assert.deepEqual(own.jobs[0]?.job.payload, { command: "backup", cwd: "~" });
  assert.deepEqual(jobsOf("0 0 * * * alice backup")[0]?.payload, { command: "alice backup", cwd: "~" });
});

test("ids are those of the commands, wherever the lines stand and whenever they run", () => {
  const before = jobsOf("0 9 * * * /opt/report.sh --all", "0 1 * * * a", "0 2 * * * a").map(({ job_id: id }) => id);
  const after = jobsOf("PATH=/bin", "0 1 * * * a", "5 2 * * * a", "", "30 9 * * 1 /opt/report.sh --all").map(({ job_id: id }) => id);
  assert.deepEqual(after.toSorted(), before.toSorted());
  assert.match(before[0] ?? "", /^report-[0-9a-f]{6}$/);
  const prefixed = readCrontab("0 9 * * * /opt/report.sh --all", { ...options, prefix: "web1-" }).jobs[0]?.job.job_id;
  assert.equal(prefixed, `web1-${before[0]}`);
});

test("prose, settings and tables are no crontabs", () => {
  const texts = ["a = 1\nb = 2", "0 apples and 3 pears fell from it", "1,2,3,4,5,6\n1,2,3,4,5,6", "# a comment", "apiVersion: v1", ""];
  assert.deepEqual(texts.filter(isCrontab), []);
  assert.ok(isCrontab("\n# x\nMAILTO=a\n@daily b"));
});

test("a job that can't be named after its program says how to get a better name", () => {
  const text = "0 3 * * * $HOME/bin/backup.sh >> log 2>&1\n0 4 * * * /home/anna/bin/backup.sh >> ~/log\n";
  const { notes } = readCrontab(text, { timezone: "UTC", userColumn: false, prefix: "" });
  assert.deepEqual(notes.map((note) => /^line \d: .* full path$/.test(note) && note[5]), ["1"]);
});
