// Owns: the connection that this node opens to one peer for one lane, and the queue of frames on it. Frames of the peer come
// on its own connections (inbound.ts); what being up means for the node is links.ts.
//
//   waiting --timer--> dialing --200--> open        any failure leads back to waiting, for a longer, jittered while
//
// The lane for snapshots is idle instead of waiting while nobody wants it: a refused `send` makes it dial, disuse makes it close.
//
// (O1) Frames are taken only while open and are lost with the connection: nothing is ever sent twice.
// (O2) At most `queueMaxBytes` of the lane wait to be sent; beyond, `send` refuses. A larger frame is taken while half of that is free.
// (O3) A session is left for good at its first failure; whatever it still reports is ignored.
// (O4) After a `send` that was refused, `drained` is told once when there is room again, over any number of failures in between.
// (O5) A peer may be found at several addresses. The first one is where it should be; each failure leads to the next, and one that led to
//      the peer is kept. The one that it last answered at, or reported, stays among them: it reports its address only when it connects.
// (O6) A connection is renewed without a gap: the next one stands before the old one is ended, and takes frames once the peer has read all
//      that went into the old one. Frames wait meanwhile, so none is lost and their order stays.

import { connect as connectSession } from "node:http2";
import type { ClientHttp2Session, ClientHttp2Stream, IncomingHttpHeaders, IncomingHttpStatusHeader } from "node:http2";
import { connect as connectTcp, isIP } from "node:net";
import type { Socket } from "node:net";
import { TLSSocket, connect as connectTls } from "node:tls";
import { messageOf } from "../base/errors.ts";
import { limits } from "../limits.ts";
import type { System, Timer } from "../system.ts";
import { formatAddress, isSameAddress } from "../base/address.ts";
import type { Address } from "../base/address.ts";
import type { PeerAddress } from "./address.ts";
import type { TlsMaterial } from "./certificates.ts";
import { encodeFrame } from "./frame.ts";
import { certificateUri, helloHeaders, knowsMore, readIdentity, refusals, serverUri, whyRefuseAnswer, whyTooOld } from "./identity.ts";
import type { Neighbours } from "./localpeers.ts";
import type { Acquaintances, Lane, LinkIdentity, RefusalReason } from "./identity.ts";
import { wasIssuedUntil } from "./certificates.ts";

/** Where notes for the operator go; a pino logger fits. */
export interface LinkLog {
  info(details: object, message: string): void;
  warn(details: object, message: string): void;
}

/** What all connections of a node share. */
export type LinkContext = {
  identity: LinkIdentity;
  /** Where this node is reached itself. */
  address: Address;
  readonly known: Acquaintances;
  tls: TlsMaterial | undefined;
  /** Certificates of a node that were made until then count no more. */
  readonly revokedUntilMs: (node: string) => number | undefined;
  /** Who decides on the others of this machine without TLS. */
  readonly neighbours: Neighbours;
  readonly system: System;
  readonly log: LinkLog;
  /** A member was refused for its version, in either direction. */
  readonly tooOld: (why: string) => void;
  readonly hasOldData: () => boolean;
};

export type OutboundHooks = {
  opened(outbound: Outbound, identity: LinkIdentity): void;
  lost(outbound: Outbound): void;
  /** `reachedAt`: the IP address and port at which the peer last answered on this lane. */
  socketFailed(outbound: Outbound, error: Error, reachedAt: Address | undefined): void;
  refused(outbound: Outbound, reason: string, isByPeer: boolean): void;
  drained(outbound: Outbound): void;
};

export type OutboundStats = {
  readonly peer: string;
  readonly lane: Lane;
  readonly state: "idle" | "waiting" | "dialing" | "open" | "renewing" | "closed";
  readonly queuedBytes: number;
  /** Pings in a row without an answer. */
  readonly silentSweeps: number;
  readonly framesSent: number;
  readonly bytesSent: number;
  readonly framesDropped: number;
  readonly dials: number;
};

const SWEEPS_UNTIL_DEAD = 2;
/** From this size on a piece is written as it is, instead of being copied together with its neighbours. */
const APART_MIN_BYTES = 16 * 1024;

export class Outbound {
  readonly peer: PeerAddress;
  readonly lane: Lane;
  /** Of the process at the other end; undefined unless open. */
  identity: LinkIdentity | undefined;
  private readonly context: LinkContext;
  private readonly hooks: OutboundHooks;
  private readonly onDemand: boolean;
  private readonly queueMaxBytes: number;
  private session: ClientHttp2Session | undefined;
  private stream: ClientHttp2Stream | undefined;
  /** What is to take the session's place, and whether frames wait for that (O6). */
  private next: ClientHttp2Session | undefined;
  private isHeld = false;
  /** The certificates with which the last connection was dialled. */
  private shown: TlsMaterial | undefined;
  private timer: Timer | undefined;
  private closed = false;
  /** Where the peer is looked for, and at which of them now (O5). */
  private given: readonly Address[];
  private addresses: readonly Address[];
  private lastKnown: Address | undefined;
  private place = 0;
  private reachedAt: Address | undefined;
  private failures = 0;
  private lastFailures: (string | undefined)[] = []; // by place: each reason is logged once until it changes or the link opens
  private openedAtMs = 0;
  private silentSweeps = 0;
  /** What the peer wants to have signed before it believes this process. */
  private toSign: string | undefined;
  /** A `send` was refused and nobody was told yet that there is room (O4). */
  private starved = false;
  private usedAtMs = 0;
  private pending: Buffer[] = [];
  private pendingBytes = 0;
  private framesSent = 0;
  private bytesSent = 0;
  private framesDropped = 0;
  private dials = 0;

  constructor(context: LinkContext, peer: PeerAddress, lane: Lane, hooks: OutboundHooks) {
    this.context = context;
    this.peer = peer;
    this.given = this.addresses = [peer, ...(peer.also ?? [])];
    this.lane = lane;
    this.hooks = hooks;
    this.onDemand = lane === "snapshot";
    this.queueMaxBytes = this.onDemand ? limits.snapshotQueueMaxBytes : limits.linkQueueMaxBytes;
  }

  /** Opens the connection if it is one that always stands. */
  start(): void {
    if (!this.onDemand) this.dial();
  }

  /** Where the peer is connected or looked for now. */
  get address(): Address {
    return this.addresses[this.place] as Address;
  }

  /**
   * The peer is to be looked for at these addresses from now on. A connection to another one is given up, unless the peer has a newer
   * membership: a node that copies the log passes addresses that its leader has since left.
   */
  lookAt(addresses: readonly [Address, ...Address[]]): void {
    const { address, identity } = this;
    const isSameFirst = isSameAddress(addresses[0], this.given[0] as Address);
    const isGiven = indexIn(addresses, address) >= 0;
    const isWorthTrying = (isGiven && isSameFirst) || (this.lastKnown !== undefined && isSameAddress(this.lastKnown, address));
    const stays = identity === undefined ? isWorthTrying : isGiven || knowsMore(this.context.identity, identity);
    this.given = addresses;
    this.turnTo(stays ? address : addresses[0], "the peer's address changed");
  }

  /** The peer was met and says that it is reached there: that is tried next, unless all goes well where it is looked for. */
  tryAt(address: Address): void {
    if (this.identity !== undefined) return;
    this.lastKnown = address;
    const isFirstTry = this.failures === 0 && this.silentSweeps === 0 && indexIn(this.given, address) < 0;
    this.turnTo(isFirstTry ? this.address : address, "the peer reported a new address");
  }

  /** Makes this the current address. A connection to another one, or an attempt at it, is replaced at once. */
  private turnTo(address: Address, reason: string): void {
    const isOther = !isSameAddress(address, this.address);
    if (isOther) this.drop(reason);
    const all = [...this.given, this.lastKnown ?? address, address];
    this.addresses = all.filter((each, at) => indexIn(all, each) === at);
    this.place = indexIn(this.addresses, address);
    if (isOther && this.timer !== undefined) this.dial();
  }

  /** Dials now, if it is not connected and not at it. */
  dial(): void {
    if (this.closed || this.session !== undefined) return;
    this.timer?.cancel();
    this.timer = undefined;
    this.silentSweeps = 0;
    this.session = this.connect();
    this.greet(this.session);
  }

  private connect(): ClientHttp2Session {
    const { tls } = this.context;
    this.dials++;
    this.shown = tls;
    const session = connectSession(`${tls ? "https" : "http"}://${formatAddress(this.address)}`, {
      createConnection: () => this.connectSocket((reason) => this.fail(session, reason)),
      settings: { enablePush: false, maxHeaderListSize: 16_384 },
      maxHeaderListPairs: 64,
      maxSessionMemory: 2 * Math.ceil(limits.linkQueueMaxBytes / 1e6), // queued data count towards it, and pings fail beyond it
    });
    session.on("error", (error) => this.fail(session, messageOf(error)));
    session.on("goaway", (code) => {
      if (!this.isHeld) this.fail(session, `the peer is leaving (GOAWAY ${code})`);
    });
    session.on("close", () => this.fail(session, "connection closed"));
    session.on("connect", (_, socket) => {
      if (socket instanceof TLSSocket && socket.alpnProtocol !== "h2") this.fail(session, "the peer does not speak HTTP/2");
    });
    return session;
  }

  private greet(session: ClientHttp2Session): void {
    const { identity, tls, address } = this.context;
    const hello = helloHeaders({ identity, lane: this.lane, to: this.peer.id, address });
    const stream = session.request({ ...hello, ...(tls === undefined && this.credentials()) }, { endStream: false });
    this.stream = stream;
    stream.on("error", (error) => this.fail(session, messageOf(error)));
    stream.on("close", () => {
      const isReadToItsEnd = stream.writableEnded && stream.readableEnded;
      if (this.isHeld && !this.closed && this.stream === stream && isReadToItsEnd) this.change();
      else this.fail(session, "stream closed");
    });
    stream.on("response", (headers) => this.answered(session, headers));
    stream.resume();
  }

  /** Without TLS each end may ask the other one to prove that it has the admin token. */
  private credentials(): Record<string, string> {
    const { identity: { node }, neighbours } = this.context;
    const { lane, peer: { id } } = this;
    const proof = neighbours.prove(this.toSign, { from: node, to: id, lane, part: "hello" });
    return { ...neighbours.ask({ from: id, to: node, lane, part: "answer" }), ...proof };
  }

  private whyForeign(session: ClientHttp2Session, headers: IncomingHttpHeaders): RefusalReason | undefined {
    const { identity, neighbours, tls } = this.context;
    if (tls !== undefined || neighbours.isOwn(session.socket)) return undefined;
    const way = { from: this.peer.id, to: identity.node, lane: this.lane, part: "answer" } as const;
    return neighbours.hasProven(headers, way) ? undefined : "foreign_user";
  }

  private connectSocket(failed: (reason: string) => void): Socket {
    const { tls, identity, revokedUntilMs } = this.context;
    const { id } = this.peer;
    const { host, port } = this.address;
    const expected = serverUri(identity.cluster, id);
    const socket = tls
      ? connectTls({
          ...tls,
          host,
          port,
          minVersion: "TLSv1.2",
          ALPNProtocols: ["h2"],
          rejectUnauthorized: true,
          // The chain was verified against the cluster's CA before; the URI says which node it is, wherever it is reached.
          checkServerIdentity(_, certificate) {
            if (wasIssuedUntil(certificate, revokedUntilMs(id))) return new Error("the peer's certificate was revoked");
            const names = certificateUri(certificate.subjectaltname);
            return names === expected ? undefined : new Error(`the peer's certificate is not for ${expected}`);
          },
        })
      : connectTcp({ host, port });
    socket.on("error", (error: Error) => {
      failed(messageOf(error));
      this.hooks.socketFailed(this, error, this.reachedAt);
    });
    return socket;
  }

  private answered(session: ClientHttp2Session, headers: IncomingHttpHeaders & IncomingHttpStatusHeader): void {
    if (this.session !== session) return;
    const answer = readIdentity(headers);
    const isTaken = headers[":status"] === 200;
    const refusal = isTaken
      ? (whyRefuseAnswer(this.context.identity, this.peer.id, answer, this.context.known) ?? this.whyForeign(session, headers))
      : String(headers["pawl-reason"] ?? headers[":status"]);
    if (refusal !== undefined || answer === undefined) {
      const reason = refusal ?? "bad_request";
      const isFirstQuestion = this.toSign === undefined;
      this.toSign = this.context.neighbours.askedIn(headers);
      const passes = reason === "unconfirmed_node" || (this.toSign !== undefined && isFirstQuestion);
      const told = isTaken ? `refused the answer from ${this.peer.id}: ${reason}` : this.refusalBy(reason, headers["pawl-first-at"]);
      if (passes) this.fail(session, "the peer is verifying this node's identity");
      else this.fail(session, `refused: ${reason}`, told);
      this.hooks.refused(this, reason, !isTaken);
      return;
    }
    const tooOld = whyTooOld(answer, this.context.hasOldData());
    if (tooOld !== undefined) {
      this.fail(session, "refused: too old", tooOld);
      return this.context.tooOld(tooOld);
    }
    this.identity = answer;
    this.lastKnown = this.address;
    this.reachedAt = { host: session.socket.remoteAddress ?? "", port: this.address.port };
    this.lastFailures = [];
    this.silentSweeps = 0;
    this.openedAtMs = this.context.system.monotonicMs();
    this.isHeld = false;
    this.flush();
    this.hooks.opened(this, answer);
    this.tellDrained();
    if (this.shown !== this.context.tls) this.renew();
  }

  /** `firstAt`: from where the process is connected that was there first. */
  private refusalBy(reason: string, firstAt: string | string[] | undefined): string {
    const known = reason in refusals ? refusals[reason as RefusalReason] : undefined;
    const where = typeof firstAt === "string" && isIP(firstAt) !== 0 ? ` (connected from ${firstAt})` : "";
    return `${this.peer.id} refused this node: ${known === undefined ? reason : `${known.says}${where}; ${known.next}`}`;
  }

  /** Queues a message; false if not connected (O1) or full (O2). What is queued in one turn leaves together. */
  send(message: readonly unknown[]): boolean {
    this.usedAtMs = this.context.system.monotonicMs();
    const pieces = this.identity === undefined ? undefined : encodeFrame(message);
    const bytes = pieces?.reduce((sum, piece) => sum + piece.length, 0) ?? 0;
    if (pieces === undefined || this.queuedBytes + Math.min(bytes, this.queueMaxBytes / 2) > this.queueMaxBytes) {
      this.framesDropped++;
      this.starved = true;
      if (this.onDemand && this.timer === undefined) this.dial();
      return false;
    }
    this.framesSent++;
    this.bytesSent += bytes;
    this.pendingBytes += bytes;
    if (this.pending.length === 0) queueMicrotask(() => this.flush());
    this.pending.push(...pieces);
    return true;
  }

  private flush(): void {
    const { pending, stream } = this;
    if (stream === undefined || this.isHeld || pending.length === 0) return;
    this.pending = [];
    this.pendingBytes = 0;
    stream.cork();
    for (const part of joined(pending)) stream.write(part, () => this.stream === stream && !stream.closed && this.tellDrained());
    stream.uncork();
  }

  private tellDrained(): void {
    if (!this.starved || this.identity === undefined || this.queuedBytes > this.queueMaxBytes / 2) return;
    this.starved = false;
    this.hooks.drained(this);
  }

  get queuedBytes(): number {
    return this.pendingBytes + (this.stream?.writableLength ?? 0);
  }

  /** Called every limits.linkSilenceMaxMs / 3: pings, and gives up a connection that stays silent (an attempt at one too) or unused. */
  sweep(): void {
    const session = this.session;
    if (session === undefined) return;
    if (this.silentSweeps >= SWEEPS_UNTIL_DEAD) return this.fail(session, "the peer stopped responding");
    this.silentSweeps++;
    if (this.identity === undefined) return;
    const unusedMs = this.context.system.monotonicMs() - this.usedAtMs;
    if (this.onDemand && this.queuedBytes === 0 && unusedMs >= limits.linkIdleMaxMs) return this.rest();
    session.ping((error) => {
      if (error === null && this.session === session) this.silentSweeps = 0;
    });
  }

  /** Closes a connection that nobody uses. What hangs in it then is cut off by the other side's sweep. */
  private rest(): void {
    const { session, stream } = this;
    this.forget();
    stream?.end();
    session?.close();
  }

  /** The peer was met as `incarnation`: a connection to an older process is given up, and a wait is cut short. */
  meet(incarnation: number): void {
    if (this.identity !== undefined && this.identity.incarnation < incarnation) this.drop("the peer has restarted");
    if (!this.onDemand || this.starved) this.dial();
  }

  /** Exchanges the connection for another one, with the certificates of now (O6). Tried again while the peer does not take it. */
  renew(): void {
    if (this.session === undefined || this.closed || this.next !== undefined) return;
    if (this.identity === undefined) return this.drop("its certificates were replaced");
    const next = this.connect();
    this.next = next;
    // Settings come once the peer has accepted this node's certificate.
    next.once("remoteSettings", () => {
      if (this.next !== next || this.isHeld) return;
      this.flush();
      this.isHeld = true;
      this.stream?.end();
    });
  }

  /** The peer has read all that was sent to it. */
  private change(): void {
    const before = this.session;
    this.session = this.next ?? this.connect();
    this.next = undefined;
    this.greet(this.session);
    before?.destroy();
  }

  /** Gives up a connection that stands since `atMs` or longer. */
  dropSince(atMs: number, reason: string): void {
    if (this.identity !== undefined && this.openedAtMs <= atMs) this.drop(reason);
  }

  /** Gives up the connection, if there is one; another one is dialled later. */
  drop(reason: string): void {
    if (this.session !== undefined) this.fail(this.session, reason);
  }

  /** Leaves the session (O3). The operator is told each reason once, as `refusal` where there is one. */
  private fail(session: ClientHttp2Session, reason: string, refusal?: string): void {
    if (this.next === session) return this.renewLater(session, reason);
    if (this.session !== session) return;
    const { identity, context } = this;
    this.forget();
    session.destroy();
    if (identity !== undefined) {
      // A connection that breaks at once, again and again, must not be dialled at the shortest interval for ever.
      if (context.system.monotonicMs() - this.openedAtMs >= limits.linkReconnectMaxMs) this.failures = 0;
    }
    if (reason !== this.lastFailures[this.place]) this.note(reason, refusal, identity === undefined ? "cannot link" : "link lost");
    this.lastFailures[this.place] = reason;
    if (identity === undefined) this.place = (this.place + 1) % this.addresses.length;
    this.redialLater();
    if (identity !== undefined) this.hooks.lost(this);
  }

  /** The connection that stands is kept. */
  private renewLater(next: ClientHttp2Session, reason: string): void {
    const { session, context } = this;
    this.next = undefined;
    next.destroy();
    if (this.isHeld) return; // another one is dialled when the old one is through
    context.log.info({ peer: this.peer.id, lane: this.lane, reason }, "cannot renew a link yet");
    context.system.after(limits.linkReconnectMaxMs, () => {
      if (this.session === session) this.renew();
    });
  }

  private note(reason: string, refusal: string | undefined, what: string): void {
    const { log } = this.context;
    const details = { peer: this.peer.id, lane: this.lane, reason };
    if (refusal === undefined) log.info(details, what);
    else if (this.lane === "control") log.warn(details, refusal); // the other lanes are refused for the same reason
  }

  private forget(): void {
    const { next } = this;
    this.next = undefined;
    next?.destroy();
    this.isHeld = false;
    this.session = undefined;
    this.stream = undefined;
    this.identity = undefined;
    this.silentSweeps = 0;
    this.pending = [];
    this.pendingBytes = 0;
  }

  private redialLater(): void {
    if (this.closed || (this.onDemand && !this.starved)) return;
    this.failures++;
    const { linkReconnectMinMs: shortestMs, linkReconnectMaxMs } = limits;
    const longestMs = Math.min(linkReconnectMaxMs, shortestMs * 2 ** Math.min(this.failures, 30));
    const delayMs = shortestMs + (longestMs - shortestMs) * this.context.system.random();
    this.timer = this.context.system.after(delayMs, () => this.dial());
  }

  /** Sends what is queued, then closes; cut off after limits.linkCloseMaxMs. */
  close(): Promise<void> {
    const { session, stream } = this;
    this.closed = true;
    this.timer?.cancel();
    if (session === undefined || stream === undefined || this.identity === undefined) {
      this.drop("closing");
      return Promise.resolve();
    }
    this.flush();
    return new Promise((resolve) => {
      const cut = this.context.system.after(limits.linkCloseMaxMs, () => session.destroy());
      session.once("close", () => {
        cut.cancel();
        resolve();
      });
      stream.end();
      session.close();
    });
  }

  stats(): OutboundStats {
    const { lane, queuedBytes, silentSweeps, framesSent, bytesSent, framesDropped, dials } = this;
    return { peer: this.peer.id, lane, state: this.state, queuedBytes, silentSweeps, framesSent, bytesSent, framesDropped, dials };
  }

  private get state(): OutboundStats["state"] {
    if (this.closed) return "closed";
    if (this.next !== undefined || this.isHeld) return "renewing";
    if (this.identity !== undefined) return "open";
    if (this.session !== undefined) return "dialing";
    return this.timer === undefined ? "idle" : "waiting";
  }
}

function indexIn(addresses: readonly Address[], address: Address): number {
  return addresses.findIndex((each) => isSameAddress(each, address));
}

/** Small neighbours as one buffer: many small writes cost more than their copies, and a large copy more than a write. */
function joined(pieces: readonly Buffer[]): Buffer[] {
  const parts: Buffer[] = [];
  let small: Buffer[] = [];
  const close = (): void => {
    if (small.length > 0) parts.push(small.length === 1 ? (small[0] as Buffer) : Buffer.concat(small));
    small = [];
  };
  for (const piece of pieces) {
    if (piece.length < APART_MIN_BYTES) {
      small.push(piece);
      continue;
    }
    close();
    parts.push(piece);
  }
  close();
  return parts;
}
