// The page for one node: its current runs, capacity and tags.

import type { ComponentChildren } from "preact";
import { typeable } from "../../base/values.ts";
import { UNLIMITED_OFFER } from "../../definition/offers.ts";
import { nodeActions } from "../actions/actions.ts";
import { useQuery } from "../app/use-query.ts";
import { useStableList } from "../app/stable-list.ts";
import { ActionButton, Commands } from "../actions/buttons.tsx";
import { FactList, type FactRow } from "../ui/description-list.tsx";
import { Empty, Head, Link, QueryStatus, Section } from "../ui/page-layout.tsx";
import { PauseDetails } from "../cluster/pause-banner.tsx";
import { NodeState } from "../cluster/node-status.tsx";
import { RunTable, runId } from "../runs/run-table.tsx";
import { currentRoute } from "../app/router.ts";
import { latestFirst } from "../ui/row-order.ts";
import { versionLabel } from "../cluster/workers.tsx";
import type { Execution, WorkerNode } from "../app/types.ts";
import { count } from "../../descriptions/humanize.ts";
import { leaderStatus } from "../app/live-stats.ts";

const POLL_MS = 2_000;
const RUNS_MAX = 100;

export function Node() {
  const id = currentRoute.value.parts[1] ?? "";
  const result = useQuery<WorkerNode[]>("/nodes", POLL_MS);
  const node = result.body?.find(({ node_id: name }) => name === id);
  const trail = <Link path={["cluster"]}>Cluster</Link>;
  if (node === undefined)
    return (
      <>
        <Head title={id} trail={trail} />
        <QueryStatus asked={result} what="This node" />
        {result.body === undefined ? null : <Empty>This node doesn't exist, or left more than ten minutes ago.</Empty>}
      </>
    );
  const action = node.draining === null ? nodeActions.drain : nodeActions.resume;
  return (
    <>
      <Head title={id} trail={trail} actions={<ActionButton action={action} ids={[id]} look="first" />}>
        {id} <span>{statusText(node)}</span>
      </Head>
      <div class="two">
        <CurrentRuns id={id} running={node.running} />
        <Facts node={node} />
      </div>
      <Commands id={id} actions={[action]} others={[typeable(["pawl", "execution", "ls", "--node", id])]} />
    </>
  );
}

function statusText({ state, draining, unreachable }: WorkerNode): ComponentChildren {
  if (unreachable) return "is unreachable.";
  if (state === "down") return "is down.";
  if (state === "leaving") return "is finishing its runs before it leaves.";
  if (leaderStatus.value?.leaderId === null) return "is up, but no runs start until the cluster has a leader.";
  if (draining === null) return leaderStatus.value?.paused ? "is up, but the cluster is paused." : "is accepting runs.";
  return (
    <>
      gets no new runs. It was drained <PauseDetails halt={draining} />.
    </>
  );
}

function CurrentRuns({ id, running }: { readonly id: string; readonly running: number }) {
  const result = useQuery<Execution[]>(`/executions?${new URLSearchParams({ node_id: id, limit: String(RUNS_MAX) }).toString()}`, POLL_MS);
  const held = useStableList(latestFirst(result.body), runId);
  const shown = held.rows?.length ?? 0;
  return (
    <Section title={running === 0 ? "Runs on this node" : `${count(running, "run")} on this node`}>
      {result.body === undefined ? <QueryStatus asked={result} what="Runs" /> : null}
      {result.body !== undefined && shown === 0 ? <Empty>Nothing is running on this node.</Empty> : null}
      {shown === 0 ? null : <RunTable held={held} by="Due" />}
      {result.next === undefined ? null : <p class="more soft">Only {RUNS_MAX} are shown.</p>}
    </Section>
  );
}

function Facts({ node }: { readonly node: WorkerNode }) {
  const { kind, slots, running, tags, types, version, offered, reserved } = node;
  const limit = (resource: "cpu" | "memory_mb"): string =>
    offered?.[resource] === UNLIMITED_OFFER[resource] ? "" : ` of ${offered?.[resource].toLocaleString("en")}`;
  const rows: readonly FactRow[] = [
    ["State", <NodeState node={node} />],
    ["Kind", kind === "worker" ? "worker (stores no data)" : "cluster member"],
    ["Slots", `${running} of ${slots} busy`],
    ["Tags", tags.join(", ") || "none"],
    ["Job types", types?.join(", ") ?? "not reported"],
    ...(node.withdrawn_types ? [["Not taking", node.withdrawn_types.join(", ")] as const] : []),
    ...(offered === null
      ? []
      : ([
          ["CPUs", `${reserved.cpu}${limit("cpu")} reserved`],
          ["Memory", `${reserved.memory_mb.toLocaleString("en")}${limit("memory_mb")} MB reserved`],
        ] as const)),
    ["Version", versionLabel(version)],
  ];
  return (
    <Section title="Details">
      <FactList rows={rows} />
    </Section>
  );
}
