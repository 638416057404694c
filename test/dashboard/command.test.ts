// The job form shows a CLI command that creates the same job as the form. The command uses JSON for fields that have no flag.

import assert from "node:assert/strict";
import { test } from "node:test";
import { definitionCommand } from "../../src/dashboard/editor/cli-command.ts";

const add = ["pawl", "job", "add"];

test("a definition is shown as flags if every field has one", () => {
  const schedule = { cron: "0 7 * * 1-5", timezone: "Europe/Berlin" };
  const rows = [
    [
      { job_type: "shell", schedule, payload: { argv: ["sh", "-c", "echo 'a'"] }, job_id: "a", labels: { team: "x y" } },
      `pawl job add --cron '0 7 * * 1-5' --tz Europe/Berlin --id a --label 'team=x y' -- sh -c 'echo '\\''a'\\'''`,
    ],
    [
      { job_type: "http", schedule: { every: "PT10M" }, payload: { method: "GET", url: "https://a.example/" }, retry: { max_attempts: 5 } },
      "pawl job add --every PT10M --max-attempts 5 --method GET --url https://a.example/",
    ],
    [
      { job_type: "container", payload: { image: "tool:1", command: ["resize", "a b"] }, resources: { memory_mb: 64 } },
      "pawl job add --memory 64 --image tool:1 -- resize 'a b'",
    ],
    [{ job_type: "noop", schedule_time: "2026-11-21T09:30:00Z" }, "pawl job add --type noop --at 2026-11-21T09:30:00Z"],
  ] as const;
  for (const [fields, command] of rows) assert.equal(definitionCommand(add, fields), command);
});

test("anything else is shown as complete JSON", () => {
  const rows = [
    { delivery: "at_most_once" },
    { timeout: null },
    { payload: { argv: ["sh", "-c", "a"], cwd: "/" } },
    { retry: { jitter: 0 } },
    { job_type: "own", payload: { url: "a" } },
    { labels: {} },
    { job_type: "container", payload: { image: "a", env: { A: "b" } } },
  ];
  for (const fields of rows) assert.equal(definitionCommand(add, fields), `printf %s '${JSON.stringify(fields)}' | pawl job add --file -`);
});
