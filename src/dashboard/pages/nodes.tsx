// Owns: the nodes: is there enough to run jobs on? Members and workers, with what they run, and taking one out of service.

import { nodeActions } from "../actions.ts";
import { useAnswer } from "../asking.ts";
import { useHeld } from "../held.ts";
import { Act } from "../parts/acting.tsx";
import { Columns } from "../parts/columns.tsx";
import { Command } from "../parts/command.tsx";
import { Head, Waiting } from "../parts/frame.tsx";
import { NodeState } from "../parts/nodestate.tsx";
import { Fresh } from "../parts/runs.tsx";
import { Slots } from "../parts/slots.tsx";
import { to } from "../router.ts";
import type { WorkerNode } from "../types.ts";
import { count } from "../words.ts";

const EVERY_MS = 2_000;
const idOf = ({ node_id: id }: WorkerNode): string => id;

export function Nodes() {
  const asked = useAnswer<WorkerNode[]>("/nodes", EVERY_MS);
  const { rows = [], fresh, gone, show } = useHeld(asked.body, "", idOf);
  return (
    <>
      <Head title="Nodes">{asked.status === 403 ? "Nodes." : asked.body === undefined ? "Looking…" : headline(asked.body)}</Head>
      <Waiting asked={asked} what="Nodes" />
      <Fresh fresh={fresh} gone={gone.size} show={show} />
      {rows.length === 0 ? null : <Table nodes={rows} gone={gone} again={asked.again} />}
      <details class="commands">
        <summary>As commands</summary>
        <Command text="pawl node ls" />
        <p class="soft">Any machine can take work besides the members. It needs a token, and keeps no data:</p>
        <Command text="pawl token add pool --grant worker:run@*" />
        <Command text={`pawl worker --join ${location.origin} --token-file worker.token`} />
      </details>
    </>
  );
}

function headline(nodes: readonly WorkerNode[]) {
  const able = nodes.filter(({ state, draining }) => state === "up" && draining === null);
  const workers = able.filter(({ kind }) => kind === "worker").length;
  const members = count(able.length - workers, "member");
  const busy = nodes.reduce((sum, { running }) => sum + running, 0);
  const slots = able.reduce((sum, node) => sum + node.slots, 0);
  if (able.length === 0)
    return (
      <>
        <b class="failed">No node takes work.</b> <span>Nothing starts until one does.</span>
      </>
    );
  const who = workers === 0 ? members : able.length === workers ? count(workers, "worker") : `${members} and ${count(workers, "worker")}`;
  return (
    <>
      {who} {able.length === 1 ? "takes" : "take"} work.{" "}
      <span>
        {count(busy, "execution")} {busy === 1 ? "runs" : "run"}, there are {count(slots, "slot")}.
      </span>
    </>
  );
}

type TableProps = { readonly nodes: readonly WorkerNode[]; readonly gone: ReadonlySet<string>; readonly again: () => void };

function Table({ nodes, gone, again }: TableProps) {
  return (
    <section>
      <table class="stack">
        <Columns names={["State", "Node", "Kind", "Slots", "Tags", "Runs"]} hasActions />
        <tbody>
          {nodes.map((node) => (
            <Row key={node.node_id} node={node} isGone={gone.has(node.node_id)} again={again} />
          ))}
        </tbody>
      </table>
    </section>
  );
}

type RowProps = { readonly node: WorkerNode; readonly isGone: boolean; readonly again: () => void };

function Row({ node, isGone, again }: RowProps) {
  const { node_id: id, kind, slots, running, tags, types, draining } = node;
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
      <td class="fit soft">{kind}</td>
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
      <td class="fit num">
        <Act action={draining === null ? nodeActions.drain : nodeActions.resume} ids={[id]} after={again} look="small" />
      </td>
    </tr>
  );
}
