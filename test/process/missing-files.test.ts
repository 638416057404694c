// Deletes or empties each kind of file of a sole member that was stopped or killed, alone and together. The node then has everything, or
// names what it lacks (H8, H48). It takes the usual clean-up and a sample of the rest, or with PAWL_SEEDS all of them.

import assert from "node:assert/strict";
import { cpSync, globSync, readdirSync, rmSync, statSync, truncateSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { test } from "node:test";
import { linux, requires } from "../support/requires.ts";
import { SEED, shuffled } from "../support/seeds.ts";
import { benchWithData, EXCUSES, filesIn, kindOf, kindsIn, type Bench, type Holdings, type Original } from "./sole-member.ts";

const SAMPLE = 4;
const RECOVER = "recover --force-new-cluster --yes";

const harms = {
  deleted: (path: string): void => rmSync(path, { recursive: true, force: true }),
  emptied: (path: string): void => {
    if (statSync(path).isFile()) truncateSync(path);
    else for (const name of readdirSync(path)) rmSync(join(path, name), { recursive: true });
  },
};

type Case = { readonly original: Original; readonly harm: keyof typeof harms; readonly pattern: string };

const CLEAN_UP = "**/*.log";
// oxfmt-ignore
const TOGETHER = [
  "**/*.ldb", "**/*.{log,ldb}", "**/MANIFEST-*", "**/CURRENT", "**/{CURRENT,LOCK}", "**/{CURRENT,*.log}", "**/LOG*", "**/LOCK",
  "{**/*.log,identity.json}", "{log-*,state-*,history,bodies}", "{log-*,state-*,identity.json}", "{history,bodies}",
  "{log,state}-*",
];

function casesOf(original: Original): Case[] {
  const folders = filesIn(original.folder).flatMap((name) => [dirname(name), name.split("/")[0] ?? ""].map(kindOf));
  const alone = [...kindsIn(original.folder), ...folders].map((kind) => kind.replace(/(?<=^|[-/.])N[Na-f]*/g, "[0-9]*"));
  const patterns = [...new Set([CLEAN_UP, ...TOGETHER, ...alone])].filter((pattern) => pattern !== ".");
  return patterns.flatMap((pattern) => (["deleted", "emptied"] as const).map((harm) => ({ original, harm, pattern })));
}

function nameOf({ original, harm, pattern }: Case): string {
  return `${pattern} ${harm} after ${basename(original.folder)}`;
}

/** Returns the names that it has harmed. */
async function prepare(bench: Bench, { original, harm, pattern }: Case): Promise<string[]> {
  const { dataDir } = bench.node;
  await bench.node.kill("SIGKILL");
  rmSync(dataDir, { recursive: true });
  cpSync(original.folder, dataDir, { recursive: true });
  const names = globSync(pattern, { cwd: dataDir });
  assert.notDeepEqual(names, []);
  for (const name of names) harms[harm](join(dataDir, name));
  return names;
}

/** Undefined if the node refuses its data. */
async function look(bench: Bench, { runs }: Original): Promise<Holdings | undefined> {
  await bench.start();
  return bench.isRunning ? bench.whileRunning(() => bench.holdings(runs)) : undefined;
}

async function check(bench: Bench, each: Case): Promise<string> {
  const { original } = each;
  const names = await prepare(bench, each);
  const tops = [...new Set(names.map((name) => name.split("/")[0] ?? ""))];
  const isNamed = (top: string): boolean => bench.said.includes(top.includes(".") || top.includes("-") ? top : `${top}/`);
  let found = await look(bench, original);
  let outcome = "starts";
  if (found === undefined) {
    outcome = bench.node.process?.stderr.trim() ?? "";
    assert.ok(tops.some(isNamed) && (await bench.node.process?.ended)?.code !== 0, bench.said);
    assert.equal(await look(bench, original), undefined, "a second start refuses too");
    if (!tops.some((top) => /^(log|state)-/.test(top))) return outcome;
    // Without consent, a recovery must lose nothing either.
    const { code, text } = await bench.pawl(RECOVER);
    found = code === 0 ? await look(bench, original) : undefined;
    if (found === undefined) return `${outcome}\n${text}`;
  }
  const warned = tops.filter((top) => isNamed(top) || bench.said.includes(`/${top}"`));
  const excused = warned.flatMap((top) => (top === "cluster.key" ? ["secret"] : (EXCUSES[top] ?? [])));
  // Output isn't synced, so nothing says how much of it a crash has left.
  if (basename(original.folder) === "SIGKILL" && tops.includes("output")) excused.push("output");
  for (const part of Object.keys(found) as (keyof Holdings)[]) {
    if (!excused.includes(part)) assert.deepEqual(found[part], original.holdings[part], `${part}\n${bench.said}`);
  }
  if (tops.includes("admin.token")) assert.ok(warned.includes("admin.token"), bench.said);
  if (tops.includes("tls") && basename(original.folder) === "SIGTERM") assert.ok(warned.includes("tls"), bench.said);
  return `${outcome}\nhas everything but [${excused.join()}]`;
}

test("missing data is never taken for no data", async (t) => {
  if (!requires(t, linux)) return;
  const { bench, originals } = await benchWithData(t);
  const [stopped = assert.fail()] = originals;
  const { always = [], rest = [] } = Object.groupBy(originals.flatMap(casesOf), ({ pattern }) =>
    pattern === CLEAN_UP ? "always" : "rest",
  );
  for (const each of [...always, ...shuffled(rest, nameOf, SEED).slice(0, process.env["PAWL_SEEDS"] ? undefined : SAMPLE)]) {
    await t.test(nameOf(each), async (t) => t.diagnostic(await check(bench, each)));
  }

  for (const [pattern, harm] of [
    ["**/*.log", "deleted"] as const,
    ["**/*.log", "emptied"] as const,
    ["identity.json", "deleted"] as const,
  ]) {
    await t.test(`with consent, the node goes on from what is left once ${pattern} is ${harm}`, async () => {
      await prepare(bench, { original: stopped, harm, pattern });
      assert.match((await bench.pawl(RECOVER)).text, /acknowledged changes may be lost\. Nothing was changed/);
      const { code, text } = await bench.pawl(`${RECOVER} --accept-damage`);
      assert.equal(code, 0, text);
      await bench.start();
      assert.equal((await bench.client.jobs.get("waiting-0")).status, "scheduled");
    });
  }

  for (const harm of ["deleted", "emptied"] as const) {
    await t.test(`a running node whose *.log files are ${harm} stops, and has everything at its next start`, async () => {
      await prepare(bench, { original: stopped, harm: "deleted", pattern: "lock" });
      await bench.start();
      const job = { job_type: "noop", schedule: { cron: "@yearly" } };
      await bench.client.jobs.submit({ ...job, job_id: "before" });
      for (const path of globSync(join(bench.node.dataDir, "**/*.log"))) harms[harm](path);
      assert.equal(await bench.whileRunning(() => bench.client.jobs.submit({ ...job, job_id: "after" })), undefined);
      assert.equal((await bench.node.process?.ended)?.code, 74);
      assert.match(bench.said, new RegExp(`/\\d+\\.log was ${harm} while the node was using it`));
      assert.deepEqual(await look(bench, stopped), stopped.holdings);
      assert.equal((await bench.client.jobs.get("before")).status, "scheduled");
    });
  }
});
