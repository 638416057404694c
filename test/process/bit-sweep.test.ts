// Flips one bit in each kind of file of a sole member that was stopped or killed. The node then has everything, refuses by name, or names
// the bodies, history or output that it has lost (H8, H48). It takes a sample, or with PAWL_SEEDS that many whole sweeps.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { randomBytes } from "node:crypto";
import { cpSync, existsSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { test, type TestContext } from "node:test";
import type { PawlError } from "../../src/base/errors.ts";
import { ignoreErrors } from "../../src/base/fallbacks.ts";
import { createClient, type Client } from "../../src/client/index.ts";
import { writeKnownMembers } from "../../src/config/known-members.ts";
import { realSystem } from "../../src/system.ts";
import { seeded } from "../../src/testing/clock.ts";
import { Journal } from "../../src/worker/journal.ts";
import { processTable } from "../../src/worker/shell/processes.ts";
import { ranWith } from "../cli/helpers.ts";
import { listed } from "../support/listed.ts";
import { layOut, TOKEN, until, type RealNode } from "../support/processes.ts";
import { linux, requires } from "../support/requires.ts";
import { seeds, shuffled } from "../support/seeds.ts";
import { flipBit } from "../support/table-damage.ts";

const WITHIN_MS = 30_000;
const JOBS = 3;
const WAITING = 32;
const SAMPLE_FLIPS = 8;
const [PAST, FUTURE] = ["2020-01-01T00:00:00Z", "2096-01-01T00:00:00Z"];
const endings = ["SIGTERM", "SIGKILL"] as const;

type Part = "bodies" | "history" | "output";
type Holdings = Readonly<Record<Part | "waiting" | "ids" | "secret", unknown>>;
type Original = { readonly folder: string; readonly holdings: Holdings; readonly runs: readonly string[] };

/** What may be missing once the node has named a file in this folder. A list of runs needs bodies, and finding output needs history. */
const EXCUSES: Readonly<Record<string, readonly (keyof Holdings)[]>> = {
  bodies: ["bodies", "history", "output"],
  history: ["bodies", "history", "output"],
  output: ["output"],
};

function filesIn(folder: string): string[] {
  const names = readdirSync(folder, { recursive: true, encoding: "utf8" });
  return names.filter((name) => statSync(join(folder, name)).isFile() && statSync(join(folder, name)).size > 0).sort();
}

/** Files of one kind differ only in their numbers. Nothing reads LevelDB's own `LOG`. */
function kindsIn(folder: string): string[] {
  return [...new Set(filesIn(folder).flatMap((name) => (basename(name).startsWith("LOG") ? [] : kindOf(name))))];
}

function kindOf(name: string): string {
  return name.replaceAll(/\d+/g, "N");
}

class Bench {
  readonly node: RealNode;
  private readonly ca: string;
  private opened: Client | undefined;

  constructor(t: TestContext, node: RealNode) {
    this.node = node;
    this.ca = readFileSync(join(node.dataDir, "tls", "ca.pem"), "utf8");
    t.after(() => this.opened?.close());
  }

  get client(): Client {
    return this.opened ?? assert.fail("not started");
  }

  get said(): string {
    return `${this.node.process?.stdout}${this.node.process?.stderr}`;
  }

  get isRunning(): boolean {
    return this.node.process?.isRunning === true;
  }

  /** Returns once the node leads or has exited. The token is whatever its file says, as for the command line. */
  async start(): Promise<void> {
    const { node, ca } = this;
    node.start();
    await until("the node starts or exits", WITHIN_MS, () => !this.isRunning || this.said.includes("node started"));
    if (!this.isRunning) return;
    await this.opened?.close();
    const token = readFileSync(join(node.dataDir, "admin.token"), "utf8").trim();
    this.opened = createClient({ servers: [node.api.replace("http:", "https:")], token, ca });
    const run = { job_id: `new-${randomBytes(4).toString("hex")}`, job_type: "noop", schedule_time: PAST };
    await this.whileRunning(async () => {
      await this.client.jobs.submit(run);
      await until("a new job runs", WITHIN_MS, async () => (await this.client.jobs.get(run.job_id)).status === "completed");
    });
  }

  /** Returns undefined if the node exits meanwhile. */
  whileRunning<T>(act: () => Promise<T>): Promise<T | undefined> {
    return Promise.race([act(), this.node.process?.ended.then(() => undefined)]).catch(async (error: unknown) => {
      await until(`the node exits after ${String(error)}\n${this.said}`, 3_000, () => !this.isRunning);
      return undefined;
    });
  }

  /** Returns the ids of the new runs that have output. */
  async fill(round: number): Promise<string[]> {
    const { jobs, executions } = this.client;
    const [runs, numbers] = [new Array<string>(), Array.from({ length: JOBS }, (_, at) => round * JOBS + at)];
    const text = (bytes: number): string => randomBytes(bytes).toString("hex");
    // Only the definitions of jobs that were created together go into values/.
    const ids = Array.from({ length: WAITING }, (_, at) => `waiting-${round * WAITING + at}`);
    const waiting = ids.map((id) => ({ job_id: id, job_type: "noop", schedule_time: FUTURE, payload: { data: text(100) } }));
    for await (const { errors } of jobs.import(waiting)) assert.deepEqual(errors, []);
    for (const at of numbers) {
      await jobs.submit({ job_id: `done-${at}`, job_type: "shell", schedule_time: PAST, payload: { argv: ["echo", text(30)] } });
      await until("the job has run", WITHIN_MS, async () => (await jobs.get(`done-${at}`)).status === "completed");
      for await (const { execution_id: id } of executions.list({ job_id: `done-${at}` })) runs.push(id ?? "");
    }
    return runs;
  }

  async holdings(runs: readonly string[]): Promise<Holdings> {
    const { jobs, executions, secrets } = this.client;
    const each = <T>(read: (run: string, at: number) => Promise<T>): Promise<unknown[]> =>
      Array.fromAsync(runs, (run, at) => read(run, at).catch(ignoreErrors("history_incomplete")));
    const read = (id: string): Promise<unknown> => jobs.get(id).then(({ status, payload }) => ({ status, payload }));
    const submitAgain = (id: string): Promise<unknown> => jobs.submit({ job_id: id, job_type: "noop", schedule_time: FUTURE });
    const waiting = Array.from({ length: (runs.length / JOBS) * WAITING }, (_, at) => `waiting-${at}`);
    const history = await listed(executions).catch(ignoreErrors("history_incomplete"));
    return {
      waiting: [
        (await jobs.find(waiting)).size,
        await Array.fromAsync(
          waiting.filter((_, at) => at % 16 === 0),
          read,
        ),
      ],
      ids: await each((_, at) => submitAgain(`done-${at}`).catch((error: PawlError) => error.code)),
      bodies: await each((_, at) => read(`done-${at}`)),
      history: history?.filter(({ job_id: id }) => id.startsWith("done-")),
      output: await each((run) => executions.logs(run)),
      secret: await until("the secret can be read", 3_000, async () => (await secrets.get("db")).readable).catch(() => false),
    };
  }

  async pawl(line: string): Promise<{ readonly code: number; readonly text: string }> {
    const { code, stdout, stderr } = await ranWith([...line.split(" "), "--config", this.node.configFile], { system: realSystem });
    return { code, text: stdout + stderr };
  }
}

async function benchWithData(t: TestContext): Promise<{ bench: Bench; originals: Original[] }> {
  const { nodes, folder } = await layOut(t, ["a"], "[shell]\nenabled = true");
  const [node = assert.fail("no node")] = nodes;
  writeFileSync(node.configFile, readFileSync(node.configFile, "utf8").replace('"admin.token"', '"data-a/admin.token"'));
  cpSync(join(folder, "admin.token"), join(node.dataDir, "admin.token"));
  const certs = await ranWith(["cluster", "certs", "--config", node.configFile, "--out", join(folder, "certs")], { system: realSystem });
  assert.equal(certs.code, 0, certs.stderr);
  cpSync(join(folder, "certs", "a"), join(node.dataDir, "tls"), { recursive: true });
  const [bench, originals, runs] = [new Bench(t, node), new Array<Original>(), new Array<string>()];
  // LevelDB writes tables when it opens, so the first round is only the past of the others.
  for (const [round, ending] of (["SIGTERM", ...endings] as const).entries()) {
    await bench.start();
    if (round === 0) await bench.client.secrets.set("db", TOKEN);
    runs.push(...(await bench.fill(round)));
    const holdings = await bench.holdings(runs);
    await node.kill(ending);
    if (round === 0) continue;
    originals.push({ folder: join(folder, ending), holdings, runs: [...runs] });
    cpSync(node.dataDir, join(folder, ending), { recursive: true });
  }
  return { bench, originals };
}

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
