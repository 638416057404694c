// Reads what the dashboard's dialog would say before a move, makes the move, and holds the sentences against the family's ledger.

import assert from "node:assert/strict";
import { test } from "node:test";
import * as words from "../../src/descriptions/consequences.ts";
import type { DeadLetter, Execution, ListedJob } from "../../src/dashboard/app/types.ts";
import {
  familyMoves,
  members,
  playFamily,
  refunds,
  type FamilyCase,
  type Member,
  type Move,
  type Onlooker,
  type Story,
  type Turn,
} from "./family.ts";
import { assertNoFaults } from "./sample.ts";

/** Undefined if the dashboard doesn't offer the move. */
async function dialogFor(...[{ send, cluster }, ids, [action, target, how]]: Parameters<Onlooker>): Promise<string | undefined> {
  const jobIds = (target === "all" ? members : [target]).map((member) => ids.get(member)?.jobId);
  if (action === "stop the run")
    return words.cancelText((await send<Execution>("GET", `/executions/${ids.get(target)?.executionId}`)).cancel_effects);
  if (action === "cancel" || action === "delete") {
    const ofRows = words.effectsOfDeleting(await send<ListedJob[]>("GET", `/jobs?actions=true&job_ids=${jobIds.join()}`));
    const select = target === "all" ? { labels: { customer: "7" } } : { jobType: target };
    const answer = await cluster.queries.answer({ kind: "operation_preview", action: "cancel", select });
    const preview = "effects" in answer ? { cancel_effects: answer.effects } : {};
    assert.deepEqual(words.sumOfEffects([preview]), ofRows, "ticking the rows is like selecting all that match");
    return words.effectsText(ofRows, how === "by id");
  }
  const letters = (await send<DeadLetter[]>("GET", "/dead-letters")).filter(({ job_id: id }) => jobIds.includes(id));
  if (letters[0] === undefined) return undefined;
  if (action === "set aside") return words.asideText(letters);
  const steps = action === "redrive" ? "resume" : "fresh";
  return how === "by id" ? words.redriveText(letters[0], steps, String) : words.bulkRedriveText(letters, steps, false);
}

type Rule = (text: string, move: Move, story: Story) => Iterable<string>;

const numberIn = (text: string, pattern: RegExp): number => Number(pattern.exec(text)?.[1]?.replace("its", "1") ?? 0);
const effectsAfter = ({ moves, end }: Story): string[] => [...moves, end].flatMap(({ effects }) => effects);

function* cancellation(text: string, [, target]: Move, story: Story): Iterable<string> {
  const at = target === "all" ? 0 : members.indexOf(target);
  const [below, parent] = [members.slice(at + 1), members[at - 1]];
  const effects = effectsAfter(story);
  const hooksOf = (own: readonly Member[]): number =>
    effects.filter((effect) => own.some((member) => effect === `${member} onCancel`)).length;
  const [own, others, possible] = [
    numberIn(text, /This runs (\w+) onCancel/),
    numberIn(text, /which runs (\d+)/),
    numberIn(text, /(\d+) running/),
  ];
  if (hooksOf(members.slice(at, at + 1)) < own || hooksOf(below) < others) yield "a promised hook doesn't run";
  if (hooksOf(members) > own + others + possible) yield "a hook runs unannounced";
  if (text.includes("isn't undone") && effects.length > 0) yield "something is undone";
  const cancelled = below.filter((member) => story.moves[0]?.statuses[member] === "cancelled");
  if (cancelled.length !== numberIn(text, /cancels (\d+)/)) yield "the number of cancelled children is wrong";
  if (effects.includes("shipment step") && possible === 0) yield "an attempt finishes unannounced";
  const hasHeard = parent !== undefined && (story.end.statuses[parent] === "failed" || effects.includes(`${parent} catch`));
  if (hasHeard !== text.includes("JobFailed") && !effects.includes("shipment step")) yield "it is wrong about the parent";
}

function* decision(text: string, [action, target, how]: Move, story: Story): Iterable<string> {
  const { reply, statuses } = story.moves[0] as Turn;
  const effects = effectsAfter(story);
  if (effects.some((effect) => effect.endsWith("onCancel"))) yield "a hook runs unannounced";
  if (action === "set aside") {
    if (story.rescue && (story.rescue.reply === "started over") !== text.includes("only start it over"))
      yield "it is wrong about starting over";
  } else if (how === "in bulk") {
    if (text.startsWith("1 job will run") !== effects.includes("shipment step")) yield "the number of jobs that run is wrong";
  } else {
    if ((reply !== "done") !== text.includes("Check that first")) yield "the dialog and the reply disagree";
    const parent = members[members.indexOf(target as Member) - 1];
    if (parent && (statuses[parent] === "failed") !== text.includes("parent stays failed")) yield "it is wrong about the parent";
  }
}

function check(rule: Rule, cases: readonly FamilyCase[]): Promise<void> {
  return assertNoFaults(cases, async (given) => {
    const texts: (string | undefined)[] = [];
    const story = await playFamily(given, false, async (...seen) => void texts.push(await dialogFor(...seen)));
    const [text] = texts;
    return text === undefined ? [] : Array.from(rule(text, given.moves[0] as Move, story), (fault) => `${fault}: "${text}"`);
  });
}

test("Cancel and Delete name the hooks, children and parent that they reach", () => {
  const moves = familyMoves.filter(([action, , how]) => (how === "by id" ? /^(?:delete|stop)/.test(action) : action === "cancel"));
  const scenes = [
    ["running", "nobody"],
    ["retrying", "parcel catch"],
    ["sleeping", "order onFailure"],
  ] as const;
  return check(
    cancellation,
    scenes.flatMap(([start, refund]) => moves.map((move) => ({ start, refund, moves: [move] }))),
  );
});

test("Resume, Restart and Set aside say what runs, and what becomes of the parent", () => {
  const moves = familyMoves.filter(([action, target]) => /redrive|aside/.test(action) && target !== "all");
  return check(
    decision,
    refunds.flatMap((refund) => moves.map((move) => ({ start: "failed" as const, refund, moves: [move] }))),
  );
});

test("a failure needs you once, at the workflow that a child's main button resumes, and not at all if it was caught", async () => {
  for (const [refund, unhandled, children, resumed] of [
    ["nobody", ["order"], 2, "order"],
    ["order catch", [], 2, "parcel"],
    ["parcel catch", [], 1, ""],
  ] as const) {
    await playFamily({ start: "failed", refund, moves: [["wake", "order", "by id"]] }, true, async ({ send }, ids) => {
      const letters = await send<DeadLetter[]>("GET", "/dead-letters?child=false");
      assert.deepEqual(
        letters.map(({ job_type: type }) => type),
        unhandled,
      );
      for (const more of ["", "&error=closed"])
        assert.equal((await send("GET", `/dead-letters/errors?child=true${more}`))["matching"], children);
      const shipment = await send<ListedJob>("GET", `/jobs/${ids.get("shipment")?.jobId}?actions=true`);
      assert.deepEqual(
        shipment.ancestors?.map(({ job_type: type, call }) => `${type} ${call}`),
        ["parcel child", "order child"],
      );
      assert.equal(words.resumingAncestor(shipment), ids.get(resumed)?.jobId);
    });
  }
});
