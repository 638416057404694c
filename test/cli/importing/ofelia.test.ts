// Tests importing jobs from the Ofelia scheduler, both from its INI file and from the labels in a Compose file.

import assert from "node:assert/strict";
import { test } from "node:test";
import { normalizeJob } from "../../../src/cli/import/existing.ts";
import { keepingBackground } from "../../../src/definition/background.ts";
import { NOW_MS, ranWith } from "../helpers.ts";
import { onlyJob, onlyReason, read } from "./translated.ts";

function ini(kind: string, ...lines: readonly string[]): string {
  return [`[${kind} "a"]`, "schedule = @hourly", ...lines].join("\n");
}

test("each job kind keeps its command", () => {
  const rows: readonly (readonly [string, object])[] = [
    [
      ini("job-local", "Command = touch 'a b' c\"\\\\\" d", "dir = /tmp/", "environment = A=1", "environment = B=x=y"),
      { argv: ["touch", "a b", "c d"], env: { A: "1", B: "x=y", ...keepingBackground }, cwd: "/tmp/" },
    ],
    [ini("job-local", "command = \"sh -c 'a; b # c'\" ; why"), { argv: ["sh", "-c", "a; b # c"], env: keepingBackground }],
    [
      ini("job-local", String.raw`command = sh -c \"a b\" ` + "\\", "  {} > c d"),
      { argv: ["sh", "-c", "a b", "{}", "> c d"], env: keepingBackground },
    ],
    [
      ini("job-exec", "container = nginx", "command = /bin/bash /flush.sh", "user = www-data", "tty", "environment = A=1"),
      { argv: ["docker", "exec", "--user=www-data", "--tty", "--env=A=1", "nginx", "/bin/bash", "/flush.sh"] },
    ],
    [
      ini("job-run", "image = alpine:3", "command = sh -c 'date | tee /t/d'", "volume = /tmp/t:/t:rw", "volume = cache:/c:ro"),
      {
        image: "alpine:3",
        command: ["sh", "-c", "date | tee /t/d"],
        mounts: [
          { source: "/tmp/t", target: "/t" },
          { source: "cache", target: "/c", read_only: true },
        ],
      },
    ],
    [
      ini("job-run", "image = alpine:3", "network = backend", "volume = /a:/b"),
      { argv: ["docker", "run", "--rm", "--user=root", "--network=backend", "--volume=/a:/b", "alpine:3"] },
    ],
    [ini("job-run", "container = backup"), { argv: ["docker", "start", "--attach", "backup"] }],
  ];
  for (const [text, payload] of rows) {
    const { job } = onlyJob(text);
    assert.deepEqual([job["job_type"], job["payload"]], ["image" in payload ? "container" : "shell", payload]);
    assert.equal(normalizeJob(JSON.stringify(job), NOW_MS).retry?.max_attempts, 1);
  }
  const overlaps = ["no-overlap = true", ""].map((line) => onlyJob(ini("job-local", "command = date", line)).job["overlap"]);
  assert.deepEqual(overlaps, ["skip", "allow"]);
});

test("behavior differences get a note, without passwords", () => {
  const { notes } = onlyJob(`[global]\nsmtp-password = hunter2\n\n${ini("job-local", 'command = sh -c "a b"; c', "save-folder = /x")}`);
  const wanted = [/^line 1: not imported: smtp-password;/, /^line 4: not imported: save-folder/m, /ends at the ;/, /single quotes do/];
  for (const note of wanted) assert.match(notes, note);
  assert.doesNotMatch(notes, /hunter2/);
});

test("unclear or unrunnable jobs are rejected", () => {
  const local = (...lines: readonly string[]): string => ini("job-local", "command = date", ...lines);
  const rows: readonly (readonly [string, RegExp])[] = [
    [local("schedule = 0 1 * * *"), /five fields mean "0 1 \* \* \* \*" up to ofelia 0\.3 and "0 0 1 \* \* \*" since 0\.4/],
    [local("schedule = 0 0 4 */2 * 1"), /both day fields must match.*write "0 0 4 1-31\/2 \* 1"/],
    [local("schedule ="), /no schedule/],
    [local("workdir = /app"), /workdir isn't supported/],
    [local("no-overlap = perhaps"), /expected true or false/],
    [local("dir: /app"), /^line 4 isn't of the form name = value/],
    [local('dir = "/app'), /^line 4 has a double quote that isn't closed/],
    [local("command = echo {a b}"), /starts with \{ in single quotes/],
    [ini("job-local"), /no command/],
    [ini("job-exec", "command = date"), /no container/],
    [ini("job-service-run", "image = ubuntu"), /Swarm/],
    ["[job-local]\nschedule = @daily", /expected a section with a name/],
  ];
  for (const [text, reason] of rows) assert.match(onlyReason(text), reason);
});

const compose = `x-common: &common
  ofelia.enabled: "true"
services:
  ofelia:
    image: mcuadros/ofelia:0.3.22
    environment: [TZ=Europe/Berlin]
    labels:
      ofelia.job-local.tick.schedule: "0 30 4 */2 * 1"
      ofelia.job-local.tick.command: "sh -c 'echo $$HOME'"
      ofelia.job-local.tick.environment: '["A=1", "B=2"]'
      ofelia.slack-webhook: https://example.com/secret
  nginx:
    labels:
      <<: *common
      ofelia.job-exec.uname.schedule: "@every 5s"
      ofelia.job-exec.uname.command: uname -a
  db:
    container_name: postgres
    labels:
      - ofelia.enabled=true
      - ofelia.job-exec.dump.schedule=@daily
      - ofelia.job-exec.dump.command=pg_dump --file=a
      - ofelia.job-exec.other.schedule=\${WHEN}
      - ofelia.job-local.stray.schedule=@daily
  cache:
    labels: {ofelia.job-exec.off.schedule: "@daily"}
`;

test("the labels of a Compose file, by line", () => {
  const { jobs, refused, notes } = read(compose);
  assert.deepEqual(
    jobs.map(({ line, job }) => [line, job.job_id, job.schedule?.cron ?? job.schedule?.every, job.payload]),
    [
      [8, "tick", "0 30 4 */2 * 1", { argv: ["sh", "-c", "echo $HOME"], env: { A: "1", B: "2", ...keepingBackground } }],
      [15, "uname", "PT5S", { argv: ["docker", "exec", "--user=root", "myshop-nginx-1", "uname", "-a"] }],
      [21, "dump", "@daily", { argv: ["docker", "exec", "--user=root", "postgres", "pg_dump", "--file=a"] }],
    ],
  );
  assert.equal(jobs[0]?.job.schedule?.timezone, "Europe/Berlin");
  const reasons = refused.map(({ line, reason }) => `${line} ${reason}`).join("\n");
  assert.match(reasons, /^23 it uses \$\{WHEN\}.*\n24 ofelia 0\.3 ignores it.*\n26 .* lacks the label ofelia\.enabled=true$/);
  assert.match(notes.join("\n"), /^line 11: not imported: ofelia\.slack-webhook;.*^line 15: .* assumed to be myshop-nginx-1/ms);
  assert.match(read(compose, undefined, "standard input").refused[0]?.reason ?? "", /depends on the Compose project name/);
  assert.match(JSON.stringify(read(`name: web\n${compose}`, undefined, "standard input").jobs[1]), /"web-nginx-1"/);
  assert.match(onlyReason("services:\n  web:\n    image: nginx\n"), /has no ofelia jobs/);
});

test("the command recognizes an INI file, and passes on --tz and --prefix", async () => {
  const input = `; nightly\r\n${ini("job-run", "image = alpine:3", "command = echo hi", "schedule = 0 30 3 * * *")}`;
  const { code, stdout } = await ranWith(["job", "import", "-", "--dry-run", "--tz", "Asia/Tokyo", "--prefix", "web1-"], { input });
  assert.match(stdout, /^line 2: web1-a\n.*2026-11-22 03:30.*Asia\/Tokyo\n {2}container alpine:3 echo hi\n/);
  assert.equal(code, 0);
});
