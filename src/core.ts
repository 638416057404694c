// Owns: the core thread of a node: real disk, real links and the port to the face around one host (src/cluster/host.ts). User code and
// hostile HTTP traffic are on the face's thread and cannot delay a heartbeat here.

import { parentPort } from "node:worker_threads";
import { assert, PawlError } from "./base/errors.ts";
import { buffersToMove } from "./cluster/workers/call-replies.ts";
import { Host } from "./cluster/host.ts";
import { CertificateTerms } from "./cluster/members/certificateexpiry.ts";
import { ClusterKey, fingerprintOf } from "./cluster/members/clusterkey.ts";
import { sendable } from "./cluster/port.ts";
import type { CoreOptions, CoreToFace, FaceToCore } from "./cluster/port.ts";
import type { PeerTransport } from "./cluster/transport.ts";
import { readAdminToken } from "./config/admin-token.ts";
import { logEndNote, noteAccepted, noteJoinedCluster } from "./config/identity.ts";
import { Timings } from "./cluster/figures/timings.ts";
import { RESTORED_PREFIX } from "./jobs/access/logins.ts";
import { maxStateVersion } from "./jobs/versions.ts";
import { loadTls } from "./net/certificates.ts";
import { noMembership } from "./net/identity.ts";
import type { LinkIdentity } from "./net/identity.ts";
import { Links } from "./net/links.ts";
import type { LinkEvents } from "./net/links.ts";
import { entryKinds } from "./raft/wire.ts";
import { LevelDisk } from "./storage/disk/leveldisk.ts";
import { realSystem } from "./system.ts";
import { withJobsPacked } from "./threads/packed-jobs.ts";
import { BusyTime } from "./threads/busy-time.ts";
import { clusterKeyFile } from "./threads/clusterkeyfile.ts";
import { memberNotes } from "./threads/member-notes.ts";
import { ThreadMetrics } from "./threads/threadmetrics.ts";
import { expectDetachedBuffers } from "./threads/v8settings.ts";

function identityOf({ cluster, node, incarnation, version, joining, place, isNew, jobRoom, heldVersion }: CoreOptions): LinkIdentity {
  const digits = (): string => Math.floor(realSystem.random() * 2 ** 32).toString(16).padStart(8, "0");
  const birth = digits() + digits();
  const membership = joining ? noMembership : 0;
  // Nothing newer is written before all can read it. Under a hold, this member passes for the release of that version.
  const own = { stateVersion: heldVersion ?? maxStateVersion, entryKinds, jobRoom };
  return { cluster, clusterId: "", node, incarnation, birth, version, capabilities: own, membership, place, isNew };
}

/** None while its file cannot be read. */
function adminTokens(file: string | undefined): readonly string[] {
  try {
    return file === undefined ? [] : [readAdminToken(file)];
  } catch (error) {
    if (error instanceof PawlError) return [];
    throw error;
  }
}

/** Who is told what of the links. */
function heard(host: Host, clusterKey: ClusterKey, terms: CertificateTerms, dataDir: string): LinkEvents {
  const noted = (note: () => void): void => {
    try {
      note();
    } catch (error) {
      host.fail(error as Error);
    }
  };
  return {
    frame: (from, _lane, message) => {
      if (!clusterKey.take(from, message) && !terms.take(from, message)) host.frame(from, message);
    },
    up: (peer, identity, address) => {
      host.linkUp(peer, identity, address);
      terms.up(peer);
    },
    down: (peer) => {
      host.linkDown(peer);
      terms.down(peer);
    },
    exited: (peer, evidence) => host.peerExited(peer, evidence),
    joined: (clusterId) => noted(() => noteJoinedCluster(dataDir, clusterId.startsWith(RESTORED_PREFIX) ? clusterId : undefined)),
    accepted: () => noted(() => noteAccepted(dataDir)),
    reached: () => host.peers.reachedAsListed(),
    refused: (_peer, reason, isByPeer) => {
      if (isByPeer) host.peers.refused(reason);
    },
    tooOld: (why) => host.oldData.metOlderMember(why),
    hasOldData: () => host.oldData.isOld,
    drained: (_peer, lane) => {
      if (lane === "snapshot") host.snapshotRoom();
    },
  };
}

const busy = new BusyTime(realSystem);

async function run(options: CoreOptions, port: NonNullable<typeof parentPort>): Promise<void> {
  const post = (message: CoreToFace): void =>
    port.postMessage(withJobsPacked(message), message.kind === "changed" ? buffersToMove(message.replies) : []);
  const log =
    (level: "info" | "warn") =>
    (fields: object, message: string): void =>
      post({ kind: "log", level, message, fields: { ...fields } });
  const disk = new LevelDisk(options.dataDir, (run) => realSystem.soon(run), options.writeBufferMaxBytes, logEndNote(options.dataDir));
  const timings = new Timings();
  const thread = new ThreadMetrics("core", realSystem, timings.all, options.isOfNodeAlone);
  thread.start();
  let links: Links | undefined;
  const send: PeerTransport["send"] = (to, lane, message) => links?.send(to, lane, message) ?? false;
  const terms = new CertificateTerms(options.node, options.certificateEnd, (to, message) => void send(to, "control", message));
  const noteMembers = memberNotes(options.dataDir, log("warn"));
  const host = new Host({
    options,
    post,
    disk,
    system: realSystem,
    transport: { send },
    clusterIdKnown: (id) => links?.setClusterId(id, options.joinedClusterId) ?? true,
    setPeers: (peers, index) => links?.setPeers(peers, index),
    openLinks: async () => links?.start(),
    closeLinks: async () => links?.close(),
    timings,
    threadMetrics: () => thread.text(),
    applied: () => {
      clusterKey.applied();
      noteMembers(host.assembled?.replica);
    },
    certificateOf: (node) => terms.of(node),
  });
  const clusterKey = new ClusterKey({
    system: realSystem,
    self: options.node,
    file: clusterKeyFile(options.dataDir, log("warn")),
    keeper: () => host.assembled?.replica,
    send: (to, message) => send(to, "control", message),
    changed: (keys) => {
      host.health.fingerprints = keys.map(fingerprintOf);
      post({ kind: "cluster_keys", keys });
    },
  });
  links = new Links({
    identity: identityOf(options),
    peers: options.members,
    knownIncarnation: (node) => host.knownIncarnation(node),
    leader: () => host.leader,
    revokedUntilMs: (node) => host.revokedUntilMs(node),
    neighbours: { secrets: () => adminTokens(options.tokenFile) },
    listen: options.listen,
    tls: options.tlsDir === undefined ? undefined : loadTls(options.tlsDir),
    system: realSystem,
    log: { info: log("info"), warn: log("warn") },
    events: heard(host, clusterKey, terms, options.dataDir),
  });
  port.on("message", (message: FaceToCore) => {
    if (message.kind === "ask_alive") host.health.worked(busy.read(), message.busyMs ?? 0);
    if (message.kind === "certificates") {
      terms.replaced(message.end);
      return links?.setTls(message.tls);
    }
    if (message.kind !== "renew_key") return host.receive(message);
    const { id } = message;
    clusterKey.renew(message.step, (error) => post({ kind: "cluster_changed", id, ...(error && { error: sendable(error) }) }));
  });
  await host.open().catch((error: unknown) => host.fail(error instanceof Error ? error : new Error(String(error))));
  clusterKey.start();
}

assert(parentPort !== null, "src/core.ts runs as a worker thread of src/node.ts");
const port = parentPort;
expectDetachedBuffers();
// It is started before its settings are known, as that takes a while.
port.once("message", (options: CoreOptions) => void run(options, port));
