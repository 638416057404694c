// Applies every move to every member of a family, by id and in bulk, on a fresh cluster and on an aged one.

import { test } from "node:test";
import { familyFaults } from "./family-rules.ts";
import { familyMoves, refunds, starts, type FamilyCase, type Move } from "./family.ts";
import { assertNoFaults, sampleOf } from "./sample.ts";

const casesOf = (sequences: readonly (readonly Move[])[]): FamilyCase[] =>
  sequences.flatMap((moves) => refunds.flatMap((refund) => starts.map((start) => ({ refund, start, moves }))));

test("a bulk cancel takes ancestors first, and a bulk redrive leaves refunded orders", () =>
  assertNoFaults(
    casesOf([[["cancel", "all", "in bulk"]], [["cancel and stop", "all", "in bulk"]], [["redrive", "shipment", "in bulk"]]]),
    familyFaults,
  ));

test("a failed order can be resumed after any move", () =>
  assertNoFaults(familyMoves, (move) => familyFaults({ refund: "nobody", start: "failed", moves: [move] })));

test("each move in each state", () => assertNoFaults(sampleOf(casesOf(familyMoves.map((move) => [move])), 100), familyFaults));

/** Whether the first move can change the family, and the second can change what that leaves. Other pairs are like single moves. */
function isRealPair({ start, moves }: FamilyCase): boolean {
  const [first = "", second = ""] = moves.map(([action]) => action);
  const [onFailed, onLive, ends] = [
    /delete|redrive|aside|erase|expire/,
    /cancel|delete|stop|pause|wake|trigger|update/,
    /cancel|delete|stop/,
  ];
  if (start === "failed") return onFailed.test(first) && onFailed.test(second);
  return ends.test(first) ? onFailed.test(second) || ends.test(second) : onLive.test(first) && onLive.test(second);
}

test("pairs of moves", () => {
  const pairs = familyMoves.flatMap((first) => familyMoves.map((second) => [first, second]));
  const cases = Map.groupBy(casesOf(pairs).filter(isRealPair), ({ start }) => start === "failed");
  return assertNoFaults(
    [...cases.values()].flatMap((own) => sampleOf(own, 50)),
    familyFaults,
  );
});
