// Tests how a pod of the Helm chart decides whether to create, join or leave a cluster. For tests on real Kubernetes, see
// test/engines/kubernetes/chart.test.ts.

import assert from "node:assert/strict";
import { X509Certificate } from "node:crypto";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { Readable } from "node:stream";
import { test, type TestContext } from "node:test";
import {
  addressesOf,
  leaveIfScaledDown,
  listedMembers,
  prepareVolume,
  writeCertificate,
  type MemberPod,
  type PodContext,
} from "../../src/cli/kubernetes/membership.ts";
import type { Release } from "../../src/cli/kubernetes/release.ts";
import { output, type Io } from "../../src/cli/output.ts";
import { createClient, type Transport, type TransportRequest } from "../../src/client/index.ts";
import { loadConfig } from "../../src/config/config.ts";
import { claimIdentity, hasJoined, isClaimed } from "../../src/config/identity.ts";
import { makeCertificates } from "../../src/net/certificates.ts";
import { NOW_MS, folder, stillSystem } from "./helpers.ts";

const silent = { write: () => undefined };
const io: Io = { stdout: silent, stderr: silent, env: {}, system: stillSystem, input: () => Readable.from([]) };

class World {
  replicas = 3;
  hasMajority = false;
  reports: Record<string, string> = {};
  readonly roles = new Map(["pawl-0", "pawl-1", "pawl-2"].map((id) => [id, "voter"]));
  readonly node = { node_id: "pawl-2", state: "up", running: 0, draining: null as { reason: string } | null };
  readonly calls: string[] = [];
  readonly release: Release = {
    name: "pawl",
    namespace: "ops",
    get: async () => ({ spec: { replicas: this.replicas } }),
    apply: async (_kind, _name, _owner, data) => ({ data: Object.assign(this.reports, data) }),
    delete: async () => undefined,
  };
  private readonly transport: Transport = {
    send: async (request) => {
      const body = JSON.stringify(this.hasMajority ? this.respond(request) : { code: "no_quorum" });
      return { status: this.hasMajority ? 200 : 503, header: () => undefined, body: Readable.from([Buffer.from(body)]) };
    },
    close: async () => undefined,
  };
  readonly parts: PodContext = {
    io,
    out: output(io),
    connect: () => createClient({ server: "https://others", token: "token", transport: this.transport, system: stillSystem }),
  };

  private respond({ method, path, body = "{}" }: TransportRequest): unknown {
    const members = [...this.roles].map(([id, role]) => ({ id, role, peer: `${id}:7600`, api: `${id}:7500` }));
    const nodes = this.node.state === "down" && !this.roles.has(this.node.node_id) ? [] : [this.node];
    if (method === "GET") return path.includes("/nodes") ? nodes : { term: 7, members };
    const sent = JSON.parse(String(body)) as { id: string; reason: string };
    const [, id = sent.id, action = method === "DELETE" ? "remove" : "add"] = /(pawl-\d)(?:\/(\w+))?/.exec(path) ?? [];
    this.calls.push(action);
    if (action === "add" || action === "demote") this.roles.set(id, "learner");
    if (action === "remove") this.roles.delete(id);
    if (action === "drain") this.node.draining = sent;
    return {};
  }

  async pod(t: TestContext, id: string, volume: "empty" | "used"): Promise<MemberPod> {
    const member = { release: this.release, id, cluster: "test", dataDir: folder(t), secretDir: folder(t) };
    const { ca } = await makeCertificates("test", [], { days: 1, nowMs: NOW_MS });
    writeFileSync(join(member.secretDir, "ca.pem"), ca.cert);
    writeFileSync(join(member.secretDir, "ca-key.pem"), ca.key);
    await writeCertificate(member, "cluster.local", ["pawl.example.com"], NOW_MS);
    if (volume === "used") claimIdentity(member.dataDir, "test", id);
    return member;
  }

  prepare(member: MemberPod): Promise<void> {
    const flags = { "node-id": member.id, "cluster-name": "test", "data-dir": member.dataDir };
    return prepareVolume(member, loadConfig({ flags, env: {} }), this.parts);
  }
}

test("only the first pod founds a cluster, once every volume is known to be empty, and never again", async (t) => {
  const world = new World();
  const first = await world.pod(t, "pawl-0", "empty");
  for (const id of ["pawl-1", "pawl-2"]) {
    await assert.rejects(world.prepare(first), new RegExp(`missing: ${id}`));
    await assert.rejects(world.prepare(await world.pod(t, id, "empty")), /pawl-0 hasn't started the cluster/);
  }
  await world.prepare(first);
  for (const replicas of [3, 1]) {
    world.replicas = replicas;
    await assert.rejects(world.prepare(await world.pod(t, "pawl-0", "empty")), /no usable data/);
  }
  await world.prepare(first);
  assert.deepEqual(listedMembers(first), ["pawl-0"]);
});

test("two empty volumes of three wait, even if the ConfigMap is lost too, and the survivor keeps its three founders", async (t) => {
  const world = new World();
  const empty = [await world.pod(t, "pawl-1", "empty"), await world.pod(t, "pawl-0", "empty")];
  for (const pod of empty) await assert.rejects(world.prepare(pod), { code: "not_ready" });
  const survivor = await world.pod(t, "pawl-2", "used");
  await world.prepare(survivor);
  assert.deepEqual(listedMembers(survivor), ["pawl-0", "pawl-1", "pawl-2"]);
  for (const pod of empty) {
    await assert.rejects(world.prepare(pod), /no usable data/);
    assert.equal(isClaimed(pod.dataDir), false);
  }
});

test("H8: a pod with an empty volume is demoted before it starts, and one with data is left alone", async (t) => {
  const world = Object.assign(new World(), { hasMajority: true });
  await world.prepare(await world.pod(t, "pawl-1", "used"));
  const pod = await world.pod(t, "pawl-0", "empty");
  await world.prepare(pod);
  assert.deepEqual([world.calls, world.roles.get("pawl-0"), hasJoined(pod.dataDir)], [["demote"], "learner", true]);
});

test("a pod leaves only if it's scaled away, and doesn't return on its old data", async (t) => {
  const world = Object.assign(new World(), { hasMajority: true });
  const pod = await world.pod(t, "pawl-2", "used");
  for (const replicas of [3, 0, 1]) {
    assert.equal(world.calls.length, 0);
    world.replicas = replicas;
    await leaveIfScaledDown(pod, world.parts);
  }
  Object.assign(world, { replicas: 3, hasMajority: false });
  await assert.rejects(world.prepare(pod), /no usable data/);
  world.hasMajority = true;
  await assert.rejects(world.prepare(pod), /previous session/);
  world.node.state = "down";
  await world.prepare(pod);
  assert.deepEqual([world.calls, hasJoined(pod.dataDir)], [["drain", "remove", "add", "demote", "resume"], true]);
});

test("a pod that is scaled away waits for its runs until the grace period ends", async (t) => {
  const world = Object.assign(new World(), { hasMajority: true, replicas: 1 });
  world.node.running = 1;
  let nowMs = 0;
  const after: Io["system"]["after"] = (delayMs, run) => {
    nowMs += delayMs;
    queueMicrotask(run);
    return { cancel: () => undefined };
  };
  const timed = { ...io, env: { PAWL_NODE_GRACE_SECONDS: "90" }, system: { ...stillSystem, after, monotonicMs: () => nowMs } };
  await leaveIfScaledDown(await world.pod(t, "pawl-2", "used"), { ...world.parts, io: timed });
  assert.deepEqual([nowMs, world.calls], [90_000, ["drain", "remove"]]);
});

test("a certificate has the names of the pod and both Services, unless the Secret was created by hand", async (t) => {
  const pod = await new World().pod(t, "pawl-1", "empty");
  const written = (): string => readFileSync(join(pod.dataDir, "tls/node.pem"), "utf8");
  for (const host of ["pawl-1.pawl", "pawl-1.pawl.ops.svc", "pawl", "pawl-api.ops.svc.cluster.local", "pawl.example.com"]) {
    assert.equal(new X509Certificate(written()).checkHost(host), host);
  }
  const earlier = { ...pod, secretDir: folder(t) };
  for (const file of ["ca.pem", "pawl-1.pem", "pawl-1-key.pem"]) writeFileSync(join(earlier.secretDir, file), file);
  await writeCertificate(earlier, "cluster.local", [], NOW_MS);
  assert.deepEqual([written(), addressesOf(earlier).api], ["pawl-1.pem", "pawl-1.pawl:7500"]);
});
