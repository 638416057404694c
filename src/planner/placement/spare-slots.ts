// Places an alert on a member whose slots are all taken (H58).

import { spareSlots } from "../../jobs/alerts/spare-slots.ts";
import type { NodeRow } from "../../jobs/tables/nodes.ts";
import type { RunLine } from "../lines/line.ts";
import type { Pools } from "./pools.ts";
import type { Reserved } from "./reserved.ts";

type IsBarred = (node: NodeRow) => boolean;

/** Like `Pools.take`, but an alert may get a spare slot. That of a healthy member goes before any slot of a sick node. */
export function takeSlot(pools: Pools, reserved: Reserved, line: RunLine, isBarred: IsBarred, attempts: number): number {
  if (line.needs.mayUseSpareSlot !== true) return pools.take(line, isBarred, attempts);
  const take = (isOut: IsBarred): number => pools.take(line, isOut, attempts, () => takeSpareSlot(pools, reserved, line, isOut));
  return take((node) => pools.isSick(node) || isBarred(node)) || take((node) => !pools.isSick(node) || isBarred(node));
}

/** Reserves a spare slot on the member that has the most left. */
function takeSpareSlot(pools: Pools, reserved: Reserved, line: RunLine, isBarred: IsBarred): number {
  const { needs } = line;
  const node = pools
    .suited(needs)
    .filter((each) => spareSlots(each, needs) > 0 && reserved.shortage(each, needs) === 0)
    .toSorted((one, other) => reserved.freeOf(other) - reserved.freeOf(one))
    .find((each) => !isBarred(each));
  if (node === undefined) return 0;
  reserved.start(node.session, line, 1);
  return node.session;
}
