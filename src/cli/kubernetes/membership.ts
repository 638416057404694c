// Keeps the cluster's members in step with the StatefulSet: a pod joins before its node starts, and leaves when it's scaled away.
// (K1) Only the first pod founds a cluster, alone. It does so only if every pod has reported an empty volume, and none has ever had data.
//      The reports are in a ConfigMap, so they outlive all volumes.
// (K2) Any other empty volume is resynced, so a majority has committed that the member doesn't vote before it starts (H8).
// (K3) A member with data starts without waiting for the others, because they may need its vote.

import { existsSync } from "node:fs";
import { join } from "node:path";
import { PawlError } from "../../base/errors.ts";
import { ignoreErrors } from "../../base/fallbacks.ts";
import type { Client, Cluster, Node } from "../../client/index.ts";
import type { Config } from "../../config/config.ts";
import { writeDurably } from "../../config/durable.ts";
import { hasJoined, isClaimed } from "../../config/identity.ts";
import { checkStandstill, readStandstill, writeStandstill } from "../../config/standstill.ts";
import { limits } from "../../limits.ts";
import { serviceLimits } from "../../limits/services.ts";
import { demoted } from "../commands/resync.ts";
import type { Context } from "../context.ts";
import { runsLeft } from "../operations/wait-for-runs.ts";
import { addressesOf, type MemberPod } from "./member-files.ts";
import { memberIds, persist } from "./release.ts";

/** `connect` returns a client of the given members. */
export type PodContext = Pick<Context, "io" | "out"> & { readonly connect: (ids: readonly string[]) => Client };

const HOLD = "pawl.dev/hold";
const FOUNDER_FILE = "founded-alone";
const DRAIN_REASON = "the StatefulSet was scaled down";
const EARLIER_FOUNDERS = 3;

/** Until a founder's log records a membership, its settings decide who votes. The earlier manifest had three founders. */
export function listedMembers({ release, id, dataDir }: MemberPod): readonly string[] {
  return hasJoined(dataDir) || existsSync(join(dataDir, FOUNDER_FILE)) ? [id] : memberIds(release.name, EARLIER_FOUNDERS);
}

/** Resolves if the node can start. Otherwise it rejects with the reason, and is safe to repeat. */
export async function prepareVolume(member: MemberPod, config: Config, parts: PodContext): Promise<void> {
  const { release, id, dataDir } = member;
  const { metadata, spec } = await release.get("StatefulSet", release.name);
  if (metadata?.annotations?.[HOLD] !== undefined) throw new PawlError("not_ready", `the StatefulSet has the annotation ${HOLD}`);
  const ids = memberIds(release.name, spec?.replicas ?? 0);
  if (!ids.includes(id)) throw new PawlError("not_ready", DRAIN_REASON);
  const standstill = readStandstill(dataDir);
  if (standstill?.by === "restore") checkStandstill(dataDir);

  const hasData = isClaimed(dataDir) || existsSync(join(dataDir, FOUNDER_FILE));
  if (hasData) await noteFounded(member);
  else if (await foundIfNew(member, ids)) return parts.out.line(`${id} starts a new cluster`);

  const isUsable = hasData && standstill === undefined;
  const others = ids.filter((other) => other !== id);
  const cluster = others.length === 0 ? undefined : await statusOf(parts.connect(others));
  if (cluster === undefined || cluster instanceof PawlError) {
    if (isUsable) return;
    const next = 'If a majority of the volumes is lost, see "Recover the cluster" in docs/kubernetes.md';
    const why = cluster?.message ?? "there are none";
    throw new PawlError("no_quorum", `${id} has no usable data, and can't copy it from the other members (${why}). ${next}`);
  }
  const client = parts.connect(others);
  if (isUsable && isListed(cluster, id)) return undoDrain(client, id);
  await rejoin(member, config, isListed(cluster, id), client, parts);
}

function statusOf(client: Client): Promise<Cluster | PawlError> {
  return client.cluster.status().catch((error: unknown) => (error instanceof PawlError ? error : Promise.reject(error)));
}

function noteFounded({ release }: MemberPod): Promise<unknown> {
  return release.apply("ConfigMap", `${release.name}-volumes`, "pawl-founded", { founded: "true" });
}

/** (K1) Returns false if the cluster already exists. */
async function foundIfNew(member: MemberPod, ids: readonly string[]): Promise<boolean> {
  const { release, id, dataDir } = member;
  const { data = {} } = await release.apply("ConfigMap", `${release.name}-volumes`, id, { [id]: "started empty" });
  if (data["founded"] !== undefined) return false;
  if (id !== ids[0]) throw new PawlError("not_ready", `${ids[0]} hasn't started the cluster yet`);
  const silent = ids.filter((each) => data[each] === undefined);
  if (silent.length > 0) throw new PawlError("not_ready", `a new cluster needs all its pods, but these are missing: ${silent.join(", ")}`);
  // In the other order, a crash in between would look like a lost volume.
  writeDurably(join(dataDir, FOUNDER_FILE), "");
  await noteFounded(member);
  return true;
}

/** (K2) */
async function rejoin(member: MemberPod, config: Config, isMember: boolean, client: Client, parts: PodContext): Promise<void> {
  const { id, dataDir } = member;
  const hasData = isClaimed(dataDir);
  const { peer, api } = addressesOf(member);
  // Once the node is a member again, nothing else would show that its data is out of date.
  if (hasData && readStandstill(dataDir) === undefined) markLeft(member, parts);
  // Demote even a learner, because an earlier demotion may be visible without being committed.
  await (isMember ? client.cluster.demote(id, { force: true }) : client.cluster.add({ id, peer, api: `https://${api}`, role: "voter" }));
  // The list of nodes hides a removed member, so this must come after adding it.
  await undoDrain(client, id);
  const { resync } = await import("../../offline.ts");
  const aside = await resync(config, hasData, parts.io.system, () => demoted(client, id, parts));
  parts.out.line(`${id} joins as a learner, and votes once it has caught up${aside === undefined ? "" : `; its old data is in ${aside}`}`);
}

function markLeft({ dataDir }: MemberPod, { io }: PodContext): void {
  writeStandstill(dataDir, { atMs: io.system.wallMs(), reason: "this node was removed from the cluster", by: "resync" });
}

function isListed({ members }: Cluster, id: string): boolean {
  return members.some((member) => member.id === id);
}

async function nodeOf(client: Client, id: string): Promise<Node | undefined> {
  return (await client.nodes.list()).find((node) => node.node_id === id);
}

async function undoDrain(client: Client, id: string): Promise<void> {
  const node = await nodeOf(client, id);
  if (node?.draining?.reason !== DRAIN_REASON) return;
  // The leader would otherwise give runs to a process that has exited.
  if (node.state !== "down") throw new PawlError("not_ready", `the previous session of ${id} hasn't ended yet`);
  await client.nodes.resume(id);
}

/** Runs before the node is stopped, because its vote may be needed to remove it. Scaling to zero only stops the cluster. */
export async function leaveIfScaledDown(member: MemberPod, parts: PodContext): Promise<void> {
  const { release, id } = member;
  const { system } = parts.io;
  const untilMs = system.monotonicMs() + serviceLimits.podLeaveMs;
  const inTime = <T>(step: () => Promise<T>): Promise<T> => persist(parts, step, untilMs - system.monotonicMs());
  // After an uninstall, the StatefulSet or the right to read it is gone.
  const set = await inTime(() => release.get("StatefulSet", release.name).catch(ignoreErrors("not_found", "forbidden")));
  const staying = memberIds(release.name, set?.spec?.replicas ?? 0);
  if (staying.length === 0 || staying.includes(id)) return;
  const client = parts.connect(staying);
  const drain = async (): Promise<void> => {
    if ((await nodeOf(client, id))?.draining === null) await client.nodes.drain(id, DRAIN_REASON);
    await runsLeft(client, limits.drainMs, parts, id);
  };
  const remove = async (): Promise<void> => {
    await client.cluster.remove(id, { force: true });
    if (isListed(await client.cluster.status(), id)) throw new PawlError("change_pending", `${id} is still a member`);
  };
  // A removed member can't report results, so its runs must finish first.
  for (const step of [drain, remove]) await inTime(step);
  markLeft(member, parts);
}
