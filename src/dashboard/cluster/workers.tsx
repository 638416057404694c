// The cluster page's capacity summary and worker list.

import { nodeActions } from "../actions/actions.ts";
import { useStableList } from "../app/stable-list.ts";
import { to } from "../app/router.ts";
import { byName } from "../ui/row-order.ts";
import type { WorkerNode } from "../app/types.ts";
import { count } from "../../descriptions/humanize.ts";
import { ActionButton } from "../actions/buttons.tsx";
import { DataTable } from "../ui/data-table.tsx";
import { Section } from "../ui/page-layout.tsx";
import { NodeState } from "./node-status.tsx";
import { Slots } from "./slots.tsx";
import { live } from "../app/live-stats.ts";

const idOf = ({ node_id: id }: WorkerNode): string => id;

export function Workers({ nodes }: { readonly nodes: readonly WorkerNode[] }) {
  const workers = nodes.filter(({ kind }) => kind === "worker");
  const { rows = [], gone } = useStableList(byName(workers, idOf), idOf);
  if (rows.length === 0) return null;
  return (
    <Section title="Workers" note="They run jobs and store no data">
      <Table nodes={rows} gone={gone} />
    </Section>
  );
}

/** An HTTP worker is the user's own program, so it has no Pawl version. */
export function versionLabel(version: string | null): string {
  return version === "http" ? "HTTP worker" : (version ?? "unknown");
}

export function capacity(nodes: readonly WorkerNode[]) {
  const available = nodes.filter(({ state, unreachable }) => state === "up" && !unreachable);
  const workers = available.filter(({ kind }) => kind === "worker").length;
  const members = count(available.length - workers, "member");
  if (available.length === 0)
    return (
      <>
        <b class="failed">No node is accepting runs.</b> <span>Nothing can start until one does.</span>
      </>
    );
  const now = live.value;
  const who =
    workers === 0 ? members : available.length === workers ? count(workers, "worker") : `${members} and ${count(workers, "worker")}`;
  return (
    <>
      {who} {available.length === 1 ? "is" : "are"} accepting runs.{" "}
      <span>{now && `${count(now.running, "run")} in progress, ${count(now.slots, "slot")} in total.`}</span>
    </>
  );
}

type TableProps = { readonly nodes: readonly WorkerNode[]; readonly gone: ReadonlySet<string> };

function Table({ nodes, gone }: TableProps) {
  return (
    <DataTable class="stack" ascending="Worker" names={["State", "Worker", "Slots", "Tags", "Job types", "Version"]} hasActions>
      {nodes.map((node) => (
        <Row key={node.node_id} node={node} isGone={gone.has(node.node_id)} />
      ))}
    </DataTable>
  );
}

type RowProps = { readonly node: WorkerNode; readonly isGone: boolean };

function Row({ node, isGone }: RowProps) {
  const { node_id: id, slots, running, tags, types, version, draining } = node;
  const runs = types?.join(", ") ?? "";
  return (
    <tr class={isGone ? "gone" : ""}>
      <td class="fit">
        <NodeState node={node} />
      </td>
      <td class="fit">
        <a class="job" href={to(["nodes", id])}>
          {id}
        </a>
      </td>
      <td class="fit slot">
        <Slots busy={running} of={slots} />{" "}
        <span class="soft">
          {running} of {slots}
        </span>
      </td>
      <td class="cut" title={tags.join(", ")}>
        {tags.join(", ")}
      </td>
      <td class="cut soft later" title={runs}>
        {runs}
      </td>
      <td class="fit soft later">{versionLabel(version)}</td>
      <td class="fit num">
        <span class="row-actions">
          <ActionButton action={draining === null ? nodeActions.drain : nodeActions.resume} ids={[id]} look="small" />
        </span>
      </td>
    </tr>
  );
}
