// Places an alert on a member whose slots are all taken (H60).

import { spareSlots } from "../jobs/spare-slots.ts";
import type { NodeRow } from "../jobs/tables/nodes.ts";
import type { RunLine } from "./line.ts";
import type { Pools } from "./pools.ts";
import type { Reserved } from "./reserved.ts";

/** Reserves a spare slot on the member that has the most left. Returns its session, or 0 if the line's runs can't have one. */
export function takeSpareSlot(pools: Pools, reserved: Reserved, line: RunLine, isBarred: (node: NodeRow) => boolean): number {
  const { needs } = line;
  if (needs.mayUseSpareSlot !== true) return 0;
  const node = pools
    .suited(needs)
    .filter((each) => spareSlots(each, needs) > 0 && reserved.shortage(each, needs) === 0)
    .toSorted((one, other) => reserved.freeOf(other) - reserved.freeOf(one))
    .find((each) => !isBarred(each));
  if (node === undefined) return 0;
  reserved.start(node.session, line, 1);
  return node.session;
}
