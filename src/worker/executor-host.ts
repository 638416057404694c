// Gives executors their link to the cluster, on members and workers alike.

import { limits } from "../limits.ts";
import type { EndedTokens, Executor, ExecutorHost } from "./executor.ts";

type ClusterLink = Pick<ExecutorHost, "endedTokens" | "cannotReach"> & { withdraw(types: readonly string[]): void };

export function openExecutors(executors: ReadonlyMap<string, Executor>, link: ClusterLink): void {
  const withdrawn = new Set<string>();
  for (const [type, executor] of executors) {
    executor.open?.({
      setOffered(isOffered) {
        if (withdrawn.has(type) !== isOffered) return;
        if (isOffered) withdrawn.delete(type);
        else withdrawn.add(type);
        link.withdraw([...withdrawn]);
      },
      cannotReach: (targets) => link.cannotReach?.(targets),
      endedTokens: (tokens) =>
        askInParts(
          link,
          tokens.filter((token) => /^\d{1,19}$/.test(token)),
        ),
    });
  }
}

async function askInParts(link: ClusterLink, tokens: readonly string[]): Promise<EndedTokens | undefined> {
  const first = await link.endedTokens(tokens.slice(0, limits.endedTokensMax));
  if (first === undefined || first.idSpace === "") return undefined;
  if (tokens.length <= limits.endedTokensMax) return first;
  const rest = await askInParts(link, tokens.slice(limits.endedTokensMax));
  return rest?.idSpace === first.idSpace ? { ...first, ended: [...first.ended, ...rest.ended] } : undefined;
}
