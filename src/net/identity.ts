// Owns: who stands at the other end of a link, and the one place that decides whether to believe it. Pure decisions; the
// connections are outbound.ts and inbound.ts.
// (I1) A certificate names its node by exactly one URI, compared as a whole text: never a common name, never a prefix.
// (I2) Only an accepted handshake raises the highest incarnation seen of a node; a refused one leaves no trace but a count.
// (I3) A node that is no member here is believed only when it is of the same cluster id and goes by a newer membership than this node
//      does: else a node that was away while members were added could not be brought up to date by them, and one that joins by nobody.
//      It may say so after it was removed, too: the members that can be asked have the last word (peerconfirmation.ts).
// (I4) One process at a time is a node. The births that processes draw tell them apart: while one is connected, another one runs on a copy
//      of its directory and is refused, however often either has started. A node that starts again has ended before.
// (I5) Where a node says that it is reached is believed once it was reached there: what decides is the connection, not the word.
// (I6) A new data directory is refused under a name that the replicated state knows: the old one was wiped, with its votes and its log.

import type { IncomingHttpHeaders } from "node:http2";
import { formatAddress } from "../base/address.ts";
import type { Address } from "../base/address.ts";
import { isReleaseTooOld, OLDEST_SERVED_RELEASE, OLDEST_SERVED_STATE_VERSION } from "../base/state-versions.ts";
import { readAddress } from "./address.ts";

/** A connection of its own for each lane, peer and direction, so that data never delay heartbeats, nor a snapshot the log. */
export const lanes = ["control", "bulk", "snapshot"] as const;
export type Lane = (typeof lanes)[number];

/** What a node can read, for deciding when a newer form may be written: the highest form of the state and the highest kind of entry. */
export type Capabilities = { readonly stateVersion: number; readonly entryKinds: number; readonly jobRoom?: number | undefined };

export type LinkIdentity = {
  /** Name of the cluster, from the configuration. */
  readonly cluster: string;
  /** Id given when the cluster was founded; "" until it is known. */
  readonly clusterId: string;
  readonly node: string;
  /** Raised at each start of the node's process. */
  readonly incarnation: number;
  /** It would found a cluster, and no node has accepted its data directory yet. */
  readonly isNew?: true | undefined;
  /** Drawn by the process when it starts; 16 hex digits. */
  readonly birth: string;
  readonly version: string;
  readonly capabilities: Capabilities;
  /** Index of the log entry whose membership it goes by: 0 for the one of its settings, noMembership while it joins. */
  readonly membership: number;
  /** Where its own settings say that its links and its API are reached; undefined when they do not name it. */
  readonly place?: { readonly address: Address; readonly api: string } | undefined;
};

export const noMembership = -1;

/** What a connecting node says of itself, whom it means to reach, and where it is reached itself. */
export type Hello = {
  readonly identity: LinkIdentity;
  readonly lane: Lane;
  readonly to: string;
  readonly address: Address;
  /** "host:port" at which it reached the other one. */
  readonly authority?: string | undefined;
};

type Refusal = { readonly status: number; /** Follows "PEER refused this node:". */ readonly says: string; readonly next: string };

/** Every reason to refuse a link: what the refused node logs of it, and what its operator can do. */
export const refusals = {
  bad_request: { status: 400, says: "the handshake is invalid", next: "run compatible versions of Pawl" },
  wrong_certificate: {
    status: 403,
    says: "this node's certificate was issued for another name",
    next: "create one for this node's id (see docs/certificates.md)",
  },
  unknown_node: {
    status: 403,
    says: "this node is not a member",
    next: "add it with `pawl cluster add`, and start it with `pawl start --join` on an empty data directory",
  },
  removed_node: {
    status: 403,
    says: "this node was removed from the cluster",
    next: "stop it; to rejoin, empty its data directory, start it with `pawl start --join` and add it with `pawl cluster add`",
  },
  revoked_certificate: {
    status: 403,
    says: "this node's certificate was revoked",
    next: "create a new one (see docs/certificates.md)",
  },
  unconfirmed_node: { status: 503, says: "it doesn't know this node yet and is asking the other members", next: "wait a moment" },
  own_node: { status: 403, says: "both nodes have the same id", next: "give each node a unique id" },
  wrong_cluster: { status: 409, says: "it belongs to another cluster", next: "correct cluster.name, or that member's address" },
  wrong_cluster_id: {
    status: 409,
    says: "it belongs to another cluster with the same name",
    next: "correct that member's address; to join its cluster, use `pawl start --join` on an empty data directory",
  },
  stale_incarnation: {
    status: 409,
    says: "this node has started more often than its data directory records: the directory was wiped, or is an old copy",
    next: "stop any other process with this id; if data was lost, use `pawl resync`, or `pawl start --join` on an empty directory",
  },
  copied_directory: {
    status: 409,
    says: "another connected process was started from the same data directory or a copy of it",
    next: "stop one of them; to add a second node, start it with `pawl start --join` on an empty directory instead of a copy",
  },
  foreign_user: {
    status: 403,
    says: "this node runs as a different system user and doesn't have the same admin token",
    next: "run both as the same user, give both the same auth.admin_token_file, or use TLS",
  },
  not_for_me: { status: 421, says: "the connection was meant for another node", next: "correct that member's address" },
} as const satisfies Readonly<Record<string, Refusal>>;
export type RefusalReason = keyof typeof refusals;

/** Of a node that this one does not know: what the members say, or that they are being asked, or say nothing. */
export type Word = "member" | "stranger" | "asked" | "silence";

/** What is known of the other nodes. */
export interface Acquaintances {
  isMember(node: string): boolean;
  /** The highest incarnation that was ever met; undefined for a node that is unheard of. */
  newest(node: string): number | undefined;
  /** Whether the replicated state knows it. */
  hasTakenPart(node: string): boolean;
  /** What a node that is connected now said of itself, in either direction. */
  connected(node: string): LinkIdentity | undefined;
  /** What the other members say of a node that claims to know more than this one. */
  wordOf(node: string): Word;
}

export const linkPath = "/pawl/link";
const BIRTH = /^[0-9a-f]{16}$/;
const API = /^(?:https?:\/\/)?[A-Za-z0-9.:[\]-]{1,300}$/;
const NAME = /^[A-Za-z0-9._-]{1,128}$/;

/** Names of clusters and nodes go into headers and certificate URIs unescaped, so they hold none but these characters. */
export function isLinkName(value: string): boolean {
  return NAME.test(value);
}

/** The URI that a node's certificate must carry (I1). */
export function serverUri(cluster: string, node: string): string {
  return `spiffe://${cluster}/server/${node}`;
}

/**
 * The only URI among a certificate's subject alternative names, as Node prints them; undefined if there is none or a second one.
 * Node quotes entries with unusual characters; Pawl's certificates have none, so a quote anywhere means: not ours.
 */
export function certificateUri(subjectAltNames: string | undefined): string | undefined {
  if (subjectAltNames === undefined || subjectAltNames.includes('"')) return undefined;
  const uris = subjectAltNames.split(", ").filter((entry) => entry.startsWith("URI:"));
  return uris.length === 1 ? (uris[0] as string).slice("URI:".length) : undefined;
}

export function identityHeaders(identity: LinkIdentity): Record<string, string> {
  const { place } = identity;
  return {
    "pawl-cluster": identity.cluster,
    "pawl-cluster-id": identity.clusterId,
    "pawl-node": identity.node,
    "pawl-incarnation": String(identity.incarnation),
    "pawl-birth": identity.birth,
    "pawl-version": identity.version,
    "pawl-state-version": String(identity.capabilities.stateVersion),
    "pawl-entry-kinds": String(identity.capabilities.entryKinds),
    ...(identity.capabilities.jobRoom !== undefined && { "pawl-job-room": String(identity.capabilities.jobRoom) }),
    "pawl-membership": String(identity.membership),
    ...(identity.isNew && { "pawl-new": "1" }),
    ...(place === undefined ? {} : { "pawl-address": formatAddress(place.address), "pawl-api": place.api }),
  };
}

export function helloHeaders(hello: Hello): Record<string, string> {
  const { identity, lane, to, address } = hello;
  const own = { "pawl-lane": lane, "pawl-to": to, "pawl-address": formatAddress(address) };
  return { ":method": "POST", ":path": linkPath, ...identityHeaders(identity), ...own };
}

/** Undefined when a header is missing, repeated or malformed. */
export function readIdentity(headers: IncomingHttpHeaders): LinkIdentity | undefined {
  const cluster = text(headers["pawl-cluster"]);
  const clusterId = text(headers["pawl-cluster-id"]);
  const node = text(headers["pawl-node"]);
  const version = text(headers["pawl-version"]);
  if (cluster === undefined || clusterId === undefined || node === undefined || version === undefined) return undefined;
  const birth = text(headers["pawl-birth"]);
  if (!isLinkName(node) || birth === undefined || !BIRTH.test(birth)) return undefined;
  const incarnation = whole(headers["pawl-incarnation"]);
  const stateVersion = whole(headers["pawl-state-version"]);
  const entryKinds = whole(headers["pawl-entry-kinds"]);
  const membership = headers["pawl-membership"] === String(noMembership) ? noMembership : whole(headers["pawl-membership"]);
  if (incarnation === undefined || stateVersion === undefined || entryKinds === undefined || membership === undefined) return undefined;
  const place = readPlace(headers);
  // A member that is too old to say so must still be read, to be refused by name.
  const jobRoom = whole(headers["pawl-job-room"]);
  const capabilities = { stateVersion, entryKinds, ...(jobRoom !== undefined && { jobRoom }) };
  const told = { cluster, clusterId, node, incarnation, birth, version, capabilities, membership };
  return { ...told, ...(place && { place }), ...(headers["pawl-new"] === "1" && { isNew: true }) };
}

function readPlace(headers: IncomingHttpHeaders): LinkIdentity["place"] {
  const address = readAddress(headers["pawl-address"]);
  const api = headers["pawl-api"];
  return address === undefined || typeof api !== "string" || !API.test(api) ? undefined : { address, api };
}

export function readHello(headers: IncomingHttpHeaders): Hello | undefined {
  const identity = readIdentity(headers);
  const lane = lanes.find((known) => known === headers["pawl-lane"]);
  const to = text(headers["pawl-to"]);
  const address = readAddress(headers["pawl-address"]);
  if (headers[":method"] !== "POST" || headers[":path"] !== linkPath) return undefined;
  if (identity === undefined || lane === undefined || to === undefined || address === undefined) return undefined;
  const authority = headers[":authority"];
  return { identity, lane, to, address, ...(authority === undefined ? {} : { authority }) };
}

function whole(value: string | string[] | undefined): number | undefined {
  const number = typeof value === "string" && /^\d{1,16}$/.test(value) ? Number(value) : Number.NaN;
  return Number.isSafeInteger(number) ? number : undefined;
}

function text(value: string | string[] | undefined): string | undefined {
  return typeof value === "string" && value.length <= 128 ? value : undefined;
}

/**
 * Why the acceptor `own` refuses `hello`, or undefined if it takes it. `uri` is the certificate's URI, or "no_tls" on loopback
 * without TLS, where localpeers.ts has a say too.
 */
export function whyRefuseHello(
  own: LinkIdentity,
  hello: Hello | undefined,
  known: Acquaintances,
  uri: string | undefined | "no_tls",
): RefusalReason | undefined {
  if (hello === undefined) return "bad_request";
  const claimed = hello.identity;
  const cluster = whyRefuseCluster(own, claimed);
  if (cluster !== undefined) return cluster;
  if (claimed.node === own.node) return "own_node";
  if (hello.to !== own.node) return "not_for_me";
  const isMember = known.isMember(claimed.node);
  if (!isMember && !knowsMore(own, claimed)) return strangerOf(claimed, known);
  if (uri !== "no_tls" && uri !== serverUri(own.cluster, claimed.node)) return "wrong_certificate";
  return whyRefuseProcess(claimed, known) ?? (isMember ? undefined : whyRefuseGuest(claimed, known));
}

function strangerOf({ node }: LinkIdentity, known: Acquaintances): RefusalReason {
  return known.newest(node) === undefined ? "unknown_node" : "removed_node";
}

/** Asked last: nobody is troubled for one that is refused anyway. */
function whyRefuseGuest(claimed: LinkIdentity, known: Acquaintances): RefusalReason | undefined {
  const word = known.wordOf(claimed.node);
  if (word === "stranger") return strangerOf(claimed, known);
  return word === "asked" ? "unconfirmed_node" : undefined;
}

/** Whether `other` may be a member that this node has not heard of yet (I3). */
export function knowsMore(own: LinkIdentity, other: LinkIdentity): boolean {
  return own.clusterId !== "" && other.clusterId === own.clusterId && other.membership > own.membership;
}

/** Why the connecting side does not believe the answer. The certificate was checked when TLS was set up. */
export function whyRefuseAnswer(
  own: LinkIdentity,
  peer: string,
  answer: LinkIdentity | undefined,
  known: Acquaintances,
): RefusalReason | undefined {
  if (answer === undefined) return "bad_request";
  if (answer.node !== peer) return "not_for_me";
  const cluster = whyRefuseCluster(own, answer);
  if (cluster !== undefined) return cluster;
  return whyRefuseProcess(answer, known);
}

/** A process that started earlier than one that was met is not believed, and none while another one is connected (I4). */
function whyRefuseProcess({ node, incarnation, birth, isNew }: LinkIdentity, known: Acquaintances): RefusalReason | undefined {
  if (incarnation < (known.newest(node) ?? 0) || (isNew && known.hasTakenPart(node))) return "stale_incarnation";
  const first = known.connected(node);
  return first !== undefined && first.birth !== birth ? "copied_directory" : undefined;
}

/** Asked last, once the other end is believed. Until this node's data is raised, upgrading the other one alone would cost the majority. */
export function whyTooOld({ node, version, capabilities: { stateVersion } }: LinkIdentity, hasOldData: boolean): string | undefined {
  if (stateVersion >= OLDEST_SERVED_STATE_VERSION) return undefined;
  if (!isReleaseTooOld(version)) {
    const next = `Remove PAWL_CLUSTER_MAX_STATE_VERSION on ${node} or set it to ${OLDEST_SERVED_STATE_VERSION}, and restart it`;
    return `${node} holds the data at state version ${stateVersion}, which the new version doesn't work with. ${next}`;
  }
  const all = `Bring every member to ${OLDEST_SERVED_RELEASE} first, or stop them all before you upgrade (see docs/upgrades.md)`;
  const next = hasOldData ? all : `Upgrade ${node}`;
  return `${node} runs Pawl ${version}, but the new version works only with ${OLDEST_SERVED_RELEASE} or newer. ${next}`;
}

/** Cluster ids are compared only once both sides know theirs. */
export function whyRefuseCluster(own: LinkIdentity, other: LinkIdentity): RefusalReason | undefined {
  if (other.cluster !== own.cluster) return "wrong_cluster";
  return own.clusterId !== "" && other.clusterId !== "" && other.clusterId !== own.clusterId ? "wrong_cluster_id" : undefined;
}
