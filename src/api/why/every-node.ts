// Explains an every-node job by summarizing the runs of its per-node copies, since the job itself never runs.

import { advice } from "../../base/values.ts";
import { limits } from "../../limits.ts";
import type { JobView } from "../../jobs/views.ts";
import type { CopyView } from "../../jobs/views/copyviews.ts";
import { SEE_NODES } from "./blockers.ts";
import type { Cause, Facts } from "./facts.ts";
import type { Moment } from "./moment.ts";

/** Takes the explanation for the parent job (`own`) and appends a summary of the job's copies. */
export function explainCopiesNow({ copies }: JobView, own: Cause): Cause {
  const { nodes = [], text } = copies ?? {};
  if (nodes.length === 0) return own;
  const outlier = nodes.find(({ status }) => status !== "completed" && status !== "scheduled" && status !== "running");
  const summary = `${own.text} On its nodes: ${text}.`;
  if (outlier?.reason !== undefined) return { ...own, text: `${summary} There is no room for ${outlier.jobId}: ${outlier.reason}.` };
  return { ...own, text: summary, next: outlier === undefined || own.code === "paused" ? own.next : nextFor(outlier) };
}

/** Combines the per-node copies' explanations for the requested time. Only runs with status "completed" count as successful. */
export function explainCopiesAt(causes: readonly (readonly [CopyView, Cause])[]): Cause | undefined {
  const [first] = causes;
  if (first === undefined) return undefined;
  const { code, text, dueAtMs } = first[1];
  if (causes.every(([, cause]) => cause.run === undefined && cause.text === text)) return { ...first[1], next: nextFor(first[0]) };
  const others = causes.filter(([, { run }]) => run?.status !== "completed");
  const [outlier] = others;
  const summary = `It completed on ${causes.length - others.length} of ${causes.length} nodes.`;
  if (outlier === undefined) return { code, text: summary, next: nextFor(first[0]), dueAtMs };
  const named = others.slice(0, limits.summaryNodesMax).map(([{ nodeId }, cause]) => `${nodeId}: ${cause.text}`);
  const rest = others.length > named.length ? [`${others.length - named.length} more didn't complete.`] : [];
  const hasRun = causes.some(([, { run }]) => run !== undefined);
  const parts = hasRun ? [summary, ...named, ...rest] : named;
  return { code: outlier[1].code, text: parts.join(" "), next: nextFor(outlier[0]), dueAtMs: outlier[1].dueAtMs };
}

/** Explains why the job didn't run at a time when no node had a copy of it. Returns undefined if the job didn't exist yet. */
export function explainNoCopies({ job }: Pick<Facts, "job">, { fromMs }: Moment): Cause | undefined {
  if (fromMs < job.createdAtMs) return undefined;
  return { code: "not_due", text: "It runs on every matching node, but none of the current nodes matched at that time.", next: SEE_NODES };
}

function nextFor({ jobId, nodeId }: CopyView): string {
  return `${advice`job history ${jobId}`} shows its runs on ${nodeId}`;
}
