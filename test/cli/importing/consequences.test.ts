// An import's notes name the user, lock or service whose meaning is lost.

import assert from "node:assert/strict";
import { test } from "node:test";
import { readCrontab } from "../../../src/cli/import/crontab/crontab.ts";
import { possibleUser } from "../../../src/cli/import/crontab/line.ts";
import { localLockNotes, placedJob } from "../../../src/cli/import/placement.ts";

const options = { timezone: "UTC", userColumn: undefined, prefix: "" };
const crontab = (...commands: readonly string[]): string => commands.map((command) => `0 1 * * * ${command}`).join("\n");

test("a word before a command may be a user", () => {
  for (const command of ["flock /run/a.lock /opt/dump", "timeout 1h dump", "~/dump", "LANG=C dump", "pg_dump shop", "(cd /x; dump)"]) {
    assert.equal(possibleUser(crontab(`dumps ${command}`, "dumps rotate")), "dumps", command);
    assert.equal(possibleUser(crontab(command)), undefined, command);
  }
  for (const command of ["docker exec db dump", "bundle exec rake", "certbot renew"])
    assert.equal(possibleUser(crontab(command)), undefined);
});

test("a lock is named if its jobs can run on different machines", () => {
  const text = crontab("flock -w 10 /run/a.lock dump", "/usr/bin/flock -n '/run/a.lock' prune", "run-one sync", "report");
  const jobs = readCrontab(text, options).jobs.map(({ job }) => job);
  assert.match(localLockNotes(jobs).join("\n"), /^the lock \/run\/a.lock protects only one machine, so runs of \S+ and .*\nrun-one .*$/);
  assert.deepEqual(localLockNotes(jobs.map((job) => placedJob(job, { tags: ["node:web1"], isEveryNode: false }))), []);
  assert.deepEqual(localLockNotes(jobs.map((job) => placedJob(job, { tags: [], isEveryNode: true }))), []);
});
