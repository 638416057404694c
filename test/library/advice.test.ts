// What the library says about code that runs, but may not do what its author expects. No such advice marks a run.

import assert from "node:assert/strict";
import { test } from "node:test";
import { defineJob, defineWorkflow, type JobSettings } from "../../src/library/index.ts";
import { Application } from "../lifecycle/application.ts";

const run = (): void => undefined;

async function adviceFor({ pawl }: Pick<Application, "pawl">, id: string): Promise<string[]> {
  const { output = "" } = await pawl.status(id, { output: true });
  return output.split("\n").filter((line) => line.startsWith("warn ") && !line.endsWith(" failed"));
}

test("a worker names, once, the settings of its definition that a job lacks", async () => {
  // oxfmt-ignore
  const settings: JobSettings = {
    retry: { attempts: 5 }, timeout: "1m", heartbeatTimeout: "30s", queue: ":pay", priority: "high", concurrencyKey: "bank",
    maxConcurrent: 2, rate: "10/1s", tags: ["gpu"], keep: { completed: "1d" },
  };
  const pay = defineJob("pay", { ...settings, run });
  const wire = defineJob("wire", { delivery: "at_most_once", run });
  const usual = defineJob("usual", { retry: { attempts: 3, invalid: true }, timeout: "1h", queue: "default", priority: "medium", run });
  await using app = await Application.start([pay, wire, usual], ["gpu"]);
  const named = [];
  for (const job of [pay, wire, ...["pay", "pay", "wire", "usual"].map((type) => defineJob(type))]) {
    const { id } = await app.pawl.enqueue(job);
    await app.pawl.advance("1s");
    named.push((await adviceFor(app, id)).flatMap((line) => line.match(/(?<=`)\w+(?=`)/g) ?? []));
  }
  assert.deepEqual(named, [[], [], Object.keys(settings), [], [], []]);
});

test("getters that JSON drops are named once for each class, in results", async () => {
  const replyClass = (name: string): new () => { readonly text: string } => {
    class Reply {
      readonly parts = ["hi"];
      get text(): string {
        return this.parts.join("");
      }
    }
    return Object.defineProperty(class extends Reply {}, "name", { value: name });
  };
  const Returned = replyClass("Returned");
  const agent = defineWorkflow("agent", { run: () => [new Returned(), new Returned()] });
  await using app = await Application.start([agent]);
  const { id } = await app.pawl.enqueue(agent);
  await app.pawl.advance("1s");
  assert.deepEqual(
    [...(await adviceFor(app, id)), ...app.warnings].map((line) => /the class (\w+) \(text\)/.exec(line)?.[1]),
    ["Returned"],
  );
  assert.equal((await app.pawl.runs(agent))[0]?.warning, undefined);
});

test("a concurrency key that is used in two queues gives one warning", async () => {
  const save = defineJob("save", { queue: ":documents", run });
  await using app = await Application.start([save]);
  const harmless = [{}, { queue: "default:documents" }, { queue: ":other", maxConcurrent: 2 }, { queue: ":other", concurrencyKey: "b" }];
  for (const options of harmless) await app.pawl.enqueue(save, undefined, { concurrencyKey: "a", ...options });
  assert.equal(app.warnings.length, 0);
  for (const queue of [":remove", "default"]) await app.pawl.enqueue(save, undefined, { concurrencyKey: "a", queue });
  assert.equal(app.warnings.length, 1);
  assert.match(String(app.warnings[0]), /are in ":documents" and ":remove", so they can start in any order/);
});
