// What must hold for a family, whatever is done to its members. The rules are written from the manual.

import { isDeepStrictEqual } from "node:util";
import { members, playFamily, type FamilyCase, type Move, type Story, type Turn } from "./family.ts";

type Rule = (given: FamilyCase, story: Story) => Iterable<string>;

const turnsOf = ({ start, moves, end, rescue }: Story): Turn[] => [start, ...moves, end, ...(rescue ? [rescue] : [])];
const effectsOf = (turns: readonly Turn[]): string[] => turns.flatMap(({ effects }) => effects);
const isUnfinished = (status: string | undefined): boolean => ["scheduled", "queued", "running", "paused"].includes(String(status));
const repeatsWork = ([action]: Move): boolean => action === "trigger" || action === "redrive afresh";
const cancels = ([action]: Move): boolean => /^(?:cancel|delete|stop)/.test(action);

function* cancellationIsFinal({ moves }: FamilyCase, story: Story): Iterable<string> {
  const turns = turnsOf(story);
  const at = moves.findIndex(cancels);
  const target = moves[at]?.[1];
  if (target === undefined || moves.some(repeatsWork)) return;
  const selected = members.slice(target === "all" ? 0 : members.indexOf(target));
  const later = effectsOf([...story.moves.slice(at), story.end]);
  for (const member of selected.filter((each) => each !== "shipment")) {
    if (!isUnfinished(turns[at]?.statuses[member])) return;
    for (const place of ["catch", "onFailure"]) if (later.includes(`${member} ${place}`)) yield `a cancelled workflow runs its ${place}`;
    if (later.filter((effect) => effect === `${member} onCancel`).length !== 1) yield "a cancelled workflow doesn't run onCancel once";
  }
}

function* refundedOrdersStay({ moves, refund }: FamilyCase, story: Story): Iterable<string> {
  if (moves.some(([action]) => action === "trigger")) return;
  let isRefunded = false;
  for (const [at, { effects }] of [story.start, ...story.moves, story.end].entries()) {
    const [action = "waiting", , how = ""] = moves[at - 1] ?? [];
    for (const effect of effects) {
      if (effect === refund || effect === "order onCancel") isRefunded = true;
      // Whoever refunded has started over, and charged again.
      if (effect === "order step" || effect === refund.replace(/ .*/, " step")) isRefunded = false;
      if (effect === "shipment step" && isRefunded) yield `${action} ${how} ships a refunded order`;
    }
  }
}

function* workHappensOnce({ moves }: FamilyCase, story: Story): Iterable<string> {
  if (moves.some(repeatsWork)) return;
  const effects = effectsOf(turnsOf(story));
  for (const member of story.rescue?.reply === "started over" ? ["order"] : members) {
    if (effects.filter((effect) => effect === `${member} step`).length > 1) yield `the ${member}'s work is repeated`;
  }
}

function* noDeadEnd(_: FamilyCase, { rescue, unfinishedRuns }: Story): Iterable<string> {
  if (rescue !== undefined && rescue.statuses.order !== "completed") yield `resuming the order (${rescue.reply}) doesn't complete it`;
  if (rescue?.effects.includes("order step")) yield "resuming the order repeats its step";
  if (unfinishedRuns > 0) yield "a run never ends";
}

const rules: readonly Rule[] = [cancellationIsFinal, refundedOrdersStay, workHappensOnce, noDeadEnd];

/** Hooks of different members run in any order. */
const outline = (story: Story): object[] => turnsOf(story).map((turn) => ({ ...turn, effects: turn.effects.toSorted() }));

/** Plays the case on a fresh cluster and on an aged one, and returns the rules that it breaks. */
export async function familyFaults(given: FamilyCase): Promise<string[]> {
  const [fresh, aged] = [await playFamily(given, false), await playFamily(given, true)];
  const faults = new Set([fresh, aged].flatMap((story) => rules.flatMap((rule) => [...rule(given, story)])));
  if (!isDeepStrictEqual(outline(fresh), outline(aged))) faults.add("an aged cluster ends differently");
  return [...faults];
}
