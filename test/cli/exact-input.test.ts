// A command does what was typed or is refused, and so does a command that Pawl prints as advice.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { test, type TestContext } from "node:test";
import { advice, pawlCommand } from "../../src/base/values.ts";
import { type Client, type NewJob } from "../../src/client/index.ts";
import { realSystem } from "../../src/system.ts";
import { layOut, TOKEN, until } from "../support/processes.ts";
import { ranWith, type Ran } from "./helpers.ts";

type Pawl = (...words: string[]) => Promise<Ran>;
const yearly = { job_type: "noop", schedule: { cron: "0 6 1 1 *" } } as const;

async function start(t: TestContext): Promise<{ readonly client: Client; readonly pawl: Pawl }> {
  const {
    nodes: [node],
    client,
  } = await layOut(t, ["node-a"]);
  assert.ok(node);
  node.start();
  await node.ready();
  return { client, pawl: (...words) => ranWith(words, { env: { PAWL_SERVER: node.api, PAWL_TOKEN: TOKEN }, system: realSystem }) };
}

/** The words that a shell makes of a printed command, without `pawl`. */
function pasted(command: string): string[] {
  return execFileSync("sh", ["-c", `pawl() { printf '%s\\n' "$@"; }; ${command}`], { encoding: "utf8" })
    .trimEnd()
    .split("\n");
}

async function pasteAdvice(client: Client, pawl: Pawl): Promise<void> {
  const { stderr } = await pawl("dead-letter", "show", "--", "--all");
  const [, aside = ""] = /`(pawl dead-letter aside [^`]*)`/.exec(stderr) ?? [];
  assert.equal((await pawl(...pasted(aside))).code, 0);
  assert.equal((await client.deadLetters.errors()).matching, 2);
  assert.equal((await pawl(...pasted(pawlCommand`job update ${"--all"} --owner ${"-x"}`))).code, 0);
  assert.equal((await client.jobs.get("--all")).owner, "-x");
}

/** The jobs that a dry run names. */
async function sampleOf(pawl: Pawl, words: readonly string[]): Promise<string> {
  return (await pawl(...words, "--dry-run")).stderr.split("\n")[0] ?? "";
}

test("a name in a printed command stays a name", () => {
  assert.equal(pawlCommand`job rm ${"a b"} --final`, "pawl job rm 'a b' --final");
  assert.equal(advice`execution signal ${"x-1"} ${"--topic"} --id ${"-7"}`, "`pawl execution signal --id -7 -- x-1 --topic`");
});

test("filters and advice on a real node", async (t) => {
  const { client, pawl } = await start(t);
  const add = (id: string, fields: Partial<NewJob>): Promise<unknown> => client.jobs.submit({ job_id: id, ...yearly, ...fields } as NewJob);
  const fail = (id: string, labels: Record<string, string>): Promise<unknown> =>
    add(id, { labels, payload: { fail: true }, retry: { max_attempts: 1 } }).then(() => client.jobs.trigger(id));
  const selected = (...words: string[]): Promise<string> => sampleOf(pawl, words);
  await fail("--all", { env: "shop", kind: "mail" });
  await fail("hr-mail", { env: "hr", kind: "mail" });
  await fail("paused-mail", { env: "shop", kind: "mail" });
  await until("all three have failed", 20_000, async () => (await client.deadLetters.errors()).matching === 3);
  await client.jobs.pause("paused-mail");

  await t.test("an empty filter or a repeated flag is refused", async () => {
    for (const command of ["dead-letter redrive --all", "job ls", "job pause --all", "job export", "execution ls"]) {
      const words = command.split(" ");
      for (const flag of ["--namespace", "--label", "--search"]) assert.match((await pawl(...words, flag, "")).stderr, /is empty/, command);
      assert.match((await pawl(...words, "--namespace", "a", "--namespace=b")).stderr, /--namespace: give it only once/, command);
    }
    assert.match((await pawl("dead-letter", "aside", "--all", "--error", " ", "--reason", "x")).stderr, /is empty/);
    assert.match((await pawl("job", "add", "--type", "noop", "--timeout", "1m", "--timeout", "2m")).stderr, /only once/);
    for (const select of [{ labels: {} }, { namespace: null }, { alerts: true }, { match: " " }]) {
      await assert.rejects(client.operations.begin({ action: "pause", select: { job_type: "noop", ...select } as object }), /select\./);
    }
  });

  await t.test("every label must match, and a paused job needs its status", async () => {
    const labels = ["--label", "env=shop", "--label", "kind=mail"];
    assert.equal((await pawl("dead-letter", "redrive", "--all", ...labels, "--dry-run")).stdout, "--all\n");
    for (const action of ["trigger", "redrive"]) {
      assert.equal(await selected("job", action, ...labels), "--all");
      assert.equal(await selected("job", action, ...labels, "--status", "paused"), "paused-mail");
    }
  });

  await t.test("pasted advice changes the one job", () => pasteAdvice(client, pawl));
});

test("selections on a real node", async (t) => {
  const { client, pawl } = await start(t);
  const add = (id: string, fields: Partial<NewJob>): Promise<unknown> => client.jobs.submit({ job_id: id, ...yearly, ...fields } as NewJob);
  const selected = (...words: string[]): Promise<string> => sampleOf(pawl, words);

  await t.test("no filter takes an alert, and a trigger takes no one-off job", async () => {
    const labels = { g: "x" };
    await add("series", { labels });
    await client.jobs.submit({ job_id: "once", job_type: "noop", labels, schedule_time: "2099-01-01T00:00:00Z" });
    await client.jobs.submit({ job_id: "alert", job_type: "noop", labels, alert: { on: ["missed"] } });
    assert.equal(await selected("job", "trigger", "--label", "g=x"), "series");
    for (const action of ["pause", "rm"]) assert.equal(await selected("job", action, "--label", "g=x"), "series, once");
  });

  await t.test("words that select more than their text are refused", async () => {
    await add("a", { description: "team a" });
    await add("b", { description: "team b backup" });
    for (const command of [["pause"], ["backfill", "--from", "1h"]]) {
      assert.match((await pawl("job", ...command, "--search", "team a")).stderr, /1 of the 2 jobs .* '"team a"'/);
    }
    assert.equal(await selected("job", "pause", "--search", '"team a"'), "a");
    assert.equal(await selected("job", "pause", "--search", "team b"), "b");
    assert.equal(await selected("job", "pause", "--search", '"team" "a"'), "a, b");
  });

  await t.test("an export leaves out a one-off job that has begun", async () => {
    const retry = { initial_delay: "PT1H" };
    await client.jobs.submit({
      job_id: "begun",
      job_type: "noop",
      schedule_time: new Date().toISOString(),
      payload: { fail: true },
      retry,
    });
    await until("it waits for its retry", 20_000, async () => (await client.jobs.get("begun")).detail === "retrying");
    assert.deepEqual((await pawl("job", "export", "--prefix", "b")).stdout.match(/"job_id":"\w+"/g), ['"job_id":"b"']);
  });
});
