// Dependency graph layout: small graphs are drawn in full, and large ones are collapsed to stay readable.

import assert from "node:assert/strict";
import { test } from "node:test";
import { layOutGraph, type GraphLayout } from "../../src/dashboard/graph/layout.ts";
import { rankAll } from "../../src/dashboard/graph/ranks.ts";
import type { Graph } from "../../src/dashboard/app/types.ts";
import fc from "../support/fc.ts";

const DESKTOP = 1_190;
const PHONE = 358;

/** Each pair "a b" means that job b runs after job a. */
function graphOf(pairs: readonly string[], failed: readonly string[] = []): Graph {
  const edges = pairs.map((pair) => {
    const [from = "", to = ""] = pair.split(" ");
    return { from, to, on: "success", met: false } as const;
  });
  const ids = [...new Set(edges.flatMap(({ from, to }) => [from, to]))];
  const nodes = ids.map((job_id) => {
    return { job_id, status: "waiting", state: "idle", last_status: failed.includes(job_id) ? "failed" : null, running: 0 } as const;
  });
  return { nodes, edges, more: 0 };
}

function names({ boxes }: GraphLayout): readonly string[] {
  const inOrder = boxes.toSorted((a, b) => a.x - b.x || a.y - b.y);
  return inOrder.map(({ ids }) => (ids.length > 1 ? `${ids[0]}+${ids.length - 1}` : (ids[0] ?? "")));
}

const many = (n: number, of: (i: number) => string): string[] => Array.from({ length: n }, (_, i) => of(i + 1));

test("a job sits between its upstreams and downstreams", () => {
  const picture = layOutGraph(graphOf(["extract load", "clean load", "load report", "extract count"]), "load", DESKTOP);
  assert.ok(xOf(picture, "extract") < xOf(picture, "load") && xOf(picture, "load") < xOf(picture, "report"));
  const ways = picture.ways.filter(({ isOnWay }) => isOnWay).map(({ key }) => key);
  assert.deepEqual(ways.sort(), ["clean load", "extract load", "load report"]);
});

function xOf({ boxes }: GraphLayout, id: string): number {
  return boxes.find(({ ids }) => ids.includes(id))?.x ?? NaN;
}

test("a wide fan collapses into one box, except for failed jobs", () => {
  const pairs = [...many(300, (i) => `split b-${i}`), ...many(300, (i) => `b-${i} join`)];
  assert.deepEqual(names(layOutGraph(graphOf(pairs), "join", DESKTOP)), ["split", "b-1+299", "join"]);
  assert.deepEqual(names(layOutGraph(graphOf(pairs, ["b-7", "b-12"]), "join", DESKTOP)).toSorted(), [
    "b-1+297",
    "b-12",
    "b-7",
    "join",
    "split",
  ]);
  assert.deepEqual(names(layOutGraph(graphOf(pairs), "b-9", DESKTOP)).toSorted(), ["b-1+298", "b-9", "join", "split"]);
});

test("a long chain shows the nearest jobs, and collapses both ends", () => {
  const chain = graphOf(many(299, (i) => `c-${i} c-${i + 1}`));
  assert.deepEqual(names(layOutGraph(chain, "c-150", DESKTOP)), ["c-1+147", "c-149", "c-150", "c-151", "c-152", "c-153+147"]);
  assert.deepEqual(names(layOutGraph(chain, "c-1", DESKTOP)), ["c-1", "c-2", "c-3", "c-4", "c-5", "c-6+294"]);
});

test("in any graph, each job appears once in a layout that fits, and edges point forward", async () => {
  const widths = fc.constantFrom(DESKTOP, 700, PHONE);
  const edge = fc
    .tuple(fc.nat(39), fc.nat(39))
    .filter(([a, b]) => a < b)
    .map(([a, b]) => `j-${a} j-${b}`);
  await fc.assert(
    fc.property(fc.uniqueArray(edge, { minLength: 1, maxLength: 120 }), fc.nat(200), widths, (pairs, at, wide) => {
      const graph = graphOf(pairs, ["j-3", "j-20"]);
      const ranks = rankAll(graph);
      for (const { from, to } of graph.edges) assert.ok((ranks.get(from) ?? 0) < (ranks.get(to) ?? 0), `${from} before ${to}`);
      const self = graph.nodes[at % graph.nodes.length]?.job_id ?? "";
      const picture = layOutGraph(graph, self, wide);
      const shown = picture.boxes.flatMap(({ ids }) => ids);
      assert.deepEqual(shown.toSorted(), graph.nodes.map(({ job_id: id }) => id).sort());
      assert.deepEqual(picture.boxes.find(({ side }) => side === "self")?.ids, [self]);
      assert.ok(picture.boxes.length <= 49);
      assert.doesNotMatch(picture.ways.map(({ path }) => path).join(), /NaN|undefined/);
      const taken = new Set(picture.boxes.map(({ x, y }) => `${x} ${y}`));
      assert.equal(taken.size, picture.boxes.length);
    }),
  );
});
