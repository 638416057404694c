// How `pawl apply` decides which of two commits is older.

import assert from "node:assert/strict";
import { test } from "node:test";
import { headCommit, compareCommits, type RunGit } from "../../src/cli/apply/run.ts";

const commit = (id: string, second: number) => ({ id, committed_at: `2026-11-21T09:30:0${second}.000Z` });
const knowsNothing: RunGit = () => undefined;
const aBeforeB: RunGit = (...words) => (words.slice(-2).join() === "a,b" ? "" : undefined);

test("ancestry wins over commit timestamps", () => {
  const [a, b] = [commit("a", 2), commit("b", 1)];
  assert.deepEqual([compareCommits(a, b, aBeforeB), compareCommits(b, a, aBeforeB)], ["older", "newer"]);
});

test("in a clone that lacks the other commit, the times decide", () => {
  const orders = [1, 2, 3].map((second) => compareCommits(commit("a", second), commit("b", 2), knowsNothing));
  assert.deepEqual(orders, ["older", "unknown", "newer"]);
  assert.deepEqual([headCommit(knowsNothing), compareCommits(undefined, commit("b", 2), knowsNothing)], [undefined, "unknown"]);
});
