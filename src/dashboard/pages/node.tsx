// The page for one node: its current runs, capacity and tags.

import type { ComponentChildren } from "preact";
import { useMemo } from "preact/hooks";
import { typeable } from "../../base/values.ts";
import { nodeActions } from "../actions/actions.ts";
import { useAnswer } from "../app/use-query.ts";
import { useHeld } from "../app/stable-list.ts";
import { Act, Commands } from "../actions/buttons.tsx";
import { FactList, type FactRow } from "../ui/description-list.tsx";
import { Empty, Head, Section, Waiting } from "../ui/page-layout.tsx";
import { Halted } from "../cluster/pause-banner.tsx";
import { NodeState } from "../cluster/node-status.tsx";
import { Runs, runId } from "../runs/run-table.tsx";
import { place, to } from "../app/router.ts";
import { latestFirst } from "../ui/row-order.ts";
import { versionWords } from "../cluster/workers.tsx";
import type { Execution, WorkerNode } from "../app/types.ts";
import { count } from "../format/humanize.ts";

const EVERY_MS = 2_000;
const MOST = 100;

export function Node() {
  const id = place.value.parts[1] ?? "";
  const asked = useAnswer<WorkerNode[]>("/nodes", EVERY_MS);
  const node = asked.body?.find(({ node_id: name }) => name === id);
  const trail = (
    <a class="bare" href={to(["cluster"])}>
      Cluster
    </a>
  );
  if (node === undefined)
    return (
      <>
        <Head title={id} trail={trail}>
          {id}
        </Head>
        <Waiting asked={asked} what="This node" />
        {asked.body === undefined ? null : <Empty>This node doesn't exist, or left more than ten minutes ago.</Empty>}
      </>
    );
  const action = node.draining === null ? nodeActions.drain : nodeActions.resume;
  const acts = (
    <div class="acts">
      <Act action={action} ids={[id]} after={asked.again} />
    </div>
  );
  return (
    <>
      <Head title={id} trail={trail} below={acts}>
        {id} <span>{standing(node)}</span>
      </Head>
      <div class="two">
        <Now id={id} running={node.running} />
        <Facts node={node} />
      </div>
      <Commands id={id} actions={[action]} others={[typeable(["pawl", "execution", "ls", "--node", id])]} />
    </>
  );
}

function standing({ state, draining }: WorkerNode): ComponentChildren {
  if (state === "down") return "is down.";
  if (state === "leaving") return "is finishing its runs before it leaves.";
  if (draining === null) return "is accepting runs.";
  return (
    <>
      gets no new runs. It was drained <Halted halt={draining} />.
    </>
  );
}

function Now({ id, running }: { readonly id: string; readonly running: number }) {
  const asked = useAnswer<Execution[]>(`/executions?${new URLSearchParams({ node_id: id, limit: String(MOST) }).toString()}`, EVERY_MS);
  const held = useHeld(
    useMemo(() => latestFirst(asked.body), [asked.body]),
    id,
    runId,
  );
  const shown = held.rows?.length ?? 0;
  return (
    <Section title={running === 0 ? "Runs on this node" : `${count(running, "run")} on this node`}>
      {asked.body === undefined ? <Waiting asked={asked} what="Runs" /> : null}
      {asked.body !== undefined && shown === 0 ? <Empty>Nothing is running on this node.</Empty> : null}
      {shown === 0 ? null : <Runs held={held} by="Due" />}
      {asked.next === undefined ? null : <p class="more soft">Only {MOST} are shown.</p>}
    </Section>
  );
}

function Facts({ node }: { readonly node: WorkerNode }) {
  const { kind, slots, running, tags, types, version, offered, reserved } = node;
  const rows: readonly FactRow[] = [
    ["State", <NodeState node={node} />],
    ["Kind", kind === "worker" ? "worker (stores no data)" : "cluster member"],
    ["Slots", `${running} of ${slots} busy`],
    ["Tags", tags.join(", ") || "none"],
    ["Job types", types?.join(", ") ?? "not reported"],
    ...(offered === null
      ? []
      : ([
          ["CPUs", `${reserved.cpu} of ${offered.cpu} reserved`],
          ["Memory", `${reserved.memory_mb.toLocaleString("en")} of ${offered.memory_mb.toLocaleString("en")} MB reserved`],
        ] as const)),
    ["Version", versionWords(version)],
  ];
  return (
    <Section title="Details">
      <FactList rows={rows} />
    </Section>
  );
}
