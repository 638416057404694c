// A group's summary hears of a deleted item once, when its last run has ended (H33).

import assert from "node:assert/strict";
import { test } from "node:test";
import { GROUP_LABEL } from "../../src/base/derived-ids.ts";
import { KEPT } from "../../src/jobs/about.ts";
import { endings } from "../../src/jobs/history.ts";
import { settingNames } from "../../src/jobs/tables/settings.ts";
import { at, NOON, spec } from "./machine.ts";
import { RulePlay } from "./ruleplay.ts";
import { batchOf } from "./upsertplay.ts";

const item = spec(at(NOON));
const summary = spec({ kind: "after", upstreams: [{ jobId: "item", on: "completion" }] }, {}, { labels: { [GROUP_LABEL]: "list" } });

test("H33c: a summary waits for a deleted item's attempt, although the deletion cancels a second run", () => {
  for (const second of [batchOf({ ifExists: "replace" }, ["item", item]), { kind: "trigger", jobId: "item" } as const]) {
    const play = new RulePlay();
    play.add("item", item);
    play.add("summary", summary);
    play.tick();
    play.ask(second);
    assert.equal(play.ask({ kind: "cancel", jobId: "item", running: "leave" }), "cancelled");
    play.tick();
    assert.deepEqual(play.machine.liveOf("summary"), []);
    play.pass(0);
    assert.deepEqual([play.records("summary"), play.restarted().state.jobs.pool.count], [["12 completed"], 0]);
  }
});

test("H28f: a finished summary needs room in its quota to run again", () => {
  const play = new RulePlay();
  play.add("item", item);
  play.add("summary", summary);
  for (let run = 0; run < 2; run++) {
    play.tick();
    play.pass(0);
  }
  play.set(settingNames.namespace("default"), { jobs: 1 });
  play.add("other", spec(at(NOON + 3_600_000)));
  assert.match(play.ask({ kind: "summarize", jobId: "summary" }), /has reached its limit of 1 jobs/);
  play.ask({ kind: "cancel", jobId: "other", running: "leave" });
  assert.equal(play.ask({ kind: "summarize", jobId: "summary" }), "summarizing");
});

test("summarizing doesn't reach a job that was created after the leader checked the caller's permissions", () => {
  const play = new RulePlay();
  play.add("item", item);
  const commands = play.commands({ kind: "summarize", jobId: "summary" });
  play.add("summary", summary);
  assert.deepEqual(play.machine.entry(commands), [{ kind: "stale" }]);
});

test("H33c: an item that completes after its deletion is still completed when the group is summarized again", () => {
  const play = new RulePlay();
  play.add("item", item);
  play.add("summary", summary);
  play.tick();
  play.ask({ kind: "cancel", jobId: "item", running: "leave" });
  play.pass(0);
  assert.equal(play.ask({ kind: "summarize", jobId: "summary" }), "summarizing");
  const [edge] = play.restarted().state.links.edgesOf(play.machine.job("summary"));
  assert.deepEqual([edge?.ends[0]?.ordinal, edge?.ends[0]?.ending], [1, endings.indexOf("completed") + KEPT]);
});
