// The Cluster page: fault tolerance, members with their roles and lag, and workers.

import { clusterActions, memberActions, nodeActions } from "../actions/actions.ts";
import { useQuery } from "../app/use-query.ts";
import { ActionButton } from "../actions/buttons.tsx";
import { DataTable } from "../ui/data-table.tsx";
import { Command } from "../ui/copy-command.tsx";
import { ExpiringCertificates } from "../cluster/certificates.tsx";
import { Head, Section, QueryStatus } from "../ui/page-layout.tsx";
import { PauseDetails } from "../cluster/pause-banner.tsx";
import { Problems } from "../cluster/problems.tsx";
import type { ClusterHealth } from "../../client/types.ts";
import { Slots } from "../cluster/slots.tsx";
import { State } from "../ui/status-badge.tsx";
import { Workers, capacity } from "../cluster/workers.tsx";
import { to } from "../app/router.ts";
import { byName } from "../ui/row-order.ts";
import type { Cluster as Members, WorkerNode } from "../app/types.ts";
import { count, duration } from "../../descriptions/humanize.ts";
import { BackupPanel } from "../cluster/backup-panel.tsx";
import { clusterHeadline } from "../cluster/headline.ts";
import { useRef } from "preact/hooks";
import { LoadPanel } from "../cluster/load-panel.tsx";
import { SpacePanel } from "../cluster/space-panel.tsx";

const SKEW_MS = 500;
const stateLabels: Readonly<Record<string, string>> = {
  up: "Up",
  catching_up: "Catching up",
  snapshot: "Receiving a snapshot",
  regressed: "Lost data",
  unreachable: "Unreachable",
  no_leader: "No leader",
};

export function Cluster() {
  const result = useQuery<Members>("/cluster", 2_000);
  const nodes = useQuery<WorkerNode[]>("/nodes", 2_000);
  const { body: health } = useQuery<ClusterHealth>("/cluster/health", 2_000);
  // Only the leader knows each member's lag and clock.
  const members = (result.body?.members ?? []).map((own) => {
    const member = { ...own, ...health?.members.find(({ id }) => id === own.id) };
    return own.healthy && member.state !== "unreachable"
      ? member
      : { ...member, healthy: false, state: "unreachable" as const, clock_skew_ms: null };
  });
  const body = result.body && { ...result.body, members };
  const [fact, consequence] = body === undefined ? ["Cluster"] : clusterHeadline(members, body.leader_id);
  return (
    <>
      <Head title="Cluster" actions={body && <Actions cluster={body} />}>
        <b class={members.every(({ healthy }) => healthy) ? undefined : "failed"}>{fact}</b> <span>{consequence}</span>
      </Head>
      {nodes.body === undefined || body?.paused || body?.leader_id === null ? null : <p class="note soft">{capacity(nodes.body)}</p>}
      <QueryStatus asked={result} what="The cluster" />
      <Problems health={health} />
      {body === undefined ? null : <MemberTable cluster={body} nodes={nodes.body ?? []} />}
      <LoadPanel load={health?.load} hasLeader={body?.leader_id !== null} />
      {nodes.body === undefined ? null : <Workers nodes={nodes.body} />}
      {nodes.body?.map((node) => (node.draining === null ? null : <Draining key={node.node_id} node={node} />))}
      <ExpiringCertificates cluster={body} />
      {body?.members.some(({ state }) => state === "unreachable") === true ? <UnreachableHelp /> : null}
      {body === undefined ? null : <BackupPanel />}
      {body === undefined ? null : <SpacePanel isBehind={health?.notes.some(({ code }) => code === "retention_behind") === true} />}
    </>
  );
}

function Actions({ cluster: { name, paused } }: { readonly cluster: Members }) {
  const dialog = useRef<HTMLDialogElement>(null);
  return (
    <>
      <button type="button" class="first" aria-haspopup="dialog" onClick={() => dialog.current?.showModal()}>
        Add a node
      </button>
      <ActionButton action={paused === null ? clusterActions.pause : clusterActions.resume} ids={[name]} />
      <dialog ref={dialog} class="instructions" aria-label="Add a node">
        <h2>Add a member</h2>
        <p>A member stores data and runs jobs. Start a node with this cluster's name in its settings, then add it:</p>
        <Command text="pawl start --config node-d.toml --join" />
        <Command text="pawl cluster add node-d --peer 10.0.0.4:7600 --api https://10.0.0.4:7500" />
        <h2 class="after">Add a worker</h2>
        <p>A worker only runs jobs. Create a token, save it on the new machine, and start the worker:</p>
        <Command text="pawl token add pool --grant 'worker:run@*'" />
        <Command text={`pawl worker --join ${location.origin} --token-file worker.token`} />
        <form method="dialog" class="acts">
          <button>Close</button>
        </form>
      </dialog>
    </>
  );
}

function Draining({ node: { node_id: id, draining, running } }: { readonly node: WorkerNode }) {
  if (draining === null) return null;
  const left = `${count(running, "run is", "runs are")} still in progress there.`;
  return (
    <p class="why calm">
      <b>{id} gets no new runs.</b> It was drained <PauseDetails halt={draining} />.{" "}
      {running === 0 ? "Nothing is running there, so you can stop it." : left}
    </p>
  );
}

function UnreachableHelp() {
  return (
    <p class="why">
      If the unreachable member's machine still exists, restart its node and it will catch up. If it is permanently gone, add another
      member, then remove this one.
    </p>
  );
}

type TableProps = { readonly cluster: Members; readonly nodes: readonly WorkerNode[] };

function MemberTable({ cluster, nodes }: TableProps) {
  const { members, leader_id: leader } = cluster;
  return (
    <Section title="Members">
      <DataTable
        class="stack"
        ascending="Member"
        names={["State", "Member", "Role", "Slots", "Tags", "Lag", "Clock", "Version", "API"]}
        numbers={["Lag", "Clock"]}
        hasActions
      >
        {byName(members, ({ id }) => id).map(({ id, role, state, healthy, lag, clock_skew_ms: skew, version, api }) => {
          const node = nodes.find(({ node_id: name }) => name === id);
          const shared = { ids: [id], look: "small" };
          return (
            <tr key={id}>
              <td class="fit">
                {healthy && node !== undefined && node.draining !== null ? (
                  <State state="paused" word="Drained" />
                ) : (
                  <State
                    state={healthy && state !== "no_leader" ? "up" : state === "unreachable" ? "down" : "retrying"}
                    word={stateLabels[state] ?? state}
                  />
                )}
              </td>
              <td class="fit">
                <a class="job" href={to(["nodes", id])}>
                  {id}
                </a>
              </td>
              <td class="fit">{role}</td>
              <td class="slot">
                {node === undefined ? null : (
                  <>
                    <Slots busy={node.running} of={node.slots} />{" "}
                    <span class="soft">
                      {node.running} of {node.slots}
                    </span>
                  </>
                )}
              </td>
              <td class="soft">{node?.tags.join(", ")}</td>
              <td class="fit num later">{lag === null ? "" : lag === 0 ? "none" : count(lag, "entry", "entries")}</td>
              <td class={Math.abs(skew ?? 0) > SKEW_MS ? "fit num failed" : "fit num soft later"}>
                {skew === null
                  ? ""
                  : Math.abs(skew) <= SKEW_MS
                    ? "in sync"
                    : `${duration(Math.abs(skew))} ${skew > 0 ? "ahead" : "behind"}`}
              </td>
              <td class="fit soft later">{version}</td>
              <td class="fit soft later">
                <code>{api}</code>
              </td>
              <td class="fit num">
                <span class="row-actions">
                  {node && <ActionButton action={nodeActions[node.draining === null ? "drain" : "resume"]} {...shared} />}{" "}
                  {role === "voter" && healthy ? <ActionButton action={memberActions.lead} {...shared} /> : null}
                  {role === "learner" ? <ActionButton action={memberActions.promote} {...shared} /> : null}{" "}
                  {members.length > 1 && id !== leader ? <ActionButton action={memberActions.remove} ids={[id]} look="plain" /> : null}
                </span>
              </td>
            </tr>
          );
        })}
      </DataTable>
    </Section>
  );
}
