// Finds an execution's output. Each attempt's output is stored on the member that ran the attempt. If a remote worker ran it, the output is
// on the members that the worker was attached to.
// The state records only where the last attempt ran. For earlier attempts, that is known only from events in memory. A restart loses those
// events, so afterwards every member is asked.

import type { OutputPart } from "../api/backend.ts";
import { PawlError } from "../base/errors.ts";
import type { Answer, AttemptView, ExecutionView, Query } from "../jobs/views.ts";
import { newestReplays } from "../worker/output/replays.ts";

export type FoundOutput = { readonly parts: readonly OutputPart[] | undefined; readonly isAway?: boolean };

/** Where output is fetched from. Passing `attempt` asks for only that attempt. */
export type OutputSources = {
  readonly self: string;
  /** Queries this node's own state. */
  query(query: Query): Promise<Answer>;
  own(executionId: string, attempt?: number): Promise<readonly OutputPart[] | undefined>;
  ask(node: string, executionId: string, attempt?: number): Promise<FoundOutput>;
};

type PlacedAttempt = Pick<AttemptView, "attempt" | "nodeId">;

export async function findOutput(
  sources: OutputSources,
  executionId: string,
  extraNode?: string,
): Promise<readonly OutputPart[] | undefined> {
  const { self } = sources;
  const pending = sources.query({ kind: "execution", executionId, withAttempts: true });
  // Return local output even if the execution is no longer in the state.
  const orUndefined = pending.catch(() => undefined);
  const response = await ((await sources.own(executionId)) ? orUndefined : pending);
  const execution = response?.kind === "execution" ? response.execution : undefined;
  if (isOutputRemoved(execution)) return undefined;
  const attempts = placedAttempts(execution);
  const nodes = new Set([extraNode, ...attempts.map(({ nodeId }) => nodeId), execution?.nodeId]);
  const others = [...nodes].filter((node): node is string => node !== undefined && node !== self);
  const theirs = await Promise.all(others.map((node) => sources.ask(node, executionId)));
  const own = await sources.own(executionId);
  const unreached = others.filter((_, at) => theirs[at]?.isAway === true);
  const forgotten = (attempts[0]?.attempt ?? (execution?.attempt ?? 0) + 1) - 1;
  const members = unreached.length === 0 && forgotten === 0 ? [] : await memberIds(sources);
  const away = unreached.filter((node) => members.includes(node));
  const ranOnWorker = away.length < unreached.length;
  const rest = ranOnWorker || forgotten > 0 ? members.filter((node) => node !== self && !nodes.has(node)) : [];
  const fromRest = await Promise.all(rest.map((node) => sources.ask(node, executionId)));
  const keepers = [self, ...others, ...rest];
  const stored = [{ parts: own }, ...theirs, ...fromRest].flatMap((found, at) =>
    (found.parts ?? []).map((part) => ({ ...part, keptBy: keepers[at] as string })),
  );
  const parts = newestReplays(stored);
  if (parts.length === 0 && away.length === 0) return undefined;
  if (parts.length === 0) throw new PawlError("unavailable", `the output is stored on ${away.join(" and ")}, which can't be reached`);
  const missing = attempts.flatMap(({ attempt, nodeId = "" }) => {
    return away.includes(nodeId) ? [warning(attempt, nodeId, `${nodeId}, which ran this attempt, is unreachable`)] : [];
  });
  const silent = [...away, ...rest.filter((_, at) => fromRest[at]?.isAway === true)];
  return [...parts, ...missing, ...possiblyMissing(forgotten, parts, silent)].sort((a, b) => a.attempt - b.attempt);
}

/** Output isn't part of a body, so it survives the loss of one. */
export function isOutputRemoved(execution: ExecutionView | undefined): boolean {
  return execution?.removal !== undefined && execution.removal !== "lost";
}

export async function memberIds(sources: Pick<OutputSources, "query">): Promise<readonly string[]> {
  const response = await sources.query({ kind: "cluster" });
  return response.kind === "cluster" ? response.cluster.members.map(({ id }) => id) : [];
}

/** The attempts whose node is known, oldest first. */
function placedAttempts(execution: ExecutionView | undefined): readonly PlacedAttempt[] {
  const { attempts = [], attempt = 0, nodeId } = execution ?? {};
  return attempts.length === 0 && attempt > 0 && nodeId !== undefined ? [{ attempt, nodeId }] : attempts;
}

/** Warns that missing output may be on an unreachable member. For the first `forgotten` attempts, the node is no longer known. */
function possiblyMissing(forgotten: number, parts: readonly OutputPart[], unreached: readonly string[]): OutputPart[] {
  const found = new Set(parts.map(({ attempt }) => attempt));
  let attempt = forgotten;
  while (found.has(attempt)) attempt--;
  if (attempt <= 0) return [];
  const text = "is unreachable, and may have the output of this or an earlier attempt";
  return unreached.map((node) => warning(attempt, node, `${node} ${text}`));
}

function warning(attempt: number, away: string, text: string): OutputPart {
  return { attempt, stream: "log", text: `warn ${text}\n`, truncated: false, away };
}
