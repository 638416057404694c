// A real node with every kind of file, and copies of its directory after a stop and after a kill, for tests that harm those files.

import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { cpSync, existsSync, readdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import type { TestContext } from "node:test";
import type { PawlError } from "../../src/base/errors.ts";
import { ignoreErrors } from "../../src/base/fallbacks.ts";
import { createClient, type Client } from "../../src/client/index.ts";
import { realSystem } from "../../src/system.ts";
import { ranWith } from "../cli/helpers.ts";
import { listed } from "../support/listed.ts";
import { layOut, TOKEN, until, type RealNode } from "../support/processes.ts";

const WITHIN_MS = 30_000;
const JOBS = 3;
const WAITING = 32;
const [PAST, FUTURE] = ["2020-01-01T00:00:00Z", "2096-01-01T00:00:00Z"];
const endings = ["SIGTERM", "SIGKILL"] as const;

type Part = "bodies" | "history" | "output";
export type Holdings = Readonly<Record<Part | "waiting" | "ids" | "secret", unknown>>;
export type Original = { readonly folder: string; readonly holdings: Holdings; readonly runs: readonly string[] };

/** What may be missing once the node has named a file in this folder. A list of runs needs bodies, and finding output needs history. */
export const EXCUSES: Readonly<Record<string, readonly (keyof Holdings)[]>> = {
  bodies: ["bodies", "history", "output"],
  history: ["bodies", "history", "output"],
  output: ["output"],
};

export function filesIn(folder: string): string[] {
  const names = readdirSync(folder, { recursive: true, encoding: "utf8" });
  return names.filter((name) => statSync(join(folder, name)).isFile() && statSync(join(folder, name)).size > 0).sort();
}

/** Files of one kind differ only in their numbers. Nothing reads LevelDB's own `LOG`. */
export function kindsIn(folder: string): string[] {
  return [...new Set(filesIn(folder).flatMap((name) => (basename(name).startsWith("LOG") ? [] : kindOf(name))))];
}

export function kindOf(name: string): string {
  return name.replaceAll(/\d+/g, "N");
}

export class Bench {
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
    const hasTls = existsSync(join(node.dataDir, "tls", "ca.pem"));
    this.opened = createClient({ servers: [hasTls ? node.api.replace("http:", "https:") : node.api], token, ca });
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
      output: await each((run) => executions.logs(run).catch(ignoreErrors("not_found"))),
      secret: await until("the secret can be read", 3_000, async () => (await secrets.get("db")).readable).catch(() => false),
    };
  }

  async pawl(line: string): Promise<{ readonly code: number; readonly text: string }> {
    const { code, stdout, stderr } = await ranWith([...line.split(" "), "--config", this.node.configFile], { system: realSystem });
    return { code, text: stdout + stderr };
  }
}

export async function benchWithData(t: TestContext): Promise<{ bench: Bench; originals: Original[] }> {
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
