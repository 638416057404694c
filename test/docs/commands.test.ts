// Every command of the manual is run, page by page, on the cluster that the manual sets up, and must end with 0; every configuration is
// read by the program's own reader, and every job that is shown is submitted. How they run, and that nothing leaves this machine: stage.ts.

import assert from "node:assert/strict";
import { copyFileSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import type { TestContext } from "node:test";
import { exitCodes } from "../../src/cli/exitcodes.ts";
import type { ExitCode } from "../../src/cli/exitcodes.ts";
import { loadConfig } from "../../src/config/config.ts";
import { freePorts, TOKEN, until } from "../support/processes.ts";
import { blocksOf, manualPages, root } from "./pages.ts";
import type { Page } from "./pages.ts";
import { inShell, local, Machines, pawl, postOffice, target, wordsOf } from "./stage.ts";
import type { Said } from "./stage.ts";

/** Lines that are not run, and why. */
const notRun: readonly (readonly [RegExp, string])[] = [
  [/^npm (start|test|run )/, "the cluster of the tests runs already, and this is one of the tests"],
  [/^openssl /, "the tests have a token"],
  [/^pawl job add --image /, "there is no Docker here; test/worker/container.test.ts has one that it plays"],
  [/^pawl worker .*--join /, "it runs until it is stopped; test/process/workers.test.ts has one"],
  [/^pawl start .*# it gets all from the others/, "the next command would end it at once; test/process/recovery.test.ts waits for it"],
  [/^pawl dead-letter (show|redrive|aside) load/, "nothing has failed yet; test/cli/following.test.ts has failures"],
  [/^pawl bench .*--schedules/, "the same again, with other numbers"],
];

/** Lines that end otherwise than with 0. */
const otherCodes: readonly (readonly [RegExp, ExitCode])[] = [
  [/^pawl recover --force-new-cluster (?!.*--yes)/, exitCodes.refused],
];

/** Its first three blocks set up the cluster, and come first; its other ones come last, since they end it. */
const CLUSTER = "docs/cluster.md";
/** What is done "on each machine" is written for this one. */
const ANY_MACHINE = "node-b";
const machineNames = ["node-a", "node-b", "node-c", "node-d"] as const;
const SETTLES_WITHIN_MS = 90_000;
/** The manual shows one code for a first login, good once. */
const CODE = "4hT9aBcD7eFgH1jKmN2x";
const NEW_PASSWORD = "correct horse battery\n";
const CHRISTMAS = "BEGIN:VEVENT\nDTSTART;VALUE=DATE:20261225\nSUMMARY:Christmas\nEND:VEVENT\n";

type Addresses = { readonly peer: string; readonly api: string };

class Stage {
  readonly machines = new Machines();
  readonly folder = mkdtempSync(join(tmpdir(), "pawl-manual-"));
  readonly places: Map<string, string>;
  private readonly addresses: ReadonlyMap<string, Addresses>;
  private readonly env: Readonly<Record<string, string>>;
  private readonly mailUrl: string;

  constructor(ports: readonly number[], targetUrl: string, mailUrl: string) {
    this.mailUrl = mailUrl;
    const here = (at: number): string => `127.0.0.1:${ports[at]}`;
    const own = machineNames.map((name, at) => [name, { peer: here(2 * at), api: here(2 * at + 1) }] as const);
    this.addresses = new Map(own);
    const numbered = own.flatMap(([, { peer, api }], at): [string, string][] => [
      [`10.0.0.${at + 1}:7600`, peer], [`10.0.0.${at + 1}:7500`, api],
    ]);
    this.places = new Map([
      ["https://example.com", targetUrl],
      ...["https://login", "https://pawl", "http://proxy"].map((start): [string, string] => [`${start}.example.com`, "http://127.0.0.1"]),
      ["http://127.0.0.1:7500", `https://${own[1]?.[1].api}`],
      ["0.0.0.0", "127.0.0.1"],
      ["--host 10.0.0.4", "--host 127.0.0.1"],
      ["--rate 1000 --duration 30s", "--rate 20 --duration 1s"],
      ...numbered,
    ]);
    const ca = join(this.folder, "certs", "node-a", "ca.pem");
    const servers = own.map(([, { api }]) => `https://${api}`).join(",");
    this.env = { HOME: this.folder, PAWL_SERVER: servers, PAWL_TOKEN_FILE: "admin.token", PAWL_CA_FILE: ca, CURL_CA_BUNDLE: ca };
  }

  /** Settings in which machines that share this one differ. */
  private envOf(machine: string, dataDir = machine): Record<string, string> {
    const { peer, api } = this.addresses.get(machine) as Addresses;
    return {
      ...this.env, PAWL_NODE_DATA_DIR: join(this.folder, "var", dataDir), PAWL_API_LISTEN: api, PAWL_PEER_LISTEN: peer,
      PAWL_HTTP_ALLOW_ADDRESSES: "127.0.0.0/8", PAWL_SHELL_ENABLED: "true",
      PAWL_EMAIL_URL: this.mailUrl, PAWL_EMAIL_FROM: "pawl@example.com",
      // docs/capacity.md has the reader set this before the cluster grows.
      PAWL_STORAGE_JOB_CAPACITY: "50000000",
    };
  }

  /** Runs the lines of a block one after the other. */
  async run(block: string, where: string): Promise<void> {
    for (const written of block.replaceAll(/\\\n\s*/g, "").split("\n")) {
      if (written.trim() === "" || notRun.some(([pattern]) => pattern.test(written))) continue;
      const line = local(written, this.places).replace(/^bin\/pawl /, "pawl ");
      const { code, text } = await this.ran(line);
      const madeCode = /^ +pawl login .*--code (\S+)/m.exec(text)?.[1];
      if (madeCode !== undefined) this.places.set(CODE, madeCode);
      const expected = otherCodes.find(([pattern]) => pattern.test(written))?.[1] ?? exitCodes.ok;
      assert.equal(code, expected, `${where}: ${written}\n${text}\n${this.machines.tails}`);
    }
  }

  private async ran(line: string): Promise<Said> {
    const words = wordsOf(line);
    const machine = /node-[a-d]/.exec(line)?.[0] ?? "node-a";
    if (words?.[0] !== "pawl") return inShell(line.replaceAll("/var/lib/pawl", join(this.folder, "var", machine)), this.env);
    const [, ...own] = words;
    if (own[0] === "start" && !own.includes("--check")) {
      this.machines.start(machine, own, this.envOf(machine));
      return { code: 0, text: "" };
    }
    if (own[0] === "resync") await this.machines.stop(machine);
    if (own[0] === "recover") await this.machines.stopAll();
    const isOffline = ["start", "restore", "recover", "resync"].includes(own[0] as string);
    const env = isOffline ? this.envOf(machine, own[0] === "restore" ? "restored" : machine) : this.env;
    return pawl(own, env, own[0] === "login" ? NEW_PASSWORD : "");
  }

  /** Until all members of the cluster are well, this many. */
  async settled(members: number): Promise<void> {
    await until(`${members} members are well`, SETTLES_WITHIN_MS, async () => {
      const { code, text } = await pawl(["cluster", "status", "--json"], this.env);
      // An alert that nobody hears is told by the code.
      if (code !== exitCodes.ok && code !== exitCodes.refused) return false;
      const told = JSON.parse(text) as { readonly members?: readonly { readonly healthy: boolean }[] };
      return told.members?.filter(({ healthy }) => healthy).length === members;
    }).catch((error: Error) => assert.fail(`${error.message}\n${this.machines.tails}`));
  }

  /** Submits a job that a page shows; it is paused, and runs nothing. */
  async submit(job: string, where: string): Promise<void> {
    const { job_id: _, ...fields } = JSON.parse(local(job, this.places)) as Record<string, unknown>;
    const isWhole = ["schedule", "schedule_time", "depends_on", "alert"].some((name) => name in fields);
    const time = isWhole ? {} : { schedule_time: "2040-01-01T00:00:00Z" };
    const { code, text } = await pawl(["job", "add", "--file", "-"], this.env, JSON.stringify({ ...fields, ...time, paused: true }));
    assert.equal(code, 0, `${where}: ${job}\n${text}`);
  }
}

async function stage(t: TestContext): Promise<Stage> {
  const aim = await target();
  const post = await postOffice();
  const made = new Stage(await freePorts(2 * machineNames.length), aim.url, post.url);
  const before = process.cwd();
  process.chdir(made.folder);
  t.after(async () => {
    await made.machines.stopAll();
    aim.close();
    post.close();
    process.chdir(before);
    rmSync(made.folder, { recursive: true, force: true, maxRetries: 5 });
  });
  copyFileSync(join(root, "cluster.example.toml"), "cluster.example.toml");
  writeFileSync("admin.token", TOKEN, { mode: 0o600 });
  for (const file of ["key.txt", "password.txt"]) writeFileSync(file, "only-for-the-manual\n", { mode: 0o600 });
  writeFileSync("holidays.ics", `BEGIN:VCALENDAR\nVERSION:2.0\n${CHRISTMAS}END:VCALENDAR\n`);
  writeFileSync("client-example.ts", local(readFileSync(join(root, "test/docs/client-example.ts"), "utf8"), made.places));
  mkdirSync("node_modules");
  symlinkSync(root, join("node_modules", "pawl"));
  return made;
}

const NAMED_FILE = /^# (\S+\.toml)\n/;

/** The files that a page shows, as a reader would make them. */
function writeFiles(page: Page, places: ReadonlyMap<string, string>): void {
  for (const block of blocksOf(page, "toml")) {
    const name = NAMED_FILE.exec(block)?.[1];
    if (name !== undefined) writeFileSync(name, local(block, places));
  }
  for (const block of blocksOf(page, "yaml")) {
    const name = /^# (jobs\/\S+)\n/.exec(block)?.[1];
    if (name === undefined) continue;
    mkdirSync("jobs", { recursive: true });
    writeFileSync(name, local(block, places));
  }
  const jobs = blocksOf(page, "json").filter((block) => block.includes('"job_type"'));
  if (jobs.length > 0) writeFileSync("jobs.ndjson", local(jobs.join(""), places));
}

test("every configuration of the manual is read", async (t) => {
  const { places, folder } = await stage(t);
  // A file that has a name is used by the commands below.
  const piecesOf = (page: Page): string[] => blocksOf(page, "toml").filter((block) => !NAMED_FILE.test(block));
  const blocks = manualPages().flatMap((page) => piecesOf(page).map((block) => ({ block, path: page.path })));
  assert.ok(blocks.length > 0);
  for (const [at, { block, path }] of blocks.entries()) {
    const file = join(folder, `${at}.toml`);
    writeFileSync(file, local(block, places).replaceAll("/var/lib/pawl", join(folder, "data")));
    // A piece of a file is completed by what every node needs.
    const node = block.includes("[node]") ? {} : { "node-id": "node-a", "data-dir": join(folder, "data") };
    const cluster = block.includes("[cluster]") ? {} : { "cluster-name": "production" };
    assert.doesNotThrow(() => loadConfig({ file, flags: { ...node, ...cluster }, env: {} }), `${path}: ${block}`);
  }
});

test("every command of the manual ends with 0, on the cluster that the manual sets up", async (t) => {
  const own = await stage(t);
  const pages = manualPages();
  const cluster = pages.find(({ path }) => path === CLUSTER) as Page;
  const [files, eachMachine, ask, ...later] = blocksOf(cluster, "sh") as [string, string, string, ...string[]];
  assert.ok(eachMachine.includes(ANY_MACHINE) && ask.includes("cluster status"), `${CLUSTER} begins with how to set up a cluster`);
  await own.run(files.split("\n")[0] as string, CLUSTER);
  writeFileSync("cluster.toml", local(readFileSync("cluster.toml", "utf8"), own.places));
  await own.run(files.split("\n").slice(1).join("\n"), CLUSTER);
  for (const machine of machineNames.slice(0, 3)) await own.run(eachMachine.replaceAll(ANY_MACHINE, machine), CLUSTER);
  await own.settled(3);
  await own.run(ask, CLUSTER);
  for (const page of pages.filter((each) => each !== cluster)) {
    writeFiles(page, own.places);
    for (const block of blocksOf(page, "sh")) await own.run(block, page.path);
    const jobs = blocksOf(page, "json").flatMap((block) => block.split("\n")).filter((line) => /"job_type": "(?!container)/.test(line));
    for (const job of jobs) await own.submit(job, page.path);
  }
  await own.run("node client-example.ts", "docs/embedding.md");
  writeFiles(cluster, own.places);
  for (const block of later) await own.run(block, CLUSTER);
  const renewed = readFileSync(join("certs-2028", ANY_MACHINE, "node.pem"), "utf8");
  assert.equal(readFileSync(join("var", ANY_MACHINE, "tls", "node.pem"), "utf8"), renewed, "a renewal replaces the certificate in use");
});

test("nothing that is run names another machine", () => {
  const places = new Map([["10.0.0.1:7500", "127.0.0.1:1"]]);
  assert.equal(local("pawl job ls --server https://10.0.0.1:7500", places), "pawl job ls --server https://127.0.0.1:1");
  for (const line of ["curl https://example.org/x", "pawl start --api-listen 10.0.0.9:7500"]) {
    assert.throws(() => local(line, places), /local address/);
  }
});
