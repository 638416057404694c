// What the command line and the dashboard say about a cluster's load.

import { formatCount } from "../base/values.ts";
import type { ClusterLoad } from "../protocol/health.ts";

const NAMES: Readonly<Record<string, string>> = { slots: "slots", rule: "a rule", processor: "a processor", disk: "a disk" };

/** One sentence for each bottleneck, and one on the leader's room. */
export function loadSentences({ bottlenecks, leader }: ClusterLoad): { readonly limits: string[]; readonly room: string | undefined } {
  const limits = bottlenecks.map(({ kind, text }) => `held back by ${NAMES[kind] ?? kind}: ${text}`);
  return { limits: limits.length === 0 ? ["nothing holds work back"] : limits, room: leader && roomSentence(leader) };
}

function roomSentence(leader: NonNullable<ClusterLoad["leader"]>): string {
  const percent = (share: number): string => `${Math.round(100 * share)}%`;
  const rate = leader.starts_per_second;
  const starts = rate < 1 ? "" : ` at ${formatCount(Math.round(rate))} ${Math.round(rate) === 1 ? "start" : "starts"} a second`;
  const threads = `scheduler thread ${percent(leader.scheduler_busy)} busy, API thread ${percent(leader.api_busy)}`;
  return `the leader has ${percent(leader.room)} room${starts} (${threads})`;
}
