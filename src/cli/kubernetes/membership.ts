// Keeps the cluster's membership in sync with the StatefulSet. A pod joins the cluster before its node starts, and leaves the cluster when
// a scale-down removes the pod.
// (K1) Only the first pod can bootstrap a cluster, with itself as the only member. It does so only if every pod has reported an empty
//      volume and no pod has ever had data. The reports are stored in a ConfigMap, so they survive the loss of all volumes.
// (K2) Any other member with an empty volume is resynced. Before it starts, a majority must have committed that it is a non-voter (H8).
// (K3) A member with data starts without waiting for the others, because they may need its vote.

import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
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
import { API_PORT, memberIds, PEER_PORT, persist, type Release } from "./release.ts";
import { untilSpared } from "../commands/bodies.ts";
import { makeCertificates, type Certificate } from "../../net/certificates.ts";

/** `connect` returns an API client that talks to the members with the given ids. */
export type PodContext = Pick<Context, "io" | "out"> & { readonly connect: (ids: readonly string[]) => Client };

const HOLD = "pawl.dev/hold";
const FOUNDER_FILE = "founded-alone";
const DRAIN_REASON = "the StatefulSet was scaled down";
const EARLIER_FOUNDERS = 3;

/**
 * Returns the members to list in this node's settings. A founding member treats that list as the voters until its Raft log records a
 * membership. A node that neither joined a cluster nor founded one alone dates from an older manifest, which had three founding members.
 */
export function listedMembers({ release, id, dataDir }: MemberPod): readonly string[] {
  return hasJoined(dataDir) || existsSync(join(dataDir, FOUNDER_FILE)) ? [id] : memberIds(release.name, EARLIER_FOUNDERS);
}

/** Prepares the data volume, and resolves once the node can start. Otherwise it rejects with the reason, and can safely be retried. */
export async function prepareVolume(member: MemberPod, config: Config, parts: PodContext): Promise<void> {
  const { release, id, dataDir } = member;
  const { metadata, spec } = await release.get("StatefulSet", release.name);
  if (metadata?.annotations?.[HOLD] !== undefined) throw new PawlError("not_ready", `the StatefulSet has the annotation ${HOLD}`);
  const ids = memberIds(release.name, spec?.replicas ?? 0);
  if (!ids.includes(id)) throw new PawlError("not_ready", DRAIN_REASON);
  const standstill = readStandstill(dataDir);
  if (standstill?.by === "restore" || standstill?.by === "recover") checkStandstill(dataDir);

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

/** Reports this pod's volume as empty, and bootstraps a new cluster if (K1) allows it. Returns false if the cluster already exists. */
async function foundIfNew(member: MemberPod, ids: readonly string[]): Promise<boolean> {
  const { release, id, dataDir } = member;
  const { data = {} } = await release.apply("ConfigMap", `${release.name}-volumes`, id, { [id]: "started empty" });
  if (data["founded"] !== undefined) return false;
  if (id !== ids[0]) throw new PawlError("not_ready", `${ids[0]} hasn't started the cluster yet`);
  const silent = ids.filter((each) => data[each] === undefined);
  if (silent.length > 0) throw new PawlError("not_ready", `a new cluster needs all its pods, but these are missing: ${silent.join(", ")}`);
  // Mark the volume before updating the ConfigMap. In the reverse order, a crash between the two writes would look like a lost volume.
  writeDurably(join(dataDir, FOUNDER_FILE), "");
  await noteFounded(member);
  return true;
}

/** Makes this node a learner and sets any old data aside, so that the node copies its state from the other members (K2). */
async function rejoin(member: MemberPod, config: Config, isMember: boolean, client: Client, parts: PodContext): Promise<void> {
  const { id, dataDir } = member;
  const hasData = isClaimed(dataDir);
  const { peer, api } = addressesOf(member);
  // Mark the old data as unusable first. Once the node is a member again, nothing else would show that the data is out of date.
  if (hasData && readStandstill(dataDir) === undefined) markLeft(member, parts);
  // Demote the member even if it already appears to be a learner, because an earlier demotion may be visible but not yet committed.
  await (isMember ? client.cluster.demote(id, { force: true }) : client.cluster.add({ id, peer, api: `https://${api}`, role: "voter" }));
  // Undo the drain only after adding the member, because `undoDrain` reads the node list, which omits removed members.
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
  // Keep the node drained until its old session has ended. Otherwise the leader would assign runs to a process that has exited.
  if (node.state !== "down") throw new PawlError("not_ready", `the previous session of ${id} hasn't ended yet`);
  await client.nodes.resume(id);
}

/**
 * Removes this member from the cluster if a scale-down is removing its pod. This runs before the node is stopped, because the node's own
 * vote may be needed to commit the removal. Scaling to zero stops the cluster without removing any members.
 */
export async function leaveIfScaledDown(member: MemberPod, parts: PodContext): Promise<void> {
  const { release, id } = member;
  const { system, env } = parts.io;
  const graceEndMs = system.monotonicMs() + 1_000 * Number(env["PAWL_NODE_GRACE_SECONDS"] || limits.drainMs / 1_000);
  const untilMs = graceEndMs + serviceLimits.podLeaveMs;
  const inTime = <T>(step: () => Promise<T>): Promise<T> => persist(parts, step, untilMs - system.monotonicMs());
  // After an uninstall, the StatefulSet may be gone, or the pod may no longer be allowed to read it. Treat both cases as zero replicas.
  const set = await inTime(() => release.get("StatefulSet", release.name).catch(ignoreErrors("not_found", "forbidden")));
  const staying = memberIds(release.name, set?.spec?.replicas ?? 0);
  if (staying.length === 0 || staying.includes(id)) return;
  const client = parts.connect(staying);
  const drain = async (): Promise<void> => {
    if ((await nodeOf(client, id))?.draining === null) await client.nodes.drain(id, DRAIN_REASON);
    await runsLeft(client, graceEndMs - system.monotonicMs(), parts, id);
  };
  const remove = async (): Promise<void> => {
    await untilSpared(client, id, parts);
    // The drain has used up the pod's grace period.
    await client.cluster.remove(id, { force: true, grace: (await nodeOf(client, id))?.running ? "PT0S" : undefined });
    if (isListed(await client.cluster.status(), id)) throw new PawlError("change_pending", `${id} is still a member`);
  };
  // A removed member can't report results, so its runs must finish first.
  for (const step of [drain, remove]) await inTime(step);
  markLeft(member, parts);
}

// Writes a member's certificate and member list each time its pod starts.

/** The pod of one cluster member. `secretDir` is where the Helm release's Secret is mounted. */
export type MemberPod = {
  readonly release: Release;
  readonly id: string;
  readonly cluster: string;
  readonly dataDir: string;
  readonly secretDir: string;
};

/**
 * Whether the Secret contains the CA key, so that the pod can sign its own certificate. A Secret that was created by hand lacks the key.
 * Instead it holds a certificate for each member, which is valid only for that member's short host name.
 */
function canSign({ secretDir }: MemberPod): boolean {
  return existsSync(join(secretDir, "ca-key.pem"));
}

export function addressesOf(member: MemberPod, id = member.id): { readonly peer: string; readonly api: string } {
  const { name, namespace } = member.release;
  const host = canSign(member) ? `${id}.${name}.${namespace}.svc` : `${id}.${name}`;
  return { peer: `${host}:${PEER_PORT}`, api: `${host}:${API_PORT}` };
}

export function membersToml(member: MemberPod, ids: readonly string[]): string {
  const rows = ids.map((id) => ({ id, ...addressesOf(member, id) }));
  return rows.map(({ id, peer, api }) => `[[cluster.members]]\nid = "${id}"\npeer = "${peer}"\napi = "${api}"\n`).join("");
}

/**
 * Writes the member's TLS files. They are deliberately stored on the data volume: if the volume is wiped while the pod is running, the
 * files are lost too, so the node can't start until the volume has been prepared again.
 */
export async function writeCertificate(member: MemberPod, domain: string, extraHosts: readonly string[], nowMs: number): Promise<void> {
  const { release, id, cluster, dataDir, secretDir } = member;
  const { name, namespace } = release;
  const read = (file: string): string => {
    if (existsSync(join(secretDir, file))) return readFileSync(join(secretDir, file), "utf8");
    throw new PawlError("config", `the Secret of ${name} has no ${file}; give it ca.pem and ca-key.pem, as docs/kubernetes.md describes`);
  };
  const issue = async (): Promise<Certificate> => {
    const suffixes = ["", `.${namespace}`, `.${namespace}.svc`, `.${namespace}.svc.${domain}`];
    const hosts = [`${id}.${name}`, name, `${name}-api`].flatMap((host) => suffixes.map((suffix) => host + suffix));
    const options = { days: serviceLimits.preparedCertificateDays, nowMs, authority: { cert: read("ca.pem"), key: read("ca-key.pem") } };
    return (await makeCertificates(cluster, [{ id, hosts: [...hosts, ...extraHosts] }], options)).nodes[id] as Certificate;
  };
  const { cert, key } = canSign(member) ? await issue() : { cert: read(`${id}.pem`), key: read(`${id}-key.pem`) };
  const folder = join(dataDir, "tls");
  // Recreate the folder, because an older version of the Kubernetes manifest leaves an empty, root-owned mount point at this path.
  rmSync(folder, { recursive: true, force: true });
  mkdirSync(folder, { mode: 0o700 });
  for (const [file, text] of Object.entries({ "ca.pem": read("ca.pem"), "node.pem": cert, "node-key.pem": key })) {
    writeFileSync(join(folder, file), text, { mode: 0o600 });
  }
}
