// Scripts written for a release keep working: today's commands give the exit codes, ids and JSON that were recorded from that release.

import assert from "node:assert/strict";
import { test } from "node:test";
import { temporaryFolder } from "../support/processes.ts";
import { currentBuild } from "./calls/builds.ts";
import { namedCalls, playCommands, type Answers } from "./commands/play.ts";
import { FIRST_RECORDED, commandIn, commandsOf } from "./commands/released.ts";
import { assertAllCompatible } from "./kept.ts";
import { recorded, versions } from "./versions.ts";

const recordings = versions
  .filter(({ number }) => number >= FIRST_RECORDED)
  .map((version) => [version, recorded(version, "commands") as Answers] as const);

for (const [version, then] of recordings) {
  test(`every command of ${version.commit} has a recorded call`, () => {
    const commands = [...commandsOf(version).keys()];
    const names = [...Object.keys(then), ...Object.keys(recorded(version, "answers") as Answers)];
    const lines = names.filter((name) => !name.endsWith("--help")).map((name) => name.replace(/^(?:\$ )?pawl /, ""));
    const called = new Set(lines.map((line) => commandIn(line, commands)));
    const isGroup = (command: string): boolean => commands.some((other) => other.startsWith(`${command} `));
    assert.ok(commands.length > 100);
    assert.deepEqual(
      commands.filter((command) => !called.has(command) && !isGroup(command)),
      [],
    );
  });
}

// Use a separate node for each release. A newer release's recording has extra calls, and their side effects would change the output that an
// older recording expects.
test("command output matches each release, except for additions", async (t) => {
  for (const [version, then] of recordings) {
    await t.test(version.commit, async (inner) => {
      const calls = namedCalls().filter(({ name }) => name in then);
      assertAllCompatible([[version, then]], await playCommands(await currentBuild(), temporaryFolder(inner), calls));
    });
  }
});
