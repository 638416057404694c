// Shell tab completion, and the matching help text.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { test } from "node:test";
import { realSystem, type System } from "../../src/system.ts";
import { fakeServer, ranWith } from "./helpers.ts";

/** Stretches the one-second completion timeout, since the machine may be busy with other tests. */
const patient: System = { ...realSystem, after: (delayMs, run) => realSystem.after(60 * delayMs, run) };

test("completions for a partial command line", async (t) => {
  const server = await fakeServer(t, { "GET /api/v1/jobs": { body: [{ job_id: "report" }, { job_id: "a:b" }] } });
  const complete = async (...words: readonly string[]): Promise<string[]> =>
    (await ranWith(["_complete", "--", ...words], { env: server.env, system: patient })).stdout.trimEnd().split("\n");
  const cases: readonly (readonly [string[], string[]])[] = [
    [["jo"], ["job"]],
    [["help", "sched"], [""]],
    [
      ["job", "re"],
      ["resume", "redrive"],
    ],
    [["job", "get", "re"], ["report"]],
    [
      ["--json", "job", "update", ""],
      ["report", "a:b"],
    ],
    [["job", "get", "report", ""], [""]],
    [["job", "lo"], ["logs"]],
    [["job", "logs", "-f", "re"], ["report"]],
    [["job", "trigger", "report", "a"], ["a:b"]],
    [["logs", "re"], ["report"]],
    [["jobs", "describe", "re"], ["report"]],
    [["execution", "ls", "--job", "a"], ["a:b"]],
    [
      ["job", "ls", "--s"],
      ["--search", "--status", "--select", "--sort", "--stale", "--server"],
    ],
    [["start", "--ca"], [""]],
    [
      ["schedule", "next", "--dst-gap", ""],
      ["run_at_gap_end", "skip"],
    ],
    [
      ["completion", ""],
      ["bash", "zsh", "fish"],
    ],
    [["job", "add", "--file", ""], [":files"]],
    [["job", "add", "--", "ls", ""], [":files"]],
  ];
  for (const [words, expected] of cases) assert.deepEqual(await complete(...words), expected, words.join(" "));
  assert.equal(server.asked[0]?.url, "/api/v1/jobs?consistency=stale&limit=1000&prefix=re");
  const down = await ranWith(["_complete", "--", "job", "get", ""], { env: { PAWL_SERVER: "127.0.0.1:1", PAWL_TOKEN: "x" } });
  assert.deepEqual(down, { code: 0, stdout: "", stderr: "" }, "without a server there is nothing to choose, and no complaint");
});

test("the bash script completes names, even with a colon", async () => {
  const { stdout: script } = await ranWith(["completion", "bash"]);
  const play = `pawl() { [[ "$*" == "_complete -- job get a:" ]] && printf 'a:b\\na:c\\n'; }
    ${script}
    COMP_LINE="pawl job get a:"; COMP_POINT=\${#COMP_LINE}; _pawl; echo "\${COMPREPLY[*]}"`;
  const ran = spawnSync("bash", ["-c", play], { encoding: "utf8" });
  assert.deepEqual([ran.stdout, ran.stderr], ["b c\n", ""]);
});

test("help works at any depth, and shows all options that apply", async () => {
  const help = async (...argv: readonly string[]): Promise<string> => (await ranWith(argv)).stdout;
  const listing = await help("job", "ls", "--help");
  assert.match(listing, /--status <status>[^]*Global Options:[^]*--server <urls>[^]*--json/);
  assert.equal(await help("help", "job", "ls"), listing);
  assert.doesNotMatch(await help("help", "schedule", "next"), /--server/);
  assert.doesNotMatch(await help("--help"), /_complete/);
  const missing = await ranWith(["help", "node", "reboot"]);
  const known = "`pawl node` has ls, drain, demand, settings, resume, help";
  assert.deepEqual([missing.code, missing.stderr], [2, `pawl: there is no \`pawl node reboot\`; ${known}\n`]);
});
