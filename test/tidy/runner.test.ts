// Checks that the test runner reports success only if every test in every file ran.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { readFileSync, readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { partGroups, parts, quickGroups, type Group } from "../../bin/testfiles.mjs";
import { budgets, CLUSTERS_MAX, drawShare, runWithinLimits } from "../../bin/testplan.mjs";
import { summarize } from "../../bin/testsummary.mjs";
import { root, temporaryFolder } from "../support/processes.ts";
import { seedOfFolder } from "../support/seeds.ts";

const files = readdirSync(join(root, "test"), { recursive: true, encoding: "utf8" }).filter((file) => file.endsWith(".ts"));
const hasSizes = (file: string): boolean => /^import \{ sized \}/m.test(readFileSync(join(root, "test", file), "utf8"));
const costs = JSON.parse(readFileSync(join(root, "test", "costs.json"), "utf8")) as Record<string, number>;
const deepGroups = (await Promise.all(Object.keys(parts).map(partGroups))).flat();

test("every test file runs exactly once at its full size", () => {
  const quick = quickGroups().flatMap((group) => group.files);
  const deep = new Set(deepGroups.flatMap((group) => group.files));
  const atFullSize = [...quick.filter((file) => !hasSizes(file)), ...deep];
  assert.deepEqual(atFullSize.toSorted(), files.filter((file) => file.endsWith(".test.ts")).toSorted());
});

test("a share keeps to its budget, and every group gets its turn", async () => {
  for (const [part, budget] of Object.entries(budgets)) {
    const groups = await partGroups(part);
    const shares = Array.from({ length: 100 }, (_, seed) => drawShare(groups, costs, budget, seed).taken);
    for (const share of shares) assert.ok(share.reduce((sum, { name }) => sum + (costs[name] ?? 0), 0) <= budget, part);
    for (const group of groups) {
      const turns = shares.filter((share) => share.includes(group)).length;
      assert.ok(turns >= (group.isRequired ? 100 : 5), `${group.name} is in ${turns} of 100 shares: split it, or raise the budget`);
    }
  }
});

test("only groups that exist have a recorded cost", () => {
  const names = new Set([...quickGroups(), ...deepGroups].map(({ name }) => name));
  assert.deepEqual(
    Object.keys(costs).filter((name) => !names.has(name)),
    [],
  );
});

test("groups never run more clusters than the limit, or share an engine", async () => {
  const running = new Set<Group>();
  const peaks = await runWithinLimits(deepGroups, async (group) => {
    assert.ok(group.engine === undefined || ![...running].some(({ engine }) => engine === group.engine));
    const clusters = [...running.add(group)].reduce((sum, each) => sum + each.clusters, 0);
    await new Promise(setImmediate);
    running.delete(group);
    return clusters;
  });
  assert.deepEqual([peaks.length, Math.max(...peaks)], [deepGroups.length, CLUSTERS_MAX]);
});

test("the seed follows a folder's content, wherever the folder is", (t) => {
  const seedOf = (content: Record<string, string>): number => {
    const folder = temporaryFolder(t);
    for (const [name, text] of Object.entries(content)) writeFileSync(join(folder, name), text);
    return seedOfFolder(folder);
  };
  assert.equal(seedOf({ "a.ts": "1", "b.ts": "2" }), seedOf({ "b.ts": "2", "a.ts": "1", ".DS_Store": "" }));
  assert.notEqual(seedOf({ "a.ts": "1" }), seedOf({ "a.ts": "2" }));
});

test("CI runs every part", () => {
  const script = readFileSync(join(root, ".ci", "run"), "utf8");
  const named = [...script.matchAll(/(?:test:all --|^run_parts)((?: [a-z]+)+)/gm)].flatMap(([, names = ""]) => names.trim().split(" "));
  assert.deepEqual(named.toSorted(), [...Object.keys(parts), "mutants"].toSorted());
});

test("the parts name only files that exist", () => {
  assert.deepEqual(
    Object.values(parts)
      .flat()
      .filter((prefix) => !files.some((file) => file.startsWith(prefix))),
    [],
  );
});

test("a skip is visible and fails in CI, and a crash fails anywhere", (t) => {
  const file = join(temporaryFolder(t), "example.test.mjs");
  const counts = (body: string): string[] => {
    writeFileSync(file, `import { describe, test } from "node:test"; test("passes", () => {}); ${body}`);
    const { stdout, status } = spawnSync(process.execPath, ["--test", "--test-reporter=spec", file], { env: {}, encoding: "utf8" });
    return [false, true]
      .map((isCi) => summarize(stdout, status, isCi))
      .map(({ failed, skipped }) => `${failed} failed, ${skipped} skipped`);
  };
  assert.deepEqual(counts(""), ["0 failed, 0 skipped", "0 failed, 0 skipped"]);
  assert.deepEqual(counts('test("a", (t) => t.skip("why")); describe("b", { skip: "why" });'), [
    "0 failed, 2 skipped",
    "2 failed, 0 skipped",
  ]);
  for (const body of ['test("a", () => missing());', 'process.kill(process.pid, "SIGKILL");']) {
    assert.deepEqual(counts(body), ["1 failed, 0 skipped", "1 failed, 0 skipped"], body);
  }
});
