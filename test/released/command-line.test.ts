// This build's command line works against the last release's members, which operators need before an upgrade and after a rollback.

import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { layOut, Pawl, ran, until } from "../support/processes.ts";
import { builtRelease } from "./compat/builds.ts";
import { differences } from "./kept.ts";
import { LAST_RELEASE, lastRelease } from "./versions.ts";

const JOBS = '{"job_id": "applied", "job_type": "noop", "schedule": {"cron": "@yearly"}}';

/** Commands in order. One with an expected part of its JSON is a read, and is repeated until it prints that. "~" is the test's folder. */
const session: readonly (readonly [line: string, expected?: unknown])[] = [
  ["cluster status", { state_version: lastRelease.number }],
  ["health"],
  ["whoami"],
  ["node ls", [{ state: "up" }, { state: "up" }, { state: "up" }]],
  ["node settings a"],
  ["job add --id hello --cron @yearly --label team=a -- echo hello"],
  ["job trigger hello"],
  ["job history hello", [{ status: "completed" }]],
  ["job logs hello"],
  ["job why hello"],
  ["job pause hello"],
  ["job ls --status paused", [{ job_id: "hello" }]],
  ["job resume hello"],
  ["job add --id broken --max-attempts 1 -- false"],
  ["dead-letter ls", [{ job_id: "broken" }]],
  ["dead-letter redrive broken"],
  ["execution ls --status failed", [{ job_id: "broken" }, { job_id: "broken" }]],
  ["dead-letter aside broken --reason known"],
  ["apply ~/jobs.json --name shop --yes"],
  ["job get applied", { status: "scheduled" }],
  ["job export --out ~/jobs.ndjson"],
  ["job rm applied"],
  ["queue pause default"],
  ["queue resume default"],
  ["alert ls"],
  ["token add ci --grant viewer@default --out ~/ci.token"],
  ["audit verify"],
  ["backup ~/backup.pawl"],
  ["backup verify ~/backup.pawl"],
  ["cluster pause --wait 2m --save ~/backlog.json"],
  ["cluster resume"],
  ["node drain c --wait 2m"],
  ["node resume c"],
  ["cluster transfer b"],
  ["cluster status", { leader_id: "b" }],
  ["cluster bodies"],
  ["cluster remove c --force"],
  ["cluster status", { members: [{ id: "a" }, { id: "b" }] }],
];

test("an operator's commands work against the release's members", async (t) => {
  const release = builtRelease(LAST_RELEASE);
  const { nodes, folder } = await layOut(t, ["a", "b", "c"], "[shell]\nenabled = true");
  for (const node of nodes) node.process = new Pawl(["start", "--config", node.configFile], {}, release);
  for (const node of nodes) await node.ready();
  writeFileSync(join(folder, "jobs.json"), JOBS);
  const common = ["--json", "--server", nodes.map(({ api }) => api).join(), "--token-file", join(folder, "admin.token")];
  for (const [line, expected] of session) {
    let printed = "";
    await until(line, 20_000, async () => {
      const { code, stdout, stderr } = await ran([...common, ...line.split(" ").map((word) => word.replace("~", folder))], 120_000);
      printed = `${stdout}${stderr}`;
      assert.equal(code, 0);
      return expected === undefined || differences(expected, JSON.parse(stdout)).length === 0;
    }).catch((cause: unknown) => {
      throw new Error(`pawl ${line}\n${printed}`, { cause });
    });
  }
});
