// Flips one bit in each kind of file of a sole member that was stopped or killed. The node then has everything, refuses by name, or names
// the bodies, history or output that it has lost (H8, H48). It takes a sample, or with PAWL_SEEDS that many whole sweeps.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { cpSync, existsSync, readFileSync, rmSync, statSync } from "node:fs";
import { basename, join } from "node:path";
import { test, type TestContext } from "node:test";
import { writeKnownMembers } from "../../src/config/known-members.ts";
import { seeded } from "../../src/testing/clock.ts";
import { Journal } from "../../src/worker/journal.ts";
import { processTable } from "../../src/worker/shell/processes.ts";
import { until } from "../support/processes.ts";
import { linux, requires } from "../support/requires.ts";
import { seeds, shuffled } from "../support/seeds.ts";
import { flipBit } from "../support/table-damage.ts";
import { benchWithData, EXCUSES, filesIn, kindOf, kindsIn, type Bench, type Holdings, type Original } from "./sole-member.ts";

const SAMPLE_FLIPS = 8;

/** Files that only some nodes have. Returns whether the node has done what the file is for. */
function plant(t: TestContext, kind: string, dataDir: string): () => boolean {
  if (kind === "members") writeKnownMembers(dataDir, ["127.0.0.1:1"]);
  if (kind !== "shell/N") return () => true;
  const leftover = spawn("sleep", ["600"], { detached: true, stdio: "ignore" });
  t.after(() => leftover.kill("SIGKILL"));
  const group = leftover.pid ?? assert.fail("not started");
  const record = { group, executionId: "x-1", token: "64", startedAt: processTable().startOf(group), cgroup: undefined };
  new Journal(join(dataDir, "shell")).add(record);
  return () => leftover.signalCode !== null;
}

async function flipAndCheck(t: TestContext, bench: Bench, original: Original, kind: string, random: () => number): Promise<void> {
  const { dataDir } = bench.node;
  await bench.node.kill("SIGKILL");
  rmSync(dataDir, { recursive: true });
  cpSync(original.folder, dataDir, { recursive: true });
  const isServed = plant(t, kind, dataDir);
  const names = filesIn(dataDir).filter((each) => kindOf(each) === kind);
  const name = names[Math.floor(random() * names.length)] ?? assert.fail(kind);
  const [path, bit] = [join(dataDir, name), Math.floor(random() * 8 * statSync(join(dataDir, name)).size)];
  t.diagnostic(`bit ${bit} of ${name}`);
  flipBit(path, bit);
  const look = async (): Promise<Holdings | undefined> => {
    await bench.start();
    return bench.isRunning ? bench.whileRunning(() => bench.holdings(original.runs)) : undefined;
  };
  let found = await look();
  if (found === undefined) {
    assert.notEqual((await bench.node.process?.ended)?.code, 0);
    const isDatabase = /^(log|state)-/.test(name);
    const named = isDatabase ? join(dataDir, name.replace("/CURRENT", "")) : join(dataDir, name.split("/")[0] ?? "");
    assert.ok(bench.said.includes(name.includes("/values/") ? "state: the value of" : named), bench.said);
    if (isDatabase) {
      const damaged = readFileSync(path);
      const dry = await bench.pawl("recover --force-new-cluster --dry-run");
      assert.ok(existsSync(path) && readFileSync(path).equals(damaged), `a dry run has changed the file\n${dry.text}`);
      const { code, text } = await bench.pawl("recover --force-new-cluster --yes");
      assert.equal(code, 0, text);
    } else flipBit(path, bit);
    found = (await look()) ?? assert.fail(bench.said);
  }
  const excused = bench.said.includes(name) ? (EXCUSES[name.split("/")[0] ?? ""] ?? []) : [];
  for (const part of Object.keys(found) as (keyof Holdings)[]) {
    if (!excused.includes(part)) assert.deepEqual(found[part], original.holdings[part], part);
  }
  await until("the leftover command is killed", 3_000, isServed);
}

test("one flipped bit in any file loses no confirmed work in silence", async (t) => {
  if (!requires(t, linux)) return;
  const { bench, originals } = await benchWithData(t);
  const cases = originals.flatMap((original) => [...kindsIn(original.folder), "members", "shell/N"].map((kind) => ({ original, kind })));
  const nameOf = ({ original, kind }: (typeof cases)[number]): string => `${kind} after ${basename(original.folder)}`;
  for (const kind of [
    "identity.json",
    "cluster.key",
    "log-N/N.log",
    "state-N/N.ldb",
    "state-N/values/",
    "bodies/",
    "history/",
    "output/",
  ]) {
    assert.ok(
      cases.some((each) => each.kind.startsWith(kind)),
      `the data has no ${kind}: ${cases.map(nameOf).join(", ")}`,
    );
  }
  for (const seed of seeds(0, { fresh: 1 })) {
    const sample = shuffled(cases, nameOf, seed).slice(0, process.env["PAWL_SEEDS"] ? undefined : SAMPLE_FLIPS);
    for (const [at, each] of sample.entries()) {
      await t.test(`${nameOf(each)} (seed ${seed})`, (t) => flipAndCheck(t, bench, each.original, each.kind, seeded(100 * seed + at)));
    }
  }
});
