// A node's status badge, including the drained and leaving states.

import type { WorkerNode } from "../app/types.ts";
import { State } from "../ui/status-badge.tsx";

export function NodeState({ node: { state, draining, unreachable } }: { readonly node: WorkerNode }) {
  if (unreachable) return <State state="down" word="Unreachable" />;
  if (state === "leaving") return <State state="retrying" word="Leaving" />;
  return draining !== null && state !== "down" ? <State state="paused" word="Drained" /> : <State state={state} />;
}
