// Runs commands against a released build, and saves their output to commands.json. Existing recordings aren't overwritten.
// Usage: node test/released/commands/record.ts NUMBER
// NUMBER is a version from versions.ts.

import assert from "node:assert/strict";
import { existsSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { releasedBuild } from "../calls/builds.ts";
import { builtRelease } from "../compat/builds.ts";
import { differences } from "../kept.ts";
import { folderOf, recorded, versions, type Version } from "../versions.ts";
import { namedCalls, playCommands, type Answers, type NamedCall } from "./play.ts";
import { commandIn, commandsOf } from "./released.ts";

/** Returns the calls that this release supports, leaving out those that need a newer command or flag. */
function callsOf(version: Version): readonly NamedCall[] {
  const own = commandsOf(version);
  const all = new Map(versions.flatMap((each) => [...commandsOf(each)]));
  return namedCalls().filter(({ line, argv }) => {
    const command = commandIn(line, all.keys()) ?? "";
    const flags = own.get(command);
    return flags !== undefined && argv.every((word) => flags.includes(word) || !all.get(command)?.includes(word));
  });
}

async function play(version: Version, checkout: string): Promise<Answers> {
  const folder = mkdtempSync(join(tmpdir(), "pawl-released-"));
  try {
    return await playCommands(await releasedBuild(checkout), folder, callsOf(version));
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

const [number] = process.argv.slice(2);
const version = versions.find((each) => String(each.number) === number);
assert.ok(version !== undefined, "usage: node test/released/commands/record.ts NUMBER");
const checkout = builtRelease(version.commit);
const file = join(folderOf(version), "commands.json");
const before = existsSync(file) ? (recorded(version, "commands") as Answers) : {};
const [first, second] = await Promise.all([play(version, checkout), play(version, checkout)]);
assert.deepEqual(differences(first, second), [], "two runs differ: add these fields to stable.ts");
assert.deepEqual(differences(before, first), [], "a new call changes the answer to a recorded one");
const rows = Object.entries({ ...first, ...before }).map(([name, answer]) => `${JSON.stringify(name)}: ${JSON.stringify(answer)}`);
writeFileSync(file, `{\n${rows.join(",\n")}\n}\n`);
