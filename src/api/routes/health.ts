// Routes for the cluster's health and a member's settings. Both work without a majority, since they help to explain an outage.

import { PawlError, assert } from "../../base/errors.ts";
import { ownInstallation } from "../../base/installation.ts";
import type { MemberFacts } from "../../jobs/health/facts.ts";
import { roomOf, type LoadReport } from "../../jobs/health/load.ts";
import { summarize } from "../../jobs/health/summary.ts";
import type { Connections } from "../../net/connections.ts";
import type { Backend } from "../backend.ts";
import { reads } from "../endpoint.ts";
import { connectionNotes } from "../http/client-connections.ts";
import { read } from "../reading.ts";
import { PREFIX, route, type Route } from "../registry.ts";
import { clusterHealth, nodeSettings, type ClusterLoad } from "../../protocol/health.ts";

export function clusterHealthRoutes(backend: Backend, connections: Connections): readonly Route[] {
  return [
    route({
      ...reads("GET", `${PREFIX}/cluster/health`, "cluster:read", "any"),
      isShared: true,
      summary: "Returns the cluster's problems as the leader judges them, or as this node does if it has no leader",
      answers: { 200: clusterHealth },
      handle: async ({ caller }) => {
        const { health } = (await read(backend, "itself", { kind: "cluster", withHealth: true }, "stale")).answer.cluster;
        assert(health !== undefined, "the core reports its health when asked");
        const { judgedBy, members } = health;
        const load = caller.rights.may("cluster:read", "*") ? health.load : undefined;
        const findings = [...health.findings, ...connectionNotes(backend.memberApi().selfId, connections.use)];
        const summary = summarize(findings, caller.rights, ownInstallation());
        return { body: { ...summary, judged_by: judgedBy, ...(load && { load: presentLoad(load) }), members: members.map(presentMember) } };
      },
    }),
    route({
      ...reads("GET", `${PREFIX}/nodes/{node_id}/settings`, "cluster:admin", "cluster"),
      summary: "Lists the settings that a member was started with, without the values of secrets",
      answers: { 200: nodeSettings },
      handle: async ({ param }) => {
        const id = param("node_id");
        const { members, settings } = (await read(backend, "itself", { kind: "cluster", settingsOf: id }, "stale")).answer.cluster;
        const member = members.find((each) => each.id === id);
        if (member === undefined) throw new PawlError("unknown_member", `${id} is not a member, and only members report their settings`);
        if (settings !== undefined) return { body: settings };
        const why = member.healthy ? "hasn't reported yet" : "is unreachable";
        throw new PawlError("unavailable", `${id} ${why}, so its settings are unknown`);
      },
    }),
  ];
}

function presentLoad({ bottlenecks, leader }: LoadReport): ClusterLoad {
  const rounded = (value: number): number => Number(value.toFixed(2));
  const figures = leader && {
    room: rounded(roomOf(leader)),
    scheduler_busy: rounded(leader.schedulerBusy),
    api_busy: rounded(leader.apiBusy),
    log_write_ms: rounded(leader.writeMs),
    starts_per_second: rounded(leader.startsPerSecond),
  };
  return {
    bottlenecks: bottlenecks.map(({ nodeId, ...rest }) => ({ ...rest, ...(nodeId !== undefined && { node_id: nodeId }) })),
    ...(figures && { leader: figures }),
  };
}

function presentMember({ id, state, appliedIndex, matchIndex, lag, clockSkewMs, disk }: MemberFacts): object {
  return {
    id,
    state,
    applied_index: appliedIndex ?? null,
    match_index: matchIndex ?? null,
    lag: lag ?? null,
    clock_skew_ms: clockSkewMs ?? null,
    disk_free_bytes: disk?.bytes ?? null,
    ...(disk?.forecast && { disk_days_left: Number(disk.forecast.daysLeft.toPrecision(3)) }),
  };
}
