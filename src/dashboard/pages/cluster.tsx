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
import { count, duration } from "../format/humanize.ts";
import { BackupPanel } from "../cluster/backup-panel.tsx";

const SKEW_MS = 500;
/** Mirrors `limits.jobsGrownMax`, which the dashboard can't import. */
const JOBS_GROWN_MAX = 100_000_000;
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
  const members = result.body?.members.map((member) => ({ ...member, ...health?.members.find(({ id }) => id === member.id) })) ?? [];
  const body = result.body && { ...result.body, members };
  const refresh = (): void => {
    result.again();
    nodes.again();
  };
  return (
    <>
      <Head title="Cluster" below={body === undefined ? null : <PauseButton cluster={body} again={result.again} />}>
        {body === undefined ? "Loading…" : headline(body)}
      </Head>
      {nodes.body === undefined ? null : <p class="night">{capacity(nodes.body)}</p>}
      <QueryStatus asked={result} what="The cluster" />
      <Problems health={health} />
      {body === undefined ? null : <MemberTable cluster={body} nodes={nodes.body ?? []} again={refresh} />}
      {nodes.body === undefined ? null : <Workers nodes={nodes.body} again={nodes.again} />}
      {nodes.body?.map((node) => (node.draining === null ? null : <Draining key={node.node_id} node={node} />))}
      <ExpiringCertificates cluster={body} />
      {body?.members.some(({ state }) => state === "unreachable") === true ? <UnreachableHelp /> : null}
      {body === undefined ? null : <BackupPanel />}
      {body === undefined ? null : <JobCapacity cluster={body} />}
      {body === undefined ? null : <AddMemberHelp />}
    </>
  );
}

function PauseButton({ cluster: { name, paused }, again }: { readonly cluster: Members; readonly again: () => void }) {
  return (
    <div class="acts">
      <ActionButton action={paused === null ? clusterActions.pause : clusterActions.resume} ids={[name]} after={again} />
    </div>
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

function JobCapacity({ cluster: { jobs, jobs_max: max } }: { readonly cluster: Members }) {
  if (jobs === undefined || max === undefined) return null;
  const larger = Math.min(2 * max, JOBS_GROWN_MAX);
  return (
    <Section title="Job capacity" note={`${jobs.toLocaleString("en")} of ${max.toLocaleString("en")} in use`}>
      {larger === max ? (
        <p class="note soft">This is the most that one cluster can hold.</p>
      ) : (
        <>
          <p class="note soft">
            To hold more, set <code>storage.job_capacity = {larger}</code> on every member and restart them one at a time. Then run:
          </p>
          <Command text={`pawl cluster grow --jobs ${larger}`} />
        </>
      )}
    </Section>
  );
}

function AddMemberHelp() {
  return (
    <Section title="Add a member">
      <p class="note soft">On the new machine, start a node with this cluster's name in its settings. Then add it to the cluster:</p>
      <Command text="pawl start --config node-d.toml --join" />
      <Command text="pawl cluster add node-d --peer 10.0.0.4:7600 --api https://10.0.0.4:7500" />
    </Section>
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

function headline({ members, leader_id: leader }: Members) {
  const voters = members.filter(({ role }) => role !== "learner");
  const healthy = voters.filter((member) => member.healthy).length;
  const spare = healthy - (Math.floor(voters.length / 2) + 1);
  if (leader === null && spare >= 0)
    return (
      <>
        A new leader is being elected.{" "}
        <span>
          {healthy} of {count(voters.length, "voter")} {healthy === 1 ? "is" : "are"} reachable, which is a majority.
        </span>
      </>
    );
  if (spare < 0)
    return (
      <>
        No majority.{" "}
        <span>
          {healthy} of {count(voters.length, "voter")} {healthy === 1 ? "is" : "are"} reachable. Nothing can start or change until more are
          back.
        </span>
      </>
    );
  const unhealthy = voters.filter((member) => !member.healthy).map(({ id }) => id);
  const down = unhealthy.length === 0 ? "" : ` ${unhealthy.join(" and ")} ${unhealthy.length === 1 ? "is" : "are"} unhealthy.`;
  if (spare > 0)
    return (
      <>
        The cluster can survive {count(spare, "more failure")}.{" "}
        <span>
          {leader} is the leader.{down}
        </span>
      </>
    );
  return (
    <>
      <b class="retrying">One more failure will stop the cluster.</b>{" "}
      <span>{voters.length === 1 ? "It has only one voter. With three, it can lose one." : `${leader} is the leader.${down}`}</span>
    </>
  );
}

type TableProps = { readonly cluster: Members; readonly nodes: readonly WorkerNode[]; readonly again: () => void };

function MemberTable({ cluster, nodes, again }: TableProps) {
  const { members, leader_id: leader } = cluster;
  return (
    <Section title="Members" note={`Term ${cluster.term}, entry ${cluster.commit_index.toLocaleString("en")}, ID ${cluster.cluster_id}`}>
      <DataTable
        class="stack"
        ascending="Member"
        names={["State", "Member", "Role", "Slots", "Tags", "Lag", "Clock", "Version", "API"]}
        numbers={["Lag", "Clock"]}
        hasActions
      >
        {byName(members, ({ id }) => id).map(({ id, role, state, healthy, lag, clock_skew_ms: skew, version, api }) => {
          const node = nodes.find(({ node_id: name }) => name === id);
          return (
            <tr key={id}>
              <td class="fit">
                {healthy && node !== undefined && node.draining !== null ? (
                  <State state="paused" word="Drained" />
                ) : (
                  <State state={healthy ? "up" : state === "unreachable" ? "down" : "retrying"} word={stateLabels[state] ?? state} />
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
                {skew === null ? "" : skew === 0 ? "in sync" : `${duration(Math.abs(skew))} ${skew > 0 ? "ahead" : "behind"}`}
              </td>
              <td class="fit soft later">{version}</td>
              <td class="fit soft later">
                <code>{api}</code>
              </td>
              <td class="fit num">
                {node === undefined ? null : (
                  <ActionButton
                    action={node.draining === null ? nodeActions.drain : nodeActions.resume}
                    ids={[id]}
                    after={again}
                    look="small"
                  />
                )}{" "}
                {role === "voter" && healthy ? <ActionButton action={memberActions.lead} ids={[id]} after={again} look="small" /> : null}
                {role === "learner" ? <ActionButton action={memberActions.promote} ids={[id]} after={again} look="small" /> : null}{" "}
                {members.length > 1 && id !== leader ? (
                  <ActionButton action={memberActions.remove} ids={[id]} after={again} look="plain" />
                ) : null}
              </td>
            </tr>
          );
        })}
      </DataTable>
    </Section>
  );
}
