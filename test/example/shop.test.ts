// Installs the example application from packed tarballs, using the manual's commands. Its bundles then run against three real
// nodes, whose leader is killed. This needs the npm registry.

import assert from "node:assert/strict";
import { readFileSync, renameSync } from "node:fs";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import type { Client } from "../../src/client/index.ts";
import { commandsOf } from "../docs/console.ts";
import { blocksOf, codePieces, pageAt } from "../docs/pages.ts";
import { TOKEN, layOut, until, type RealCluster } from "../support/processes.ts";
import { surviveTrouble } from "./orders.ts";
import { ANSWERED_EARLY, RETRY_AFTER_S, ShopServices } from "./services.ts";
import { EXAMPLE, Workspace } from "./workspace.ts";

const WITHIN_MS = 30_000;
const TEN_MINUTES_MS = 600_000;
const TRACE_ID = "a".repeat(32);
const userId = "42";
const email = "ann@example.com";
const newcomers = Array.from({ length: 20 }, (_, at) => `user${at}@example.com`);
const images = Array.from({ length: 1_000 }, (_, at) => `${at}.jpg`);

/** Picks a time zone where it is now afternoon, so that the 08:00 digest job doesn't become due during the test. */
const hoursEast = 14 - new Date().getUTCHours();
const timezone = `Etc/GMT${hoursEast > 0 ? "-" : "+"}${Math.abs(hoursEast)}`;

/** Declares the identifiers that the manual's code snippets use without defining them. */
const PRELUDE = `
import { GiveUp, Retry, type JobContext } from "pawl-jobs";
import type { TestPawl } from "pawl/testing";
import { digest, exportOrders, publish, remind, resize, syncContact, welcome } from "./src/jobs.ts";
declare const pawl: TestPawl, ctx: JobContext, data: { email: string }, images: string[], signal: AbortSignal;
declare const key: string, id: string, name: string, token: string, ca: string, userId: string, albumId: string, item: { id: string };
`;

const SHOP = `declare const shop: Record<"charge" | "ship" | "refund", (id: string, key: string) => Promise<void>>;\n`;
const STEPS_PRELUDE = `import { defineWorkflow } from "pawl-jobs";\n${SHOP}`;

const first = (path: string, language = "ts"): string => blocksOf(pageAt(path), language)[0] ?? assert.fail(path);

/** Saves the manual's code where the example's type check and Vitest find it. */
function copyManual(workspace: Workspace): void {
  workspace.write("hello.mjs", first("docs/node.md", "js"));
  workspace.write("order.mjs", first("docs/steps.md", "js"));
  workspace.write("steps.ts", STEPS_PRELUDE + first("docs/steps.md"));
  workspace.write("readme.ts", SHOP + blocksOf(pageAt("README.md"), "ts").join("\n"));
  workspace.write("package-readme.ts", first("clients/node/README.md"));
  workspace.write("embedded.ts", first("docs/embedding.md"));
  workspace.write("test/simulate.test.ts", first("docs/testing.md"));
  const pieces = ["node", "node-reference", "bullmq", "testing"].flatMap((name) => codePieces(pageAt(`docs/${name}.md`)));
  const calls = pieces.filter((piece) => /^(?:pawl\.|ctx\.|throw )/.test(piece)).map((piece) => `() => { ${piece} };`);
  assert.ok(calls.length > 20);
  workspace.write("fragments.ts", [PRELUDE, first("docs/workers.md"), first("docs/sharing.md"), ...calls].join("\n"));
}

/** The project is inside the shop, so it finds the packages that are installed there. */
async function runJest(workspace: Workspace): Promise<void> {
  const nest = Object.fromEntries(["common", "core", "testing"].map((name) => [`@nestjs/${name}`, "11.2.14"]));
  const devDependencies = { ...nest, "reflect-metadata": "0.2.2", rxjs: "7.8.2", jest: "30.5.2", typescript: "5.9.3" };
  const options = "--strict --skipLibCheck --target es2022 --module commonjs --types node --experimentalDecorators --emitDecoratorMetadata";
  const scripts = { test: `tsc ${options} --outDir out jobs.test.ts nest.test.ts && jest out/` };
  workspace.write("commonjs/package.json", JSON.stringify({ scripts, devDependencies }));
  workspace.write("commonjs/jobs.test.ts", readFileSync(join(import.meta.dirname, "jest.txt"), "utf8"));
  workspace.write("commonjs/nest.test.ts", pageAt("docs/examples/nest.test.ts").text);
  for (const task of ["install", "test"]) await workspace.run({ line: `npm ${task} --prefix commonjs` });
}

type Shop = { readonly url: string; readonly services: ShopServices };

async function send({ url }: Shop, method: string, path: string, body?: object): Promise<Record<string, unknown>> {
  const headers = { traceparent: `00-${TRACE_ID}-${"b".repeat(16)}-01`, ...(body && { "content-type": "application/json" }) };
  const response = await fetch(url + path, { method, headers, ...(body && { body: JSON.stringify(body) }) });
  const text = await response.text();
  assert.equal(response.status, 200, `${method} ${path}: ${text}`);
  return JSON.parse(text || "{}") as Record<string, unknown>;
}

/** Enqueues jobs through the shop's API before any worker has been started. Returns the path of the export that it requested. */
async function queueWork(shop: Shop): Promise<string> {
  await send(shop, "POST", "/signup", { userId, email });
  await send(shop, "PUT", "/digest", { userId, email, timezone });
  await send(shop, "PUT", "/events/1", { userId, email, title: "Lunch", start: new Date() });
  for (const id of [1, 2]) await send(shop, "PUT", `/events/${id}`, { userId, email, title: "Tea", start: "2099-01-01" });
  await send(shop, "POST", "/contacts", { userId, email });
  for (let version = 1; version <= 10; version++) await send(shop, "PUT", "/docs/faq", { version });
  return `/exports/${String((await send(shop, "POST", "/exports", { year: 2026 }))["id"])}`;
}

function changeWork(shop: Shop, start: Date): Promise<unknown> {
  return Promise.all([
    send(shop, "POST", "/signup", { userId, email }),
    ...newcomers.map((address, at) => send(shop, "POST", "/signup", { userId: `new-${at}`, email: address })),
    send(shop, "PUT", "/events/1", { userId, email, title: "Dinner", start }),
    send(shop, "DELETE", "/events/2"),
    send(shop, "PUT", "/albums/rome", images),
  ]);
}

/**
 * Some jobs are due too far in the future to wait for. This checks their due times, and then starts them early. (The example's own tests
 * advance the clock instead.)
 */
async function startEarly(client: Client, beganMs: number): Promise<void> {
  for await (const { job_id: id, job_type: type, next_run: next } of client.jobs.list({ status: "scheduled" })) {
    const dueMs = Date.parse(String(next));
    if (type === "welcome") {
      assert.ok(dueMs >= beganMs + TEN_MINUTES_MS && dueMs <= Date.now() + TEN_MINUTES_MS, `${id} is due at ${next}`);
      await client.jobs.update(id, { schedule_time: new Date() });
    } else if (type === "digest") {
      assert.equal(new Date(dueMs).toLocaleTimeString("en-GB", { timeZone: timezone }), "08:00:00");
      await client.jobs.trigger(id);
    }
  }
}

function checkLedger(services: ShopServices, start: Date): void {
  const emails = services.calls("email");
  const expected = [`${email} Dinner`, `${email} Your digest`, ...[email, ...newcomers].map((to) => `${to} Welcome`)];
  assert.deepEqual(emails.map(({ data }) => Object.values(data).join(" ")).sort(), expected.sort());
  assert.ok(emails.some(({ data, atMs }) => data["subject"] === "Dinner" && atMs >= Number(start)));
  assert.deepEqual(services.values("index", "version"), [10]);
  assert.deepEqual(services.values("export", "month"), [1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12]);
  assert.deepEqual(services.values("thumbnail", "image").sort(), images.toSorted());
  assert.deepEqual(services.values("album", "thumbnails"), [images.map((image) => `small/${image}`)]);
  const [refused, accepted, ...others] = services.calls("crm");
  assert.ok(refused && accepted && others.length === 0 && accepted.atMs - refused.atMs >= RETRY_AFTER_S * 1_000);
  for (const service of ["index", "export", "thumbnail", "album", "crm"]) {
    assert.ok(
      services.calls(service).every(({ trace }) => trace.includes(TRACE_ID)),
      `${service} left its request's trace`,
    );
  }
}

/** The manual's token can read the queues, but not pause them. */
async function checkAdminPage({ url }: Shop): Promise<void> {
  assert.match(await (await fetch(`${url}/admin`)).text(), /<h2>shop<\/h2>\s*<p>2 scheduled, .* 0 failed[^]*<h2>shop:scans<\/h2>/);
  const paused = await fetch(`${url}/admin`, { method: "POST", body: new URLSearchParams({ queue: "shop:scans", action: "pause" }) });
  assert.equal(paused.status, 403);
}

async function surviveFailover(t: TestContext, workspace: Workspace, { nodes, client }: RealCluster): Promise<void> {
  const leader = () =>
    until("there is a leader", WITHIN_MS, async () => {
      const { leader_id: id } = await client.cluster.status();
      return nodes.find((node) => node.id === id);
    });
  const services = new ShopServices();
  const servers = [...new Set([await leader(), ...nodes])].map(({ api }) => api).join(",");
  const env = { PAWL_SERVER: servers, PAWL_TOKEN_FILE: "shop.token", SERVICES_URL: await services.listen(t) };
  // The bundles must work without any installed package.
  renameSync(join(workspace.project, "node_modules"), join(workspace.project, "hidden"));
  const web = workspace.start("node dist/web.mjs", { ...env, PORT: "0" });
  const url = await until("the web server prints its address", WITHIN_MS, () => web.output.trim() || undefined);
  const shop = { url, services };
  const beganMs = Date.now();
  const exportPath = await queueWork(shop);
  const download = fetch(`${url}${exportPath}/file`, { redirect: "manual" });

  const workers = [1, 2].map(() => workspace.start("node dist/worker.mjs", env));
  const isHalfway = async (): Promise<boolean> => JSON.stringify((await send(shop, "GET", exportPath))["progress"]) === '{"month":6}';
  await until("the export reports progress", WITHIN_MS, isHalfway);
  await send(shop, "PUT", "/albums/rome", images);
  await until("the album is under way", WITHIN_MS, () => services.calls("thumbnail").length > ANSWERED_EARLY.thumbnail);

  const victim = await leader();
  const start = new Date(Date.now() + 3_000);
  const changed = changeWork(shop, start);
  services.gate.resolve();
  assert.equal((await victim.kill("SIGKILL"))?.signal, "SIGKILL");
  await changed;
  assert.equal((await download).headers.get("location"), "/files/2026.csv");
  await startEarly(client, beganMs);
  for (const [service, count] of Object.entries({ email: newcomers.length + 3, index: 1, album: 1, crm: 2 })) {
    await until(`${service} has had ${count} calls`, WITHIN_MS, () => services.calls(service).length >= count);
  }
  await checkAdminPage(shop);
  for (const program of [web, ...workers]) {
    program.child.kill("SIGTERM");
    assert.deepEqual(await program.closed, [0, null], program.output);
  }
  victim.start();
  checkLedger(services, start);
  for await (const { job_id: id, job_type: type, status } of client.jobs.list()) {
    if (type !== "digest" && type !== "clean-up") assert.equal(status, id === "shop:remind:2" ? "cancelled" : "completed", id);
  }
}

test("the example application", async (t) => {
  const workspace = new Workspace(t);
  const cluster = await layOut(t, ["a", "b", "c"]);
  copyManual(workspace);
  for (const node of cluster.nodes) node.start();
  for (const node of cluster.nodes) await node.ready();

  await t.test("the commands of the Node.js page and the first workflow work", async () => {
    const env = { PAWL_SERVER: cluster.nodes.map(({ api }) => api).join(","), PAWL_TOKEN: TOKEN };
    for (const command of commandsOf(pageAt("docs/node.md"))) await workspace.run(command, env);
    await workspace.run({ line: "node order.mjs", printed: first("docs/steps.md", "text") }, env);
  });
  await t.test("it passes its type check and its tests, and bundles", async () => {
    for (const command of commandsOf(pageAt(`${EXAMPLE}/README.md`))) await workspace.run(command);
  });
  await t.test("testPawl works in a CommonJS project, with TypeScript 5, NestJS and Jest's defaults", () => runJest(workspace));
  await t.test("the manual's embedded node runs its job", () => workspace.run({ line: "node embedded.ts", printed: "Hello, Ann" }));
  await t.test("each of its tasks happens exactly once, although the leader is killed", (t) => surviveFailover(t, workspace, cluster));
  await t.test("no order is charged or refunded twice, whatever goes wrong", (t) => surviveTrouble(t, workspace, cluster));
});
