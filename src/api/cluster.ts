// Owns: the routes about the program itself: nodes, the cluster and its members, health, metrics and the OpenAPI document.
// (M1) Changes of the members need no Idempotency-Key: asking twice for the same is the same as asking once. The answer is the cluster
//      as this node sees it: with 200 when that shows what was asked for, with 202 while it is on its way.

import { Readable } from "node:stream";
import { need } from "./access/authentication.ts";
import * as answers from "./answers.ts";
import type { Backend } from "./backend.ts";
import { changed } from "./responses/change-result.ts";
import { presentCluster, presentNode } from "./present.ts";
import { HttpRefusal } from "./problem.ts";
import { PREFIX, route } from "./registry.ts";
import type { Result, Route } from "./registry.ts";
import { read } from "./reading.ts";
import { demoteQuery, growth, newMember, noQuery, readQuery, removeQuery, transfer } from "./schemas.ts";
import { settingNames } from "../jobs/tables/settings.ts";
import type { ChangeOrigin, ClusterView, MemberView } from "../jobs/views.ts";
import type { System } from "../system.ts";
import Type from "typebox";
import type { Connections } from "../net/connections.ts";
import { connectionMetrics } from "./http/client-connections.ts";
import { clusterHealthRoutes } from "./routes/health.ts";
import { backupQuery, bodyRoutes, presentSpan, spaceRoutes } from "./routes/bodies.ts";
import type { ForcedRemovals, RemovalLoss } from "./routes/forced-removal.ts";
import type { RemovalDrains } from "./routes/removal-drain.ts";
import { parseDuration } from "../base/time.ts";
import { limits } from "../limits.ts";

const BACKUP_TYPE = "application/octet-stream";
const METRICS_TYPE = "text/plain; version=0.0.4; charset=utf-8";

/** `metrics`: what the face adds of itself. */
export function clusterRoutes(
  backend: Backend, system: System, connections: Connections, removals: Removals,
  metrics: () => string, openApi: (host: string) => Promise<object>,
): readonly Route[] {
  return [
    route({
      method: "GET", path: `${PREFIX}/nodes`, permission: "cluster:read", reach: "any", change: false, isShared: true,
      summary: "Lists the nodes that run executions",
      query: readQuery, answers: { 200: answers.nodes },
      handle: async ({ query }) => {
        const { answer, headers } = await read(backend, "itself", { kind: "nodes" }, query.consistency);
        return { body: answer.nodes.map(presentNode), headers };
      },
    }),
    route({
      method: "GET", path: `${PREFIX}/cluster`, permission: "cluster:read", reach: "any", change: false, isShared: true,
      summary: "Returns the cluster's members, leader and log status",
      query: readQuery, answers: { 200: answers.cluster },
      handle: async ({ query }) => {
        const { answer, headers } = await read(backend, "itself", { kind: "cluster" }, query.consistency);
        return { body: presentCluster(answer.cluster, system.wallMs()), headers };
      },
    }),
    route({
      method: "POST", path: `${PREFIX}/cluster/clock/confirm`, permission: "cluster:admin", reach: "cluster",
      change: true, audit: "command",
      summary: "Confirms the leader's clock, when the leader is waiting for that after a long gap",
      query: noQuery, answers: { 200: answers.confirmed },
      handle: async ({ origin, caller }) => {
        // Even with an Idempotency-Key: a leader must trust its clock before it can judge any change.
        need(caller, "cluster:admin", "*");
        return changed(backend, { kind: "confirm_clock" }, origin);
      },
    }),
    route({
      method: "POST", path: `${PREFIX}/cluster/clock/lower`, permission: "cluster:admin", reach: "cluster",
      change: true, audit: "cluster.clock",
      summary: "Resets the cluster's clock to the wall clocks, after a wrong clock moved it ahead",
      query: noQuery, answers: { 200: answers.lowered },
      handle: async ({ origin }) => changed(backend, { kind: "lower_clock" }, origin),
    }),
    growRoute(backend),
    ...bodyRoutes(backend), ...spaceRoutes(backend),
    ...memberRoutes(backend, system, removals),
    route({
      method: "GET", path: `${PREFIX}/cluster/backup`, permission: "cluster:backup", reach: "cluster",
      change: false, audit: "cluster.backup",
      summary: "Downloads a backup of the cluster, without history",
      query: backupQuery, answers: { 200: Type.String({ description: "The backup file" }) }, contentType: BACKUP_TYPE,
      handle: async ({ query }) => {
        const backup = await backend.backup(query.consistency, { withoutBodies: query.bodies === false });
        return { body: Readable.from(backup, { objectMode: false }), contentType: BACKUP_TYPE };
      },
    }),
    route({
      method: "GET", path: `${PREFIX}/openapi.json`, permission: "api:read", reach: "any", change: false, summary: "Returns this document",
      query: noQuery, answers: { 200: Type.Object({}) },
      handle: async ({ header }) => ({ body: await openApi(header("host") ?? header(":authority") ?? "") }),
    }),
    route({
      method: "GET", path: "/metrics", permission: "metrics:read", reach: "cluster", change: false, summary: "Returns Prometheus metrics",
      query: noQuery, answers: { 200: Type.String() }, contentType: "text/plain",
      handle: async () => ({ body: (await backend.metrics()) + metrics() + connectionMetrics(connections.use), contentType: METRICS_TYPE }),
    }),
    ...clusterHealthRoutes(backend, connections),
    ...healthRoutes(backend),
  ];
}

type Removals = { readonly forced: ForcedRemovals; readonly drains: RemovalDrains };

function growRoute(backend: Backend): Route {
  return route({
    method: "POST", path: `${PREFIX}/cluster/grow`, permission: "cluster:admin", reach: "cluster", change: true, audit: "command",
    summary: "Raises the job limit, once every member has room for that many jobs",
    body: growth, query: noQuery, answers: { 200: answers.grown },
    handle: async ({ body: { jobs }, origin }) => {
      const done = await changed(backend, { kind: "grow", jobs }, origin);
      return { ...done, body: { status: "grown", jobs_max: jobs } };
    },
  });
}

function memberRoutes(backend: Backend, system: System, removals: Removals): readonly Route[] {
  const members = `${PREFIX}/cluster/members`;
  const one = `${members}/{member_id}`;
  const admin = {
    permission: "cluster:admin", reach: "cluster", change: true, answers: { 200: answers.cluster, 202: answers.cluster },
  } as const;
  return [
    route({
      ...admin, method: "POST", path: members, audit: "member.add", body: newMember, query: noQuery,
      summary: "Adds a member, initially as a learner",
      handle: async ({ body: { id, peer, api, role = "voter" }, origin }) => {
        await backend.cluster.change({ kind: "add", member: { id, peer, api: hostPort(api) }, as: role });
        await removals.drains.undo(id, origin);
        return seen(backend, system, (cluster) => (role === "voter" ? votes(cluster, id) : memberOf(cluster, id) !== undefined));
      },
    }),
    route({
      ...admin, method: "DELETE", path: one, audit: "member.remove", query: removeQuery,
      summary: "Drains a member, waits for its runs, and removes it",
      handle: async ({ param, query, origin }) => {
        const id = param("member_id");
        const lost = await removeMember(backend, system, removals, { id, origin, ...query });
        const losses = { ...(lost.bodies && { bodies_lost: presentSpan(lost.bodies) }), ...(lost.runs && { runs_lost: lost.runs }) };
        return seen(backend, system, (cluster) => memberOf(cluster, id) === undefined, losses);
      },
    }),
    route({
      ...admin, method: "POST", path: `${one}/promote`, audit: "member.promote",
      summary: "Promotes a learner that has caught up to voter", query: noQuery,
      handle: async ({ param }) => {
        const id = param("member_id");
        await backend.cluster.change({ kind: "promote", id });
        return seen(backend, system, (cluster) => votes(cluster, id));
      },
    }),
    route({
      ...admin, method: "POST", path: `${one}/demote`, audit: "member.demote", query: demoteQuery,
      summary: "Demotes a voter to learner. It is promoted again once it has caught up",
      handle: async ({ param, query }) => {
        const id = param("member_id");
        await backend.cluster.change({ kind: "demote", id, force: query.force ?? false });
        return seen(backend, system, (cluster) => !votes(cluster, id));
      },
    }),
    route({
      ...admin, method: "POST", path: `${PREFIX}/cluster/transfer`, permission: "cluster:operate", audit: "cluster.transfer",
      body: transfer, query: noQuery,
      summary: "Transfers leadership to a given member, or to the most up-to-date voter",
      handle: async ({ body: { to } }) => {
        await backend.cluster.transfer(to);
        return seen(backend, system, (cluster) => cluster.leaderId !== undefined && (to === undefined || cluster.leaderId === to));
      },
    }),
  ];
}

type Removing = { readonly id: string; readonly origin: ChangeOrigin; readonly force?: boolean; readonly revoke?: boolean; grace?: string };

async function removeMember(backend: Backend, system: System, { forced, drains }: Removals, asked: Removing): Promise<RemovalLoss> {
  const { id, origin, force = false, grace } = asked;
  const graceMs = Math.min(limits.removalGraceMs, grace === undefined ? Infinity : parseDuration(grace, "grace"));
  const remove = (): Promise<void> => backend.cluster.change({ kind: "remove", id, force });
  const revoke = (): Promise<void> => revoked(backend, id, system, origin, remove);
  if (asked.revoke === true) return force ? forced.remove(id, revoke) : revoke().then(() => ({}));
  return drains.before({ id, force, graceMs, origin }, () => (force ? forced.remove(id) : forced.removeAfterHistory(id, remove)));
}

/** (M1) */
async function seen(backend: Backend, system: System, done: (cluster: ClusterView) => boolean, more: object = {}): Promise<Result> {
  const { answer, headers } = await read(backend, "itself", { kind: "cluster" }, "stale");
  return { status: done(answer.cluster) ? 200 : 202, body: { ...presentCluster(answer.cluster, system.wallMs()), ...more }, headers };
}

function memberOf(cluster: ClusterView, id: string): MemberView | undefined {
  return cluster.members.find((member) => member.id === id);
}

function votes(cluster: ClusterView, id: string): boolean {
  const role = memberOf(cluster, id)?.role;
  return role === "voter" || role === "leader";
}

/** Members are kept as the settings write them. */
function hostPort(url: string): string {
  return url.replace(/^https?:\/\//, "").replace(/\/$/, "");
}

function healthRoutes(backend: Backend): readonly Route[] {
  return [
    route({
      method: "GET", path: "/livez", permission: "public", reach: "any", change: false,
      summary: "Liveness check: whether this process should keep running",
      query: noQuery, answers: { 200: answers.health },
      handle: () => healthResult(backend.health().live, "This node is not alive", backend.health().reason, false),
    }),
    route({
      method: "GET", path: "/readyz", permission: "public", reach: "any", change: false,
      summary: "Readiness check: whether this node should receive requests",
      query: noQuery, answers: { 200: answers.health },
      handle: () => healthResult(backend.health().ready, "This node is not ready", backend.health().reason),
    }),
  ];
}

function healthResult(good: boolean, title: string, reason: string | undefined, isNoted = true): Result {
  if (!good) throw new HttpRefusal(503, "unavailable", title, reason ?? "starting or stopping");
  return { body: { status: "ok", ...(isNoted && reason ? { note: reason } : {}) } };
}

/** First its certificates: a node that is no member any more could still knock with them. They count again when it stays a member. */
async function revoked(backend: Backend, id: string, system: System, origin: ChangeOrigin, remove: () => Promise<void>): Promise<void> {
  const set = (value: object | undefined): Promise<unknown> => {
    return backend.change({ kind: "set", name: settingNames.revoked(id), value, what: "revoke" }, origin);
  };
  await set({ atMs: system.wallMs() });
  try {
    await remove();
  } catch (error) {
    await set(undefined);
    throw error;
  }
}
