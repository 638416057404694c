// Importing a systemd timer and its service: the job runs what systemd ran, or is refused.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { test } from "node:test";
import type { ImportedFile } from "../../../src/cli/import/imported-jobs.ts";
import type { ImportPlace } from "../../../src/cli/import/placement.ts";
import { readTimers } from "../../../src/cli/import/systemd/timer.ts";
import { loadUnits } from "../../../src/cli/import/systemd/unit-files.ts";
import { timeSpanMs } from "../../../src/cli/import/systemd/on-calendar.ts";
import { parseCommand } from "../../../src/worker/shell/command.ts";
import { keepingBackground } from "../../../src/definition/background.ts";
import { folder, ranWith } from "../helpers.ts";

const options = { timezone: "UTC", userColumn: undefined, prefix: "" };
const web1 = { tags: ["node:web1"], isEveryNode: false };
const ONESHOT = "[Service]\nType=oneshot\nExecStart=/bin/backup";

async function read(text: string, file = "-", place?: ImportPlace): Promise<ImportedFile> {
  return readTimers(await loadUnits(text, file, async (path) => readFileSync(path, "utf8")), { ...options, place });
}

/** Imports a timer and a service in `systemctl cat` format. */
function pair(timer: string, service = ONESHOT, place?: ImportPlace): Promise<ImportedFile> {
  return read(`# /etc/systemd/system/a.timer\n[Timer]\n${timer}\n\n# /etc/systemd/system/a.service\n${service}\n`, "-", place);
}

/** Imports the service as a job, runs the job's command, and returns its exit code and output. */
async function runService(service: string): Promise<[number | null, string]> {
  const { jobs, refused } = await pair("OnCalendar=daily", `[Service]\nType=oneshot\n${service}`);
  assert.deepEqual(refused, []);
  const {
    argv: [program = "", ...args],
    env,
    cwd,
  } = parseCommand(jobs[0]?.job.payload);
  const { status, stdout } = spawnSync(program, args, { cwd, env: { PATH: process.env["PATH"], ...env }, encoding: "utf8" });
  return [status, stdout];
}

test("a timer and its service become one job", async () => {
  const service = [
    "[Unit]",
    "Description=Nightly backup of %N",
    "After=network.target",
    "After=postgresql.service",
    "[Service]",
    "Type=oneshot",
    "User=anna",
    "Environment=A=1 'B=2 3'",
    "WorkingDirectory=/srv",
    "; a comment",
    "ExecStart=/bin/backup \\",
    "# another one",
    "  --all",
    "TimeoutStartSec=2h",
    "SuccessExitStatus=1 TEMPFAIL",
    "PrivateTmp=no",
    "Nice=10",
    "[Install]",
    "WantedBy=multi-user.target",
  ].join("\n");
  const { jobs, notes } = await pair("OnCalendar=*-*-* 04:00:00\nRandomizedDelaySec=10m\nPersistent=true", service);
  assert.deepEqual(
    jobs.map(({ job }) => job),
    [
      {
        job_id: "a",
        job_type: "shell",
        description: "Nightly backup of a",
        schedule: { cron: "0 4 * * *", jitter: "PT10M" },
        payload: { argv: ["/bin/backup", "--all"], env: { A: "1", B: "2 3" }, cwd: "/srv" },
        labels: { user: "anna" },
        timeout: "PT2H",
        retry: { max_attempts: 1 },
        overlap: "queue",
        misfire: { policy: "fire_once" },
        exit_codes: "1=ok 75=ok",
      },
    ],
  );
  assert.deepEqual(notes, [
    "a.timer: the random delay is chosen once, as with FixedRandomDelay=yes",
    "a.timer: not imported: After=postgresql.service, Nice",
  ]);
  assert.deepEqual((await pair("OnCalendar=daily")).jobs[0]?.job.misfire, { policy: "skip" });
});

test("each kind of trigger", async () => {
  const schedulesOf = async (timer: string): Promise<unknown[]> =>
    (await pair(timer, ONESHOT, web1)).jobs.map(({ job }) => [job.job_id, job.schedule, job.concurrency_key]);
  const cases: readonly (readonly [string, readonly unknown[]])[] = [
    ["OnBootSec=15min\nOnUnitActiveSec=1d", [["a", { every: "P1D" }, undefined]]],
    ["OnActiveSec=0\nOnUnitInactiveSec=5h 30min", [["a", { every: "PT5H30M", after_end: true }, undefined]]],
    ["OnBootSec=50", [["a", { at_boot: true }, undefined]]],
    ["OnCalendar=Mon 9:00\nOnCalendar=Sat 11:00", [["a", { any_of: [{ cron: "0 9 * * MON" }, { cron: "0 11 * * SAT" }] }, undefined]]],
    ["OnBootSec=1\nOnCalendar=daily\nOnCalendar=\nOnCalendar=6:00", [["a", { cron: "0 6 * * *" }, undefined]]],
    [
      "OnCalendar=daily\nOnBootSec=0",
      [
        ["a", { cron: "0 0 * * *" }, "a"],
        ["a-boot", { at_boot: true }, "a"],
      ],
    ],
    [
      "OnCalendar=daily\nOnUnitActiveSec=6h",
      [
        ["a", { cron: "0 0 * * *" }, "a"],
        ["a-interval", { every: "PT6H" }, "a"],
      ],
    ],
  ];
  for (const [timer, schedules] of cases) assert.deepEqual(await schedulesOf(timer), schedules, timer);
  const nine = await pair([1, 2, 3, 4, 5, 6, 7, 8, 9].map((hour) => `OnCalendar=${hour}:${hour}`).join("\n"));
  assert.deepEqual(
    nine.jobs.map(({ job }) => [job.job_id, job.schedule?.any_of?.length]),
    [
      ["a", 8],
      ["a-2", undefined],
    ],
  );
  const [late] = (await pair("OnBootSec=2min", `${ONESHOT}\nTimeoutSec=60`, web1)).jobs;
  assert.deepEqual([late?.job.payload, late?.job.timeout], [{ command: "sleep 120; /bin/backup", cwd: "/" }, "PT3M"]);
  assert.match((await pair("OnBootSec=15min\nOnUnitActiveSec=1d")).notes.join(), /OnBootSec only starts the interval/);
});

test("time spans are those of `systemd-analyze timespan`", () => {
  const spans = {
    "2 h": 7_200_000,
    "2hours": 7_200_000,
    "48hr": 172_800_000,
    "1y 12month": 63_115_200_000,
    "55s500ms": 55_500,
    "300ms20s 5day": 432_020_300,
    "50": 50_000,
    "1.5m": 90_000,
    "1w": 604_800_000,
  };
  assert.deepEqual(Object.fromEntries(Object.keys(spans).map((text) => [text, timeSpanMs(text)])), spans);
});

test("a command gets the arguments that systemd.service(5) says", async () => {
  const echo = "printf [%%s]";
  const cases: readonly (readonly [string, string])[] = [
    [`Environment="ONE=one" 'TWO=two two'\nExecStart=${echo} $ONE $TWO \${TWO}`, "[one][two][two][two two]"],
    [`ExecStart=${echo} one ; ${echo} "two two"`, "[one][two two]"],
    [`ExecStart=${echo} / >/dev/null & \\; \\\nls`, "[/][>/dev/null][&][;][ls]"],
    [`ExecStart=:${echo} $USER \${A}\nExecStart=-false\nExecStartPost=+${echo} $$A a$B`, "[$USER][${A}][$A][a$B]"],
    [`Environment=A=*\nExecStart=${echo} $A $NONE \${NONE} "it's" $(id) \`id\``, "[*][][it's][$(id)][`id`]"],
    [`ExecStart=${echo} "a\\tb" \\x41\\101\\s --x="y z" %n %h 100%`, "[a\tb][AA ][--x=y z][a.service][/root][100%]"],
    [`ExecStart=old\nExecStart=\nExecStart=pwd\nWorkingDirectory=-/nonexistent`, "/\n"],
  ];
  for (const [service, output] of cases) assert.deepEqual(await runService(service), [0, output], service);
});

test("steps, conditions and environment files behave as under systemd", async (t) => {
  const file = join(folder(t), "env");
  writeFileSync(file, "A=file\n");
  const cases: readonly (readonly [string, number, string])[] = [
    ["ExecStart=echo b\nExecStartPre=echo a\nExecStartPost=echo c", 0, "a\nb\nc\n"],
    ["ExecStartPre=sh -c 'exit 3'\nExecStart=-echo b\nExecStopPost=echo c", 3, "c\n"],
    ["ExecCondition=false\nExecStart=echo a", 0, ""],
    [`ExecStart=echo a\n[Unit]\nConditionPathExists=!${file}`, 0, ""],
    [`ExecStart=echo a\n[Unit]\nConditionPathExists=${file}`, 0, "a\n"],
    ["ExecStart=echo a\n[Unit]\nAssertPathExists=/nonexistent", 1, ""],
    [`Environment=A=unit\nEnvironmentFile=-/nonexistent\nEnvironmentFile=${file}\nExecStart=printenv A`, 0, "file\n"],
  ];
  for (const [service, code, output] of cases) assert.deepEqual(await runService(service), [code, output], service);
});

test("Restart becomes retries, and KillMode=process keeps background processes", async () => {
  const jobOf = async (settings: string) => (await pair("OnCalendar=daily", `${ONESHOT}\n${settings}`)).jobs[0]?.job;
  assert.deepEqual((await jobOf("Restart=on-failure"))?.retry, { max_attempts: 5, backoff: "fixed", initial_delay: "PT0.1S", jitter: 0 });
  assert.equal((await jobOf("Restart=on-failure\nRestartSec=30"))?.retry?.max_attempts, 1000);
  assert.equal(
    (await jobOf("Restart=on-failure\nRestartSec=30\n[Unit]\nStartLimitIntervalSec=1h\nStartLimitBurst=3"))?.retry?.max_attempts,
    3,
  );
  assert.deepEqual((await jobOf("KillMode=process"))?.payload, { argv: ["/bin/backup"], env: keepingBackground, cwd: "/" });
});

test("ExecStopPost runs after Pawl has stopped the command", async () => {
  const service = "ExecStart=sh -c 'kill -TERM $$PPID $$$$'\nExecStart=echo never\nExecStopPost=echo ${SERVICE_RESULT} ${EXIT_STATUS}";
  assert.deepEqual(await runService(service), [143, "timeout TERM\n"]);
});

test("an untranslatable unit is rejected with the setting and the reason", async () => {
  const cases: readonly (readonly [string, string, RegExp])[] = [
    ["OnBootSec=1min", ONESHOT, /--node NAME, --every-node or --tag TAG/],
    ["OnCalendar=25:00", ONESHOT, /^OnCalendar=25:00: the hour 25 isn't/],
    ["OnCalendar=daily Mars/Olympus", ONESHOT, /^OnCalendar=daily Mars\/Olympus: .*Mars\/Olympus/],
    ["OnUnitActiveSec=soon", ONESHOT, /^OnUnitActiveSec=soon: expected a time span/],
    ["OnUnitActiveSec=1h\nOnUnitInactiveSec=1h", ONESHOT, /several intervals/],
    ["OnClockChange=yes", ONESHOT, /no OnCalendar=/],
    ["OnCalendar daily", ONESHOT, /expected Key=value/],
    ["OnCalendar=daily\nUnit=b.target", ONESHOT, /it starts b\.target/],
    ["OnCalendar=daily\nUnit=b.service", ONESHOT, /b\.service, which is missing/],
    ["OnCalendar=daily", `${ONESHOT}\nType=forking`, /Type=forking/],
    [
      "OnCalendar=daily\nWakeSystem=yes",
      `${ONESHOT}\nPrivateTmp=yes\nNovelty=1`,
      /can't honour WakeSystem, PrivateTmp, Novelty; .* a copy/,
    ],
    ["OnCalendar=daily", `${ONESHOT}\n[Unit]\nWants=network.target b.service\nOnFailure=c.service`, /honour Wants=b\.service, OnFailure;/],
    ["OnCalendar=daily", `${ONESHOT}\n[Unit]\nConditionACPower=true\nConditionPathExists=|/a`, /ConditionACPower, ConditionPathExists/],
    ["OnCalendar=daily", `${ONESHOT}\nRestart=always\nGroup=adm\nRuntimeDirectory=a`, /Restart, Group, RuntimeDirectory/],
    ["OnCalendar=daily", `${ONESHOT}\nStandardOutput=file:/a`, /honour StandardOutput/],
    ["OnCalendar=daily", `${ONESHOT} \${INVOCATION_ID}`, /only systemd sets \$INVOCATION_ID/],
    ["OnCalendar=daily", `${ONESHOT}\nSuccessExitStatus=SIGHUP`, /SIGHUP isn't an exit code/],
    ["OnCalendar=daily", `${ONESHOT}\nType=simple\nExecStartPost=/bin/a`, /beside its command/],
    ["OnCalendar=daily", `${ONESHOT}\nRemainAfterExit=yes`, /only once/],
    ["OnCalendar=daily", `${ONESHOT}\nRootDirectory=/jail`, /RootDirectory=/],
    ["OnCalendar=daily", `${ONESHOT} 'a`, /^ExecStart=.*a quote isn't closed/],
    ["OnCalendar=daily", `${ONESHOT} +%F`, /the specifier %F/],
    ["OnCalendar=daily", `${ONESHOT}\nExecStart=`, /has no ExecStart=/],
  ];
  for (const [timer, service, reason] of cases) {
    const { jobs, refused } = await pair(timer, service);
    assert.deepEqual([jobs, refused.map(({ line, text }) => [line, text])], [[], [[2, "a.timer"]]], timer);
    assert.match(refused[0]?.reason ?? "", reason);
  }
});

test("the service, its template and the drop-ins are found next to the timer", async (t) => {
  const root = join(folder(t), "systemd", "user");
  const files = {
    "dump@.timer": "[Timer]\nOnCalendar=weekly\n",
    "dump@.service": "[Service]\nExecStart=/bin/old\n",
    "dump@.service.d/20-run.conf": "[Service]\nExecStart=\nExecStart=%h/dump %i %I\n",
    "dump@15-main.timer.d/override.conf": "[Timer]\nOnCalendar=\nOnCalendar=3:00\n",
  };
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(root, name)), { recursive: true });
    writeFileSync(join(root, name), text);
  }
  const link = join(root, "timers.target.wants", "dump@15-main.timer");
  mkdirSync(dirname(link));
  symlinkSync(join(root, "dump@.timer"), link);
  const dryRun = (path: string): ReturnType<typeof ranWith> => ranWith(["job", "import", path, "--dry-run", "--json", "--tz", "UTC"]);
  const [job] = JSON.parse((await dryRun(link)).stdout).jobs;
  assert.deepEqual([job.job_id, job.next[0], job.runs], ["dump-15-main", "Sun 2026-11-22 03:00 UTC", '"$HOME"/dump 15-main 15/main']);
  assert.match((await dryRun(join(root, "dump@.timer"))).stdout, /it is a template/);
  assert.match((await dryRun(join(root, "dump@.service"))).stderr, /without a \[Timer\] section; import the \.timer file/);
});

test("`systemctl cat` output imports several timers with drop-ins, and a bare unit gets a hint", async () => {
  const printed = [
    "# /lib/systemd/system/a.timer\n[Timer]\nOnCalendar=daily",
    "# /etc/systemd/system/a.timer.d/override.conf\n[Timer]\nOnCalendar=\nOnCalendar=hourly",
    "# /lib/systemd/system/b.timer\n[Timer]\nOnCalendar=weekly\nUnit=a.service",
    `# /lib/systemd/system/a.service\n${ONESHOT}`,
  ];
  const { jobs } = await read(printed.join("\n\n"));
  assert.deepEqual(
    jobs.map(({ line, job }) => [line, job.job_id, job.schedule?.cron]),
    [
      [2, "a", "0 * * * *"],
      [11, "b", "0 0 * * MON"],
    ],
  );
  assert.match((await read(`[Timer]\nOnCalendar=daily\n${ONESHOT}`)).refused[0]?.reason ?? "", /systemctl cat NAME\.timer NAME\.service/);
});
