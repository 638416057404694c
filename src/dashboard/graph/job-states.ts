// Words the state of each job in a graph. The server says what each job is doing. An idle job that the chain's current run hasn't reached
// is shown as waiting, however its previous run ended.

import { capitalize } from "../../base/values.ts";
import { isFailing } from "./collapse.ts";
import type { Graph } from "../app/types.ts";
import { count } from "../../descriptions/humanize.ts";

export type GraphStatus = { readonly state: string; readonly word: string };
type GraphNode = Graph["nodes"][number];

const WORDS: Readonly<Record<string, string>> = { unknown: "Outcome unknown" };
const UNFINISHED = ["scheduled", "waiting", "queued", "paused"];
/** Most urgent first. */
const ORDER = ["failed", "unknown", "blocked", "running", "retrying", "sleeping", "paused", "waiting"];

/** Finds the jobs that these failures block, and maps each one to the job that directly blocks it. */
export function blockedBy(failed: readonly string[], { edges }: Pick<Graph, "edges">): ReadonlyMap<string, string> {
  const open = Map.groupBy(
    edges.filter(({ met }) => !met),
    ({ from }) => from,
  );
  // A failed job blocks only the dependents that need it to succeed. The others have already run in response to the failure.
  const first = failed.flatMap((id) => open.get(id) ?? []).filter(({ on }) => on === "success");
  const found = new Map(first.map(({ from, to }) => [to, from]));
  for (const id of found.keys()) for (const { to } of open.get(id) ?? []) if (!found.has(to)) found.set(to, id);
  return found;
}

/** Finds the jobs that a run of the chain has reached but not passed, and all jobs after them. */
function stillToRun({ nodes, edges }: Graph): ReadonlySet<string> {
  const [incoming, outgoing] = [Map.groupBy(edges, ({ to }) => to), Map.groupBy(edges, ({ from }) => from)];
  const isReached = ({ job_id: id, status, running, awaited_run: awaited }: GraphNode): boolean =>
    running > 0 || awaited !== undefined || (UNFINISHED.includes(status) && incoming.get(id)?.every(({ met }) => met) === true);
  const unfinished = new Set(nodes.filter(({ status }) => UNFINISHED.includes(status)).map(({ job_id: id }) => id));
  const found = new Set(nodes.filter(isReached).map(({ job_id: id }) => id));
  for (const id of found) for (const { to } of outgoing.get(id) ?? []) if (unfinished.has(to)) found.add(to);
  return found;
}

function statusOf({ state, status, last_status: last }: GraphNode, blocker: string | undefined, isAhead: boolean): GraphStatus {
  if (state !== "idle" && state !== "blocked") return { state, word: capitalize(state) };
  if (blocker !== undefined && status === "waiting") return { state: "blocked", word: `Waiting for ${blocker}` };
  if (isAhead || state === "blocked") return { state: "waiting", word: "Waiting" };
  if (last !== null) return { state: last, word: WORDS[last] ?? capitalize(last) };
  return { state: status, word: status === "scheduled" ? "Not yet run" : capitalize(status) };
}

export function graphStatuses(graph: Graph): ReadonlyMap<string, GraphStatus> {
  const ahead = stillToRun(graph);
  // A failure that the chain's run is about to reach belongs to an earlier run.
  const failed = new Set(graph.nodes.filter((node) => isFailing(node) && !ahead.has(node.job_id)).map(({ job_id: id }) => id));
  // The server knows which failures still block a job, and which were set aside.
  const held = new Set(graph.nodes.filter(({ state }) => state === "blocked").map(({ job_id: id }) => id));
  const blocked = blockedBy([...failed], { edges: graph.edges.filter(({ from, to }) => held.has(to) || !failed.has(from)) });
  return new Map(graph.nodes.map((node) => [node.job_id, statusOf(node, blocked.get(node.job_id), ahead.has(node.job_id))]));
}

/** Summarizes a group with text like "3 failed, 12 blocked". The group's state is the worst state among its jobs. */
export function combineStatuses(all: readonly GraphStatus[]): GraphStatus {
  const groups = [...Map.groupBy(all, ({ state }) => state)].sort(([a], [b]) => rankOf(a) - rankOf(b));
  const [first] = groups;
  if (first === undefined) return { state: "scheduled", word: "" };
  if (groups.length === 1 && first[0] !== "blocked") return { state: first[0], word: `All ${(first[1][0]?.word ?? "").toLowerCase()}` };
  const parts = groups.slice(0, 2).map(([state, { length }]) => `${length.toLocaleString("en")} ${state}`);
  return { state: first[0], word: parts.join(", ") };
}

function rankOf(state: string): number {
  return (ORDER.indexOf(state) + ORDER.length + 1) % (ORDER.length + 1);
}

/** The graph's caption: the number of jobs, and how many of those shown are failed, blocked, running or waiting. */
export function graphCaption(graph: Graph, statuses: ReadonlyMap<string, GraphStatus>): string {
  const groups = Map.groupBy(statuses.values(), ({ state }) => state);
  const parts = ["failed", "blocked", "running", "waiting"].flatMap((state) =>
    groups.has(state) ? `${groups.get(state)?.length} ${state}` : [],
  );
  const jobs = count(graph.nodes.length + graph.more, "job");
  return parts.length === 0 ? jobs : `${jobs}, ${graph.more > 0 ? "at least " : ""}${new Intl.ListFormat("en-GB").format(parts)}`;
}
