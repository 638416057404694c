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
import { UpdatesButton } from "../runs/run-table.tsx";
import { Slots } from "./slots.tsx";

const idOf = ({ node_id: id }: WorkerNode): string => id;

export function Workers({ nodes, again }: { readonly nodes: readonly WorkerNode[]; readonly again: () => void }) {
  const {
    rows = [],
    fresh,
    gone,
    show,
  } = useStableList(
    byName(
      nodes.filter(({ kind }) => kind === "worker"),
      idOf,
    ),
    "",
    idOf,
  );
  if (rows.length === 0) return null;
  return (
    <Section title="Workers" note="They run jobs and store no data">
      <UpdatesButton fresh={fresh} gone={gone.size} show={show} />
      <Table nodes={rows} gone={gone} again={again} />
    </Section>
  );
}

/** An HTTP worker is the user's own program, so it has no Pawl version. */
export function versionLabel(version: string | null): string {
  return version === "http" ? "HTTP worker" : (version ?? "unknown");
}

export function capacity(nodes: readonly WorkerNode[]) {
  const available = nodes.filter(({ state, draining }) => state === "up" && draining === null);
  const workers = available.filter(({ kind }) => kind === "worker").length;
  const members = count(available.length - workers, "member");
  const busy = nodes.reduce((sum, { running }) => sum + running, 0);
  const slots = available.reduce((sum, node) => sum + node.slots, 0);
  if (available.length === 0)
    return (
      <>
        <b class="failed">No node is accepting runs.</b> <span>Nothing can start until one does.</span>
      </>
    );
  const who =
    workers === 0 ? members : available.length === workers ? count(workers, "worker") : `${members} and ${count(workers, "worker")}`;
  return (
    <>
      {who} {available.length === 1 ? "is" : "are"} accepting runs.{" "}
      <span>
        {count(busy, "run")} in progress, {count(slots, "slot")} in total.
      </span>
    </>
  );
}

type TableProps = { readonly nodes: readonly WorkerNode[]; readonly gone: ReadonlySet<string>; readonly again: () => void };

function Table({ nodes, gone, again }: TableProps) {
  return (
    <DataTable class="stack" ascending="Worker" names={["State", "Worker", "Slots", "Tags", "Job types", "Version"]} hasActions>
      {nodes.map((node) => (
        <Row key={node.node_id} node={node} isGone={gone.has(node.node_id)} again={again} />
      ))}
    </DataTable>
  );
}

type RowProps = { readonly node: WorkerNode; readonly isGone: boolean; readonly again: () => void };

function Row({ node, isGone, again }: RowProps) {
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
          <ActionButton action={draining === null ? nodeActions.drain : nodeActions.resume} ids={[id]} after={again} look="small" />
        </span>
      </td>
    </tr>
  );
}
