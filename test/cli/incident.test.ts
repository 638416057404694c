// Types the commands of docs/incidents.md at an application in simulated time.

import assert from "node:assert/strict";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { text } from "node:stream/consumers";
import { test, type TestContext } from "node:test";
import { Application, library } from "../lifecycle/application.ts";
import { ranWith, type Ran } from "./helpers.ts";

const page = readFileSync(new URL("../../docs/incidents.md", import.meta.url), "utf8");

function commandsUnder(heading: string): string[] {
  const section = page.split("\n## ").find((each) => each.startsWith(heading)) ?? assert.fail(heading);
  return Array.from(section.matchAll(/`pawl ([^`]+)`/g), ([, line = ""]) => line);
}

async function terminalOf(t: TestContext, app: Application): Promise<(line: string, ...more: string[]) => Promise<Ran>> {
  const server = createServer(async (request, response) => {
    const {
      method,
      url: path,
      headers: { accept = "*/*" },
    } = request;
    const sent = { method, path, headers: { accept }, body: (await text(request)) || undefined };
    const reply = await app["stepper"].simulation.transport.send(sent as never);
    const body = await text(reply.body);
    await app.pawl.advance("100ms");
    response.writeHead(reply.status, { "content-type": "application/json" }).end(body);
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => void server.close());
  const env = { PAWL_SERVER: `http://127.0.0.1:${(server.address() as AddressInfo).port}`, PAWL_TOKEN: "a-token-for-tests" };
  return (line, ...more) => ranWith([...line.split(" "), ...more], { env });
}

test("the manual's commands recover from an outage and a bad deployment, and repeat no step", async (t) => {
  const effects: string[] = [];
  let trouble = "carrier";
  const failIf = (cause: string): void => assert.notEqual(trouble, cause, cause);
  const label = library.defineJob("label", { queue: ":label", run: () => failIf("carrier") });
  const order = library.defineWorkflow("order", {
    queue: ":order",
    onCancel: () => undefined,
    async run(id: number, { step, call, sleep }) {
      await step("charge", () => effects.push(`charge ${id}`));
      await call("label", label, undefined, { retry: { attempts: id - 1_000, delay: "5m" } });
      await sleep("cooling-off", "1m");
      failIf("address");
      await step("ship", () => effects.push(`ship ${id}`));
    },
  });
  const app = await Application.start([label, order]);
  const pawl = await terminalOf(t, app);
  const follow = async (heading: string): Promise<void> => {
    // A simulated cluster has no list of nodes.
    for (const line of commandsUnder(heading).filter((each) => each !== "node ls")) {
      const { code, stderr } = await pawl(line);
      assert.equal(code, 0, `${line}: ${stderr}`);
    }
  };
  const refuses = async (line: string, reason: string, advice: RegExp): Promise<void> => {
    const { error } = JSON.parse((await pawl(line, "--json")).stderr);
    assert.equal(error.reason, reason, line);
    assert.match(error.message, advice);
  };
  for (const id of [1_001, 1_002]) await app.pawl.enqueue(order, id, { key: String(id) });
  await app.pawl.advance("1s");
  await follow("Find out");
  for (const list of ["job ls", "execution ls", "dead-letter ls"]) assert.match((await pawl(list)).stdout, /:label .* order 1001 \/ label/);
  assert.match((await pawl("dead-letter aside --all --skip-children --reason r --dry-run")).stdout, /^default:order:1001\n$/);
  assert.match((await pawl("dead-letter redrive --all --only-children --dry-run")).stdout, /^\S+:label\n$/);
  assert.doesNotMatch((await pawl("job types")).stdout, /~/);
  assert.match((await pawl("job trigger default:order:1001")).stderr, /redrive it/);
  assert.match((await pawl("job why default:order:1001")).stdout, /pawl dead-letter show/);
  assert.equal((await pawl("job trigger --prefix default:order --dry-run")).stdout, "0 jobs would be triggered\n");
  await refuses("job trigger default:order:1002", "needs_restart", /use --restart/);
  await refuses("job redrive default:order:1002", "nothing_to_redrive", /has nothing to redrive/);
  await refuses("job add --id default:order:1002 --type noop", "job_exists", /pawl job update/);
  assert.equal((await app.send("GET", "/jobs?newer=1"))["reason"], "unknown_field");
  trouble = "address";
  await follow("A partner");
  await app.pawl.advance("2m");
  await refuses("job redrive default:order:1002", "needs_force", /redrive it with --force$/);
  assert.equal(JSON.parse((await pawl("dead-letter redrive --type order --resume --json")).stdout).refused[1].reason, "needs_force");
  assert.equal((await pawl("dead-letter ls --count")).stdout, "2\n");
  trouble = "";
  await follow("A deployment");
  assert.deepEqual(effects.toSorted(), ["charge 1001", "charge 1002", "ship 1001", "ship 1002"]);
});

test("a key leads to its job's id, and a type to its queue", async (t) => {
  const welcome = library.defineJob("welcome", { run: (payload: number) => payload });
  const digest = library.defineJob("digest", { run: (payload: number) => payload });
  const app = await Application.start([welcome, digest]);
  const pawl = await terminalOf(t, app);
  await app.pawl.enqueue(welcome, 1, { key: "ann@example.com", in: "1h" });
  await app.pawl.enqueueMany(digest, [1, 2], { key: "week", in: "1h" });
  for (const command of ["job why", "job get", "job rm", "job pause nobody", "job logs", "job wait"]) {
    for (const typed of ["ann@example.com", "welcome ann@example.com"]) {
      const { stderr, code } = await pawl(command, typed);
      assert.match(stderr, /is default:welcome:ann_40example.com\n/, `${command} ${typed}`);
      assert.ok(command === "job why" ? code === 4 : code !== 0, `${command} ${typed}`);
    }
  }
  assert.equal((await pawl("job why ann")).stderr, "pawl: there is no job ann\n");
  assert.match((await pawl("job why", "digest week #1")).stderr, /is default:digest:week:1\n$/);
  assert.match((await pawl("job ls")).stdout, /^default:welcome:ann_40example.com +welcome +scheduled .* welcome ann@example.com$/m);
  for (const line of ["job pause --type welcome", "queue pause welcome"])
    assert.match((await pawl(line)).stderr, /`pawl queue pause default` holds .*, including digest\n/);
  assert.equal((await pawl("group cancel digest week --dry-run")).stderr, "2 jobs would be cancelled\n");
  assert.equal((await pawl("group cancel digest week")).stdout, "cancelled 2 jobs\n");
});

test("a child's name leads to its own id, while it runs and afterward", async (t) => {
  const label = library.defineWorkflow("label", { run: (_: number, { sleep }) => sleep("dry", "1m") });
  const parcel = library.defineWorkflow("parcel", { run: (id: number, { call }) => call("front / back", label, id) });
  const order = library.defineWorkflow("order", { run: (id: number, { call }) => call("parcel", parcel, id) });
  const app = await Application.start([label, parcel, order]);
  const pawl = await terminalOf(t, app);
  await app.pawl.enqueue(order, 1, { key: "1009" });
  for (const time of ["1s", "5m"] as const) {
    await app.pawl.advance(time);
    assert.match((await pawl("job why", "order 1009 / parcel")).stderr, /\nthe id of order 1009 \/ parcel is \S+:parcel\n$/);
    assert.match((await pawl("job why", "order 1009 / parcel / front / back")).stderr, /back is \S+::[\da-f]{32}\n$/);
    assert.match((await pawl("job why", "order 1009 / typo")).stderr, /the id of order 1009 is default:order:1009\n$/);
  }
});

test("a redrive's dry run agrees with the real command, whatever has happened to the family", async (t) => {
  for (const past of ["child's hook", "parent's hook", "refund", "child redriven", "child set aside"]) {
    const hook = { onFailure: () => undefined };
    const fail = (): void => assert.fail("down");
    const child = library.defineWorkflow("child", {
      retry: { attempts: 1 },
      ...(past === "child's hook" && hook),
      run: (_: void, { step }) => step("ship", () => (isRepaired ? undefined : fail())),
    });
    const parent = library.defineWorkflow("parent", {
      ...(past === "parent's hook" && hook),
      run: (_: void, { call, step }) =>
        call("it", child).catch(async (error: unknown) => {
          if (past === "refund") await step("refund", () => 1);
          throw error;
        }),
    });
    let isRepaired = false;
    for (const target of ["--type parent", "--type child", "parent", "child"]) {
      for (const flags of ["--resume", "--fresh", "--retry it", "--resume --force"]) {
        isRepaired = false;
        const app = await Application.start([child, parent]);
        const pawl = await terminalOf(t, app);
        await app.pawl.enqueue(parent, undefined);
        await app.pawl.advance("1s");
        const id = (await app.pawl.client.deadLetters.page()).items.find(({ job_type: type }) => type === target)?.job_id;
        isRepaired = true;
        if (past === "child redriven") await pawl("dead-letter redrive --type child --resume");
        if (past === "child set aside") await pawl("dead-letter aside --type child --reason lost");
        const line = `dead-letter redrive ${id === undefined ? target : `${id} nobody`} ${flags} --json`;
        const dry = JSON.parse((await pawl(line, "--dry-run")).stdout);
        const real = JSON.parse((await pawl(line)).stdout);
        const forced = real.refused.filter(({ reason }: { reason?: string }) => reason === "needs_force").length;
        const predicted = [dry.would_redrive, dry.would_need_force ?? 0, dry.would_refuse ?? 0];
        assert.deepEqual(predicted, [real.redriven, forced, real.refused.length - forced], `${past}: ${line}`);
      }
    }
  }
});

test("a group's dry run counts the cancelled items that --running would stop", async (t) => {
  const slow = library.defineJob("slow", { run: (_item: number): Promise<void> => app.pawl.delay("1m") });
  const app: Application = await Application.start([slow]);
  const pawl = await terminalOf(t, app);
  await app.pawl.enqueueMany(slow, [1, 2], { key: "week" });
  await app.pawl.advance("1s");
  for (const [flags, count] of [
    ["", 2],
    ["", 0],
    [" --running", 2],
  ] as const) {
    assert.equal((await pawl(`group cancel slow week${flags} --dry-run`)).stderr, `${count} jobs would be cancelled\n`);
    assert.equal((await pawl(`group cancel slow week${flags}`)).stdout, `cancelled ${count} jobs\n`);
  }
});
