// The life-cycle model's rows for a one-off workflow: what each action does in each state. They are written from the manual.

import assert from "node:assert/strict";
import { test } from "node:test";
import { GiveUp, PawlError, defineWorkflow } from "../../src/library/index.ts";
import { testPawl } from "../../src/testing/index.ts";

const states = ["scheduled", "retrying", "signal", "child", "dead", "completed", "cancelled"] as const;
type State = (typeof states)[number];

/**
 * A column for each state. A cell has the effects that follow at once, or "-" for none, or "no" if the action is refused. The effects are
 * the steps `first` and `last`, the step that `retries`, the parent's hook `undo` and the child's hook `stop`.
 */
// oxfmt-ignore
const rows = {
  //             scheduled     retrying              signal        child               dead             completed     cancelled
  signal:       ["-",          "-",                  "last",       "-",                "-",             "no",         "no"],
  wake:         ["first last", "retries",            "no",         "no",               "no",            "no",         "no"],
  set:          ["first last", "no",                 "no",         "no",               "no",            "first last", "first"],
  restart:      ["first last", "undo first retries", "undo first", "stop undo first",  "first retries", "first last", "first"],
  trigger:      ["first last", "no",                 "no",         "no",               "no",            "no",         "no"],
  cancel:       ["-",          "undo",               "undo",       "stop undo",        "undo",          "no",         "no"],
  update:       ["first last", "no",                 "no",         "no",               "no",            "no",         "no"],
  enqueue:      ["-",          "-",                  "-",          "-",                "-",             "-",          "-"],
  redrive:      ["no",         "no",                 "no",         "no",               "retries",       "no",         "no"],
  resume:       ["no",         "no",                 "no",         "no",               "retries",       "no",         "no"],
  fresh:        ["no",         "no",                 "no",         "no",               "first retries", "no",         "no"],
};

let effects: string[] = [];
const effect = (name: string) => (): void => void effects.push(name);
const child = defineWorkflow("child", { run: (_: void, { sleep }) => sleep("rest", "300d"), onCancel: effect("stop") });
const parent = defineWorkflow("parent", {
  retry: { delay: "1d", maxDelay: "1d" },
  onCancel: effect("undo"),
  async run(state: State, { step, waitFor, call }) {
    const fail = (): never => {
      effects.push("retries");
      throw state === "dead" ? new GiveUp("no") : new Error("503");
    };
    await step("first", effect("first"));
    if (state === "retrying" || state === "dead") await step("retries", fail);
    if (state === "signal" || state === "cancelled") await waitFor("go", { timeout: "300d" });
    if (state === "child") await call("child", child);
    await step("last", effect("last"));
  },
});

test("each action does to a workflow in each state what the manual says", async () => {
  await using pawl = await testPawl({ jobs: [parent, child] });
  const { jobs, deadLetters } = pawl.client;
  const actions: Record<keyof typeof rows, (id: string, state: State, key: string) => Promise<unknown>> = {
    signal: (id) => pawl.signal(id, "go"),
    wake: (id) => pawl.wake(id),
    set: (_, state, key) => pawl.set(parent, state, { key }),
    restart: (_, state, key) => pawl.set(parent, state, { key, restart: true }),
    trigger: (id) => jobs.trigger(id),
    cancel: (id) => pawl.cancel(id),
    update: (id) => jobs.update(id, { schedule_time: new Date(0).toISOString() }),
    enqueue: (_, state, key) => pawl.enqueue(parent, state, { key }),
    redrive: (id) => deadLetters.redrive(id),
    resume: (id) => deadLetters.redrive(id, { steps: "resume" }),
    fresh: (id) => deadLetters.redrive(id, { steps: "fresh" }),
  };
  const seen: Record<string, string[]> = {};
  for (const [name, act] of Object.entries(actions)) {
    for (const state of states) {
      const key = `${name}-${state}`;
      const { id } = await pawl.enqueue(parent, state, { key, ...(state === "scheduled" && { in: "300d" }) });
      await pawl.advance("1s");
      if (state === "cancelled") await pawl.cancel(id).then(() => pawl.advance("1s"));
      effects = [];
      const reply = await act(id, state, key).catch((error: unknown) => assert.ok(error instanceof PawlError) ?? false);
      await pawl.advance("1s");
      (seen[name] ??= []).push(`${reply === false ? "no" : ""}${effects.join(" ")}` || "-");
    }
  }
  assert.deepEqual(seen, rows);
});
