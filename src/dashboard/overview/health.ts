// Interprets live statistics: whether runs are late or just held back by a limit, and whether the cluster has a majority.

import { capitalize } from "../../base/values.ts";
import type { Live } from "../app/types.ts";

export const LATE_MS = 1_000;
/** A placeholder leader id during an election. It is never a valid node id. */
export const ELECTING = " ";

type Waiting = Pick<Live, "unheld_late_p99_ms" | "waiting_by_reason" | "jobs_by_condition">;

export function isLate(now: Waiting): boolean {
  const waiting = now.waiting_by_reason?.["slot"] ?? 0;
  return (waiting > 0 && now.jobs_by_condition?.overdue !== 0) || (now.unheld_late_p99_ms ?? 0) > LATE_MS;
}

export function isMajority({ healthy, all }: Live["members"]): boolean {
  return 2 * healthy > all;
}

type Problem = NonNullable<Live["health"]>["problems"][number];

/** A node's name keeps its case. */
export function problemSentence({ text, node_id: id }: Problem): string {
  return text.startsWith(`${id} `) || /^\w+\.pem /.test(text) ? text : capitalize(text);
}
