// The health messages between members. Each member sends its settings, free disk space and links to all others, so a new leader already has
// them. Followers ask the leader for its judgement, so every member gives the same answer.

import type { DiskOutlook } from "../../base/freespace.ts";
import { isObject, orElse } from "../../base/values.ts";
import { isStrained } from "../../jobs/health/bottlenecks.ts";
import type { HealthReport, NodeSettings } from "../../jobs/health/facts.ts";
import type { MemberLoad } from "../../jobs/health/load.ts";
import { eventCode } from "../../jobs/tables/eventlog.ts";
import { limits } from "../../limits.ts";
import { healthLimits } from "../../limits/health.ts";
import type { LinkIdentity } from "../../net/identity.ts";
import type { System } from "../../system.ts";
import type { Assembled } from "../assemble.ts";
import type { CoreOptions } from "../port.ts";
import type { HealthSources } from "./monitor.ts";
import { loadLimits } from "../../limits/load.ts";

const VITALS = "vitals";
const VITALS_REQUEST = "vitals?";
const REQUEST = "health?";
const RESPONSE = "health!";

type ExchangeParts = {
  readonly options: Pick<CoreOptions, "node" | "version" | "settings" | "heldVersion">;
  readonly system: System;
  /** Undefined while the state is loading. */
  core(): Assembled | undefined;
  send(to: string, message: readonly unknown[]): boolean;
};

type Vitals = {
  readonly settings?: NodeSettings | undefined;
  readonly disk?: DiskOutlook | undefined;
  readonly heldVersion?: number | undefined;
  /** The members that it can send to. */
  readonly links?: readonly string[] | undefined;
  /** Only while it is strained. */
  readonly load?: MemberLoad | undefined;
};
type Peer = {
  readonly version: string;
  readonly upAtMs: number;
  /** When its vitals last dropped each link. */
  readonly unlinkedAtMs: Map<string, number>;
  vitals?: Vitals;
  /** A digest of the vitals that it was last sent. */
  sent?: string | undefined;
};
/** "declined" means that the member answered, but isn't ready to lead. */
type Reply = HealthReport | "declined" | "silent";
type Request = { readonly to: string; readonly number: number; readonly reply: Promise<Reply>; readonly settle: (reply: Reply) => void };

export class HealthExchange implements HealthSources {
  fingerprints: readonly string[] = [];
  private readonly parts: ExchangeParts;
  private readonly peers = new Map<string, Peer>();
  /** A member's hold outlasts its link, because removing a member that is down would release it. */
  private readonly holds = new Map<string, number | undefined>();
  private readonly watch = new LoadWatch();
  private disk: DiskOutlook | undefined;
  private request: Request | undefined;
  private requests = 0;

  constructor(parts: ExchangeParts) {
    this.parts = parts;
  }

  versionOf(id: string): string | undefined {
    return id === this.parts.options.node ? this.parts.options.version : this.peers.get(id)?.version;
  }

  diskOf(id: string): DiskOutlook | undefined {
    return id === this.parts.options.node ? this.disk : this.peers.get(id)?.vitals?.disk;
  }

  loadOf(id: string): MemberLoad | undefined {
    return id === this.parts.options.node ? this.watch.load : this.peers.get(id)?.vitals?.load;
  }

  settingsOf(id: string): NodeSettings | undefined {
    return id === this.parts.options.node ? this.parts.options.settings : this.peers.get(id)?.vitals?.settings;
  }

  heldVersionOf(id: string): number | undefined {
    return id === this.parts.options.node ? this.parts.options.heldVersion : this.holds.get(id);
  }

  unlinkedFrom(id: string, others: readonly string[]): readonly string[] | undefined {
    const peer = this.peers.get(id);
    const links = peer?.vitals?.links;
    if (peer === undefined || links === undefined) return undefined;
    const settledMs = this.parts.system.monotonicMs() - healthLimits.linkGraceMs;
    const sinceMs = (other: string): number => Math.max(peer.upAtMs, peer.unlinkedAtMs.get(other) ?? 0, this.peers.get(other)?.upAtMs ?? 0);
    return others.filter((other) => other !== id && !links.includes(other) && sinceMs(other) <= settledMs);
  }

  up(id: string, { version }: LinkIdentity): void {
    this.peers.set(id, { version, upAtMs: this.parts.system.monotonicMs(), unlinkedAtMs: new Map() });
    this.share();
  }

  down(id: string): void {
    this.peers.delete(id);
    if (this.request?.to === id) this.request.settle("silent");
    this.share();
  }

  measured({ bytes, inodes, ...rest }: DiskOutlook): void {
    // JSON has no Infinity.
    this.disk = { bytes: Math.min(bytes, Number.MAX_SAFE_INTEGER), inodes: Math.min(inodes, Number.MAX_SAFE_INTEGER), ...rest };
    this.share();
  }

  /** Takes the two threads' busy times so far. */
  worked(schedulerBusyMs: number, apiBusyMs: number): void {
    const core = this.parts.core();
    if (core === undefined) return;
    const { logWrite, commit } = core.timings;
    const log = { writes: logWrite.count, writeMs: logWrite.sumMs, commits: commit.count, commitMs: commit.sumMs };
    const starts = core.replica.state.events.counts[eventCode["execution.started"]] as number;
    this.watch.add({ atMs: this.parts.system.monotonicMs(), schedulerBusyMs, apiBusyMs, ...log, starts });
  }

  private get strain(): MemberLoad | undefined {
    const { load } = this.watch;
    return load !== undefined && isStrained(load) ? load : undefined;
  }

  /** Also asks for missing vitals, since the two directions of a link don't come up together. */
  private share(): void {
    const { disk, parts } = this;
    if (this.peers.size === 0) return;
    // Ignore small changes, so that idle members don't wake each other.
    const digest = JSON.stringify([disk?.bytes.toPrecision(3), disk?.inodes.toPrecision(3), this.links, disk?.forecast, this.strain]);
    for (const [id, peer] of this.peers) {
      if (peer.vitals === undefined) parts.send(id, [VITALS_REQUEST]);
      if (peer.sent !== digest && this.sendVitals(id)) peer.sent = digest;
    }
  }

  private get links(): readonly string[] | undefined {
    return this.parts.core() !== undefined ? [...this.peers.keys()] : undefined;
  }

  private sendVitals(to: string): boolean {
    const { settings, heldVersion } = this.parts.options;
    const vitals: Vitals = { disk: this.disk, settings, heldVersion, links: this.links, load: this.strain };
    return this.parts.send(to, [VITALS, JSON.stringify(vitals)]);
  }

  private heard(from: string, peer: Peer, vitals: Vitals): void {
    const dropped = peer.vitals?.links?.filter((id) => vitals.links?.includes(id) !== true) ?? [];
    for (const id of dropped) peer.unlinkedAtMs.set(id, this.parts.system.monotonicMs());
    peer.vitals = vitals;
    this.holds.set(from, vitals.heldVersion);
  }

  /** Returns the leader's report, or this node's own if the leader gives none. */
  async report(core: Assembled, mayRetry = true): Promise<HealthReport> {
    const { replica, health } = core;
    const { leader = "" } = replica.raft.status();
    const reply = replica.hasMajority && this.peers.has(leader) ? await this.ask(leader) : "declined";
    if (typeof reply === "object") return reply;
    if (mayRetry && leader !== (replica.raft.status().leader ?? "")) return this.report(core, false);
    await health.secrets.refresh();
    return health.report(reply === "silent" ? leader : undefined);
  }

  /** Concurrent callers share one request. */
  private ask(to: string): Promise<Reply> {
    if (this.request?.to === to) return this.request.reply;
    const number = ++this.requests;
    const { promise: reply, resolve } = Promise.withResolvers<Reply>();
    const timer = this.parts.system.after(limits.noQuorumPatienceMs, () => settle("silent"));
    const settle = (result: Reply): void => {
      timer.cancel();
      if (this.request?.number === number) this.request = undefined;
      resolve(result);
    };
    this.request?.settle("declined");
    this.request = { to, number, reply, settle };
    if (!this.parts.send(to, [REQUEST, "", number])) settle("silent");
    return reply;
  }

  private async answer(to: string, number: unknown): Promise<void> {
    await this.parts.core()?.health.secrets.refresh();
    const core = this.parts.core();
    try {
      const report = core?.replica.raft.status().role === "leader" ? core.health.report() : null;
      this.parts.send(to, [RESPONSE, JSON.stringify(report), number]);
    } catch (error) {
      core?.replica.fail(error);
    }
  }

  /** Handles a peer's message, or returns false if it isn't about health. */
  take(from: string, [kind, text, number]: readonly unknown[]): boolean {
    if (kind !== VITALS && kind !== VITALS_REQUEST && kind !== REQUEST && kind !== RESPONSE) return false;
    const peer = this.peers.get(from);
    if (peer === undefined) return true;
    const body: unknown = typeof text === "string" && text !== "" ? orElse(() => JSON.parse(text), undefined) : undefined;
    if (kind === VITALS_REQUEST) this.sendVitals(from);
    if (kind === VITALS && isObject(body)) this.heard(from, peer, body as Vitals);
    if (kind === REQUEST) void this.answer(from, number);
    if (kind === RESPONSE && this.request?.to === from && this.request.number === number) {
      this.request.settle(isObject(body) ? (body as HealthReport) : "declined");
    }
    return true;
  }
}

// Keeps the last few readings of a member's counters, and turns them into its recent load.

/** Totals since the process began. */
export type LoadSample = Readonly<
  Record<"atMs" | "schedulerBusyMs" | "apiBusyMs" | "writes" | "writeMs" | "commits" | "commitMs" | "starts", number>
>;

export class LoadWatch {
  private samples: readonly LoadSample[] = [];

  add(sample: LoadSample): void {
    const first = this.samples.findLastIndex(({ atMs }) => sample.atMs - atMs >= loadLimits.windowMs);
    this.samples = [...this.samples.slice(Math.max(0, first)), sample].slice(-loadLimits.samplesMax);
  }

  /** Undefined until there are two samples. */
  get load(): MemberLoad | undefined {
    const [first, last] = [this.samples[0], this.samples.at(-1)];
    if (first === undefined || last === undefined || last.atMs <= first.atMs) return undefined;
    // A snapshot resets the count of starts.
    const growth = (name: keyof LoadSample): number => Math.max(0, last[name] - first[name]);
    const shareOf = (name: keyof LoadSample): number => Math.min(1, growth(name) / growth("atMs"));
    const before = this.samples.at(-2) ?? first;
    return {
      schedulerBusy: shareOf("schedulerBusyMs"),
      schedulerBusyNow: (last.schedulerBusyMs - before.schedulerBusyMs) / Math.max(1, last.atMs - before.atMs),
      apiBusy: shareOf("apiBusyMs"),
      logBusy: shareOf("writeMs"),
      writeMs: growth("writeMs") / Math.max(1, growth("writes")),
      commitMs: growth("commitMs") / Math.max(1, growth("commits")),
      commitsPerSecond: (1_000 * growth("commits")) / growth("atMs"),
      startsPerSecond: (1_000 * growth("starts")) / growth("atMs"),
    };
  }
}
