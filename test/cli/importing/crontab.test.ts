// Importing realistic crontabs: each line becomes a job that does what cron did, or is rejected with a reason.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import type { NewJob } from "../../../src/client/index.ts";
import { isCrontab, readCrontab, type CrontabOptions } from "../../../src/cli/import/crontab/crontab.ts";
import { keepingBackground } from "../../../src/definition/background.ts";

const place = { tags: ["node:web1"], isEveryNode: false };
const options = { timezone: "Europe/Berlin", userColumn: undefined, prefix: "" };
const server = readFileSync(join(import.meta.dirname, "crontab-of-a-server.txt"), "utf8");

function jobsOf(...lines: readonly string[]): NewJob[] {
  return readCrontab(lines.join("\n"), options).jobs.map(({ job }) => job);
}

test("in a 200-line server crontab, every line is a job, a setting, a comment, or rejected with a reason", () => {
  assert.ok(isCrontab(server));
  const { jobs, refused, notes } = readCrontab(server, options);
  assert.equal(jobs.length, 159);
  assert.deepEqual(
    refused.map(({ line, text, reason }) => [line, text.split(" ")[0], reason]),
    [
      [28, "@reboot", "it runs at boot, so choose where: --node NAME, --every-node or --tag TAG"],
      [29, "@reboot", "it runs at boot, so choose where: --node NAME, --every-node or --tag TAG"],
      [198, "*/5", "expected five time fields, like 0 9 * * 1-5, and a command"],
      [200, "run", "expected a schedule and a command, or NAME=value"],
    ],
  );
  assert.deepEqual(
    notes.map((note) => note.split(": ").slice(0, 2).join(": ")),
    ['line 10: MAILTO="ops@example.com"', "line 191: RANDOM_DELAY=30"],
  );
  const reported = new Set([...jobs, ...refused].map(({ line }) => line));
  const silent = server.split("\n").filter((line, at) => !reported.has(at + 1) && line.trim() !== "" && !/^\s*(#|[\w]+ ?= ?)/.test(line));
  assert.deepEqual(silent, []);
  assert.equal(new Set(jobs.map(({ job }) => job.job_id)).size, jobs.length);
});

test("a job does what cron did", () => {
  const line = "\t0\t9  * * mon-fri   cd app && ./report --date=$(date +\\%F)  # weekdays";
  const [job] = jobsOf("SHELL=/bin/bash", "USER=shop", "LOGNAME=shop", "HOME = /srv/shop", 'GREETING="a b" ', line);
  assert.deepEqual(job, {
    job_id: job?.job_id,
    job_type: "shell",
    schedule: { cron: "0 9 * * mon-fri", timezone: "Europe/Berlin" },
    payload: {
      argv: ["/bin/bash", "-c", "cd app && ./report --date=$(date +%F)  # weekdays"],
      env: { USER: "shop", HOME: "/srv/shop", GREETING: "a b", SHELL: "/bin/bash", ...keepingBackground },
      cwd: "~",
    },
    overlap: "allow",
    retry: { max_attempts: 1 },
    timeout: "P30D",
  });
});

test("text after the first unescaped % is stdin", () => {
  const cases: readonly (readonly [string, string, string | undefined])[] = [
    ["mail a%Hello,%%bye", "mail a", "Hello,\n\nbye\n"],
    ["mail a%Hello%", "mail a", "Hello\n"],
    ["date +\\%F", "date +%F", undefined],
    ["echo 'a\\nb'", "echo 'a\\nb'", undefined],
    ["cat%a\\\\b \\\\%c", "cat", "a\\\\b \\%c\n"],
    ["cat%100\\% sure", "cat", "100% sure\n"],
    ["cat%", "cat", undefined],
  ];
  for (const [line, command, stdin] of cases) {
    assert.deepEqual(
      jobsOf(`0 0 * * * ${line}`)[0]?.payload,
      { command, env: keepingBackground, cwd: "~", ...(stdin === undefined ? {} : { stdin }) },
      line,
    );
  }
});

test("a line is refused if crons disagree about it, or it would lack an environment variable", () => {
  const reasonOf = (text: string): string => readCrontab(text, options).refused[0]?.reason ?? "";
  assert.match(reasonOf(String.raw`0 3 * * * /opt/find 'a\\s*b'`), /as one backslash, and cronie as two; move the command into a script/);
  assert.match(reasonOf("PAWL_TOKEN=a\n@daily pawl job ls"), /the environment variable of line 1/);
});

test("nicknames, zones, random times and comments", () => {
  const jobs = jobsOf(
    "@daily a",
    "CRON_TZ=UTC",
    "# Cleans up.",
    "#  And more.",
    "@Weekly b",
    "#0 0 * * * off",
    "0~9 5 * * * c",
    "CRON_TZ=Asia/Tokyo",
    "-*/5 * * * * d",
  );
  assert.deepEqual(
    jobs.map(({ schedule }) => schedule?.timezone),
    ["Europe/Berlin", undefined, undefined, "Asia/Tokyo"],
  );
  assert.deepEqual(
    jobs.map(({ description }) => description),
    [undefined, "Cleans up. And more.", undefined, undefined],
  );
  const [daily, weekly, random, marked] = jobs.map(({ schedule }) => schedule?.cron);
  assert.deepEqual([daily, weekly, marked], ["@daily", "@Weekly", "*/5 * * * *"]);
  assert.match(random ?? "", /^\d 5 \* \* \*$/);
  assert.equal(jobsOf("0~9 5 * * * c")[0]?.schedule?.cron, random, "the same time whenever it is read");
});

test("the user column is detected by name, or set explicitly", () => {
  const text = "17 *\t* * *\troot    cd / && run-parts /etc/cron.hourly\n25 6 * * * www-data /usr/bin/php cron.php\n";
  const { jobs, notes } = readCrontab(text, options);
  assert.deepEqual(
    jobs.map(({ job }) => [job.labels, job.payload]),
    [
      [{ user: "root" }, { command: "cd / && run-parts /etc/cron.hourly", env: keepingBackground, cwd: "~" }],
      [{ user: "www-data" }, { command: "/usr/bin/php cron.php", env: keepingBackground, cwd: "~" }],
    ],
  );
  assert.deepEqual([notes, jobs.map(({ formerUser }) => formerUser)], [[], ["root", "www-data"]]);
  const own = readCrontab("0 0 * * * alice backup", { ...options, userColumn: true });
  assert.deepEqual(own.jobs[0]?.job.payload, { command: "backup", env: keepingBackground, cwd: "~" });
  assert.deepEqual(jobsOf("0 0 * * * alice backup")[0]?.payload, { command: "alice backup", env: keepingBackground, cwd: "~" });
});

test("ids depend on the command, not on its position or schedule", () => {
  const before = jobsOf("0 9 * * * /opt/report.sh --all", "0 1 * * * a", "0 2 * * * a").map(({ job_id: id }) => id);
  const after = jobsOf("PATH=/bin", "0 1 * * * a", "5 2 * * * a", "", "30 9 * * 1 /opt/report.sh --all").map(({ job_id: id }) => id);
  assert.deepEqual(after.toSorted(), before.toSorted());
  assert.match(before[0] ?? "", /^report-[0-9a-f]{6}$/);
  const prefixed = readCrontab("0 9 * * * /opt/report.sh --all", { ...options, prefix: "web1-" }).jobs[0]?.job.job_id;
  assert.equal(prefixed, `web1-${before[0]}`);
});

test("prose, settings and CSV aren't crontabs", () => {
  const texts = ["a = 1\nb = 2", "0 apples and 3 pears fell from it", "1,2,3,4,5,6\n1,2,3,4,5,6", "# a comment", "apiVersion: v1", ""];
  assert.deepEqual(texts.filter(isCrontab), []);
  assert.ok(isCrontab("\n# x\nMAILTO=a\n@daily b"));
});

test("a job is named after its program, ignoring paths, wrappers and redirections", () => {
  const commands = [
    "$HOME/bin/backup.sh >> log 2>&1",
    "${HOME}/bin/backup.sh",
    "~/bin/backup.sh >/dev/null",
    '"$HOME/bin/backup.sh" --all',
    "cd app && ./backup",
    ". $HOME/.profile; ~anna/backup",
    "source ~/.bashrc && python3 ~/backup.py",
    "flock -n ~/one.lock backup",
    "2>/dev/null backup",
    '"$HOME"/backup',
  ];
  for (const command of commands) assert.match(jobsOf(`0 3 * * * ${command}`)[0]?.job_id ?? "", /^backup-[0-9a-f]{6}$/, command);
});

test("a line knows the id that the last release gave it", () => {
  const idsOf = (line: string, more: Partial<CrontabOptions> = {}): unknown[] => {
    const { jobs, formerIdsAt } = readCrontab(line, { ...options, ...more });
    return [jobs.at(-1)?.job.job_id, ...(formerIdsAt?.(line.split("\n").length) ?? [])];
  };
  // Each pair holds two job ids for the same crontab line: the current id, and the id from state version 2.
  assert.deepEqual(idsOf("0 3 * * * $HOME/bin/backup.sh >> log 2>&1").slice(0, 2), ["backup-141a38", "log-141a38"]);
  assert.deepEqual(idsOf("0 3 * * * $HOME/bin/backup.sh >> $HOME/backup.log 2>&1").slice(0, 2), ["backup-441713", "2-441713"]);
  assert.ok(idsOf("5 4 * * * gup /opt/gup/update", { userColumn: true }).includes("gup-bfeab3"));
  assert.ok(idsOf("*/10 * * * * * /usr/local/bin/poll", { sixth: "seconds" }).includes("poll-099ab5"));
  assert.equal(jobsOf("0~59 4 * * * ~/bin/backup.sh r")[0]?.schedule?.cron, "49 4 * * *", "and its random minute");
  const [alone] = idsOf("0 3 * * * /bin/a");
  const before = "@reboot /bin/a\n@300 /bin/a\n* * * * * * /bin/a\n0 3 * * * -n /bin/a\n";
  assert.equal(idsOf(`${before}0 3 * * * /bin/a`, { sixth: "seconds", place })[0], alone, "lines that are read only now take no id away");
});

test("more than five time fields are refused with both readings, and never become part of the command", () => {
  const reasonOf = (line: string, more: Partial<CrontabOptions> = {}): string =>
    readCrontab(line, { ...options, ...more }).refused[0]?.reason ?? "";
  assert.match(reasonOf("*/10 * * * * * /bin/poll"), /^it has 6 time fields.*--seconds .*10 seconds.*--years .*10 minutes/);
  assert.match(reasonOf("0 12 * * 1 2027 /bin/poll"), /--seconds .*not valid.*--years .*Monday, in 2027/);
  assert.match(reasonOf("0 */5 * * * * * /bin/poll"), /^it has 7 time fields.*--seconds .*5 minutes/);
  for (const sixth of ["?", "0", "1-5", "MON-FRI", "sun", "6L", "fri#2", "1,3", "*/2"]) {
    assert.match(reasonOf(`0 0 9 * * ${sixth} /bin/poll`), /^it has 6 time fields/, sixth);
  }
  for (const command of ["7z a x", "2to3 x", "monit summary", "sunwait x", "~/x", "[ -e x ] && x"]) {
    assert.equal(reasonOf(`0 9 * * * ${command}`), "", command);
  }
  assert.match(reasonOf("0 12 * * 1 2027 /bin/poll", { sixth: "seconds" }), /2027 is a year.*--years/);
  assert.match(reasonOf("0 12 * * 1 2027,2029 /bin/poll", { sixth: "years" }), /one range of years/);
  assert.match(reasonOf("0 12 * * * 1 /bin/poll", { sixth: "years" }), /"1" isn't a year/);
  assert.match(reasonOf("* * * * * *", { sixth: "seconds" }), /the command is missing/);
  assert.match(reasonOf("@monthly 15 cron.monthly run-parts /etc/cron.monthly"), /is an anacrontab line/);
});

test("BSD's options and nicknames", () => {
  const jobs = jobsOf("0 1 * * * -n /bin/a -n", "0 1 * * * -q -s /bin/a", "@every_second /bin/a", "@300 /bin/a");
  assert.deepEqual(
    jobs.map(({ payload, overlap }) => [payload, overlap]),
    [
      [{ command: "/bin/a -n", env: keepingBackground, cwd: "~" }, "allow"],
      [{ command: "/bin/a", env: keepingBackground, cwd: "~" }, "skip"],
      [{ command: "/bin/a", env: keepingBackground, cwd: "~" }, "allow"],
      [{ command: "/bin/a", env: keepingBackground, cwd: "~" }, "skip"],
    ],
  );
  assert.deepEqual([jobs[2]?.schedule?.cron, jobs[3]?.schedule], ["* * * * * *", { every: "PT5M", after_end: true }]);
  assert.match(readCrontab("0 1 * * * -x /bin/a", options).refused[0]?.reason ?? "", /^-x is neither a command nor/);
  for (const command of ["a", "b", "c", "d"]) {
    const minutes = jobsOf(`0~59/20 * * * * ${command}`)[0]?.schedule?.cron?.split(" ")[0]?.split(",").map(Number) ?? [];
    assert.deepEqual(
      minutes.map((minute) => minute - (minutes[0] ?? 0)),
      [0, 20, 40],
      "a random offset, and every step",
    );
  }
});

test("@reboot runs at boot once it has a placement, and background commands are awaited", () => {
  const text = "@reboot a && b 2>&1 &\n@reboot screen -dmS w /bin/worker\n@daily a & b &";
  const { jobs, notes } = readCrontab(text, { ...options, place });
  assert.deepEqual(
    [jobs[0]?.job.schedule, jobs[0]?.job.payload],
    [{ at_boot: true }, { command: "a && b 2>&1", env: keepingBackground, cwd: "~" }],
  );
  assert.deepEqual(jobs[2]?.job.payload, { command: "a & b & wait", env: keepingBackground, cwd: "~" });
  assert.deepEqual(
    notes.map((note) => note.slice(0, 18)),
    ["line 1: Pawl stops", "line 2: Pawl stops"],
  );
});

test("a step is written out only where daylight saving time makes a difference", () => {
  const jobs = jobsOf("0-30/10 2 * * * a", "0-30/10 8-18 * * * a", "*/10 2 * * * a", "CRON_TZ=Asia/Tokyo", "0-30/10 2 * * * a");
  const crons = ["0,10,20,30 2 * * *", "0-30/10 8-18 * * *", "*/10 2 * * *", "0-30/10 2 * * *"];
  assert.deepEqual(
    jobs.map(({ schedule }) => schedule?.cron),
    crons,
  );
});

test("a cron.d file is recognized by its comments, and unclear cases get a note", () => {
  const read = (text: string): unknown[] => {
    const { jobs, notes } = readCrontab(text, options);
    return [jobs[0]?.job.labels, notes.some((note) => note.endsWith("add --user-column"))];
  };
  assert.deepEqual(read("# m h dom mon dow user command\n5 4 * * * gup update"), [{ user: "gup" }, false]);
  assert.deepEqual(read("5 4 * * * news /opt/gup/update\n5 4 * * * mon /bin/a"), [{ user: "news" }, false]);
  assert.deepEqual(read("5 4 * * * gup /opt/gup/update"), [undefined, true]);
  assert.deepEqual(read("5 4 * * * php /opt/gup/update"), [undefined, false]);
  assert.deepEqual(read("5 4 * * * daemon --name a b\n5 4 * * * /bin/a b"), [undefined, false]);
  const { refused } = readCrontab("5 4 * * * /bin/a b\n5 4 * * * root", { ...options, userColumn: true });
  assert.deepEqual(
    refused.map(({ reason }) => reason.split(/[,;]/)[0]),
    ["expected a user before the command", "the command is missing after the user root"],
  );
});
