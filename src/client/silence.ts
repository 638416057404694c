// Tells a silent member from a slow call. When a response is overdue, its address gets a few cheap requests. Each response names its
// member, so behind a load balancer the check passes only if every member that was seen there answers. A member counts as silent only if
// another one does answer, because otherwise there is nowhere better to go.

import { CALL_HEADER, COPIES_HEADER } from "../base/call-copies.ts";
import { silenceLimits } from "../limits/silence.ts";
import type { System, Timer } from "../system.ts";
import type { Renewal } from "./renewable.ts";
import type { StandingCall, Transport, TransportResponse } from "./transport.ts";
import { LEADER_HEADER } from "../protocol/stream.ts";

const { tickMs, overdueMs, checkMs, checksMin, checksMax, avoidMs, copiesMax, copyEarnedMs } = silenceLimits;

/** Any valid token may read this, and a member answers it without the leader. */
export const CHECK_PATH = "/api/v1/auth/me";

/** An address that has just answered. It is the silent member's own if that is a load balancer's. */
export type Alternative = { readonly server: string; readonly takesCopies: boolean };

/** A request that waits for its response. */
export type Watched = {
  readonly server: string;
  ageMs: number;
  checkAtMs: number;
  /** Set once its member may be silent. From then on, `leave` is called at every tick. */
  alternative: Alternative | undefined;
  leave(alternative: Alternative): void;
  readonly standing: StandingCall | undefined;
  /** How many interim replies it had at the last tick. */
  replies: number;
};

type Check = {
  readonly server: string;
  readonly stop: AbortController;
  readonly heard: Set<string>;
  ageMs: number;
  sent: number;
  answered: number;
  pending: number;
  asksOthers: boolean;
  alternative?: Alternative;
};

type WatchOptions = { readonly servers: readonly string[]; readonly token: string; readonly transport: Transport; readonly system: System };

const watches = new WeakMap<Renewal, SilenceWatch>();

/** The callers of one transport share a watch. A transport without connections has none. */
export function watchOf(options: WatchOptions): SilenceWatch | undefined {
  const { renewal } = options.transport;
  if (renewal === undefined) return undefined;
  if (!watches.has(renewal)) watches.set(renewal, new SilenceWatch(options, renewal));
  return watches.get(renewal);
}

export class SilenceWatch {
  readonly leader: LeaderSearch;
  private readonly options: WatchOptions;
  private readonly renewal: Renewal;
  private readonly watched = new Set<Watched>();
  private readonly members = new Map<string, Set<string>>();
  private readonly checks = new Map<string, Check>();
  private timer: Timer | undefined;
  private balancedChecks = 0;
  private renewedAtMs = Number.NEGATIVE_INFINITY;
  /** When the budget of copies will be full again. */
  private fullAtMs = Number.NEGATIVE_INFINITY;

  constructor(options: WatchOptions, renewal: Renewal) {
    this.options = options;
    this.renewal = renewal;
    this.leader = new LeaderSearch(options, CHECK_PATH);
  }

  add(server: string, waitMs: number, leave: Watched["leave"], standing?: StandingCall): Watched {
    const request = { server, ageMs: 0, checkAtMs: waitMs + overdueMs, alternative: undefined, leave, standing, replies: 0 };
    this.watched.add(request);
    this.schedule();
    return request;
  }

  remove(request: Watched): void {
    this.watched.delete(request);
    if (this.watched.size > 0) return;
    if (this.checks.size > 0) for (const check of this.checks.values()) this.end(check);
    // A timer for each call would be costly. One that doesn't keep the process alive can stay for the next call.
    if (this.timer?.unref !== undefined) return;
    this.timer?.cancel();
    this.timer = undefined;
  }

  heard(server: string, response: TransportResponse, interimReplies = 0): void {
    this.renewal.silences.delete(server);
    this.leader.heard(server, response, 1 + interimReplies);
    const member = response.header("pawl-node");
    if (member === undefined) return;
    const members = this.membersAt(server);
    if (members.size < silenceLimits.membersPerAddressMax) members.add(member);
    this.checks.get(server)?.heard.add(member);
  }

  /** A request got no response. Those that fail together renew the connections only once. */
  failed(server: string, sentAtMs: number, waitMs: number, maybeSent: boolean): void {
    const nowMs = this.options.system.monotonicMs();
    const wasSilent = nowMs - sentAtMs >= waitMs + overdueMs + checkMs;
    if (wasSilent) this.avoid(server);
    if ((maybeSent || wasSilent) && sentAtMs >= this.renewedAtMs) this.renew(false);
  }

  /** The first turn, from this one on, whose server hasn't been silent lately. */
  firstHeard(turn: number): number {
    const { silences } = this.renewal;
    if (silences.size === 0) return turn;
    const { servers, system } = this.options;
    const isHeard = (server: string): boolean => Math.abs(system.wallMs() - (silences.get(server) ?? Infinity)) >= avoidMs;
    const step = servers.findIndex((_, ahead) => isHeard(servers[(turn + ahead) % servers.length] as string));
    return turn + Math.max(0, step);
  }

  /** Takes one copy from the budget, if it has any. */
  mayCopy(): boolean {
    const nowMs = this.options.system.monotonicMs();
    const fullAtMs = Math.max(this.fullAtMs, nowMs) + copyEarnedMs;
    if (fullAtMs - nowMs > copiesMax * copyEarnedMs) return false;
    this.fullAtMs = fullAtMs;
    return true;
  }

  private membersAt(server: string): Set<string> {
    if (!this.members.has(server)) this.members.set(server, new Set());
    return this.members.get(server) as Set<string>;
  }

  private avoid(server: string): void {
    const { silences } = this.renewal;
    if (silences.size >= silenceLimits.addressesMax) silences.clear();
    silences.set(server, this.options.system.wallMs());
  }

  private renew(keepsChecked: boolean): void {
    this.renewedAtMs = this.options.system.monotonicMs();
    this.renewal.renew(keepsChecked);
  }

  private schedule(): void {
    if (this.timer !== undefined || this.watched.size === 0) return;
    const { system } = this.options;
    const sinceMs = system.monotonicMs();
    this.timer = system.after(tickMs, () => {
      this.timer = undefined;
      this.tick(Math.min(Math.max(system.monotonicMs() - sinceMs, tickMs), 2 * tickMs));
      this.schedule();
    });
    this.timer.unref?.();
  }

  private tick(passedMs: number): void {
    for (const request of this.watched) {
      request.ageMs += passedMs;
      const { standing } = request;
      if (standing === undefined || standing.replies === request.replies) continue;
      request.replies = standing.replies;
      request.checkAtMs = request.ageMs + standing.quietMs + overdueMs;
    }
    for (const check of this.checks.values()) {
      check.ageMs += passedMs;
      this.judge(check);
    }
    for (const { server, ageMs, checkAtMs, alternative } of this.watched) {
      if (alternative === undefined && ageMs >= checkAtMs && !this.checks.has(server)) this.begin(server);
    }
    this.leaveSilent();
  }

  /** Behind a load balancer, a young request may be on its way to a healthy member. */
  private leaveSilent(): void {
    for (const request of this.watched) if (request.alternative && request.ageMs >= overdueMs) request.leave(request.alternative);
  }

  private begin(server: string): void {
    const stop = new AbortController();
    const check = { server, stop, heard: new Set<string>(), ageMs: 0, sent: 0, answered: 0, pending: 0, asksOthers: false };
    this.checks.set(server, check);
    this.askOwn(check, this.membersAt(server).size > 1 ? this.balancedCount() : checksMin);
  }

  /** No fixed number is safe: behind a round-robin proxy, it could put every copy in step with the silent member. */
  private balancedCount(): number {
    return checksMax - (this.balancedChecks++ % 2);
  }

  /** Sends them at once, so that each takes another connection. */
  private askOwn(check: Check, count: number): void {
    check.sent = check.pending = count;
    for (let sent = 0; sent < count; sent++) {
      void this.ask(check, check.server).then((isAnswered) => {
        check.pending--;
        if (isAnswered) check.answered++;
        this.judge(check);
      });
    }
  }

  private async ask(check: Check, server: string): Promise<boolean> {
    const { transport, token } = this.options;
    const headers = { authorization: `Bearer ${token}`, [CALL_HEADER]: "check" };
    try {
      const response = await transport.send({ server, method: "GET", path: CHECK_PATH, headers, signal: check.stop.signal, isCheck: true });
      this.heard(server, response);
      for await (const _ of response.body) check.stop.signal.throwIfAborted();
      const isMember = response.status === 200 && response.header("pawl-node") !== undefined;
      if (isMember) check.alternative ??= { server, takesCopies: response.header(COPIES_HEADER) === "1" };
      return true;
    } catch {
      return false;
    }
  }

  private judge(check: Check): void {
    if (check.stop.signal.aborted) return;
    const { server, heard, pending, ageMs, alternative } = check;
    const members = this.membersAt(server);
    const isBalanced = members.size > 1;
    if (isBalanced && pending === 0 && check.sent === checksMin) return this.askOwn(check, this.balancedCount());
    const haveAllAnswered = check.answered + heard.size > 0 && [...members].every((member) => heard.has(member));
    // At first, one answer can't tell whether the address leads to other members too.
    const isPassed = haveAllAnswered && (pending === 0 || (!isBalanced && ageMs >= checkMs));
    if (isPassed || ageMs >= 2 * checkMs) return this.end(check);
    if (ageMs < checkMs) return;
    if (alternative !== undefined) return this.condemn(check, alternative);
    if (check.asksOthers) return;
    check.asksOthers = true;
    for (const other of this.options.servers) if (other !== server) void this.ask(check, other).then(() => this.judge(check));
  }

  private end(check: Check): void {
    check.stop.abort();
    this.checks.delete(check.server);
    for (const request of this.watched) {
      if (request.server === check.server) request.checkAtMs = Math.max(request.checkAtMs, request.ageMs + overdueMs);
    }
  }

  private condemn(check: Check, alternative: Alternative): void {
    const { server, heard } = check;
    this.end(check);
    this.members.set(server, heard);
    if (alternative.server !== server) this.avoid(server);
    this.renew(true);
    for (const request of this.watched) if (request.server === server) request.alternative = alternative;
    this.leaveSilent();
  }
}

// Finds out which of the given addresses leads, because a follower adds two hops to every change. It never learns another address.

type SearchOptions = {
  readonly servers: readonly string[];
  readonly token: string;
  readonly transport: Transport;
  readonly system: System;
};

class LeaderSearch {
  /** A new object for each find, so that a caller moves only once, and can leave that address like any other. */
  found: { readonly server: string } | undefined;
  private readonly options: SearchOptions;
  private readonly path: string;
  private followerResponses = 0;
  private searchedAtMs = Number.NEGATIVE_INFINITY;

  /** Every member answers a GET of `path` by itself. */
  constructor(options: SearchOptions, path: string) {
    this.options = options;
    this.path = path;
  }

  /** Only a follower's response names the leader. */
  heard(server: string, response: TransportResponse, replies: number): void {
    const leader = response.header(LEADER_HEADER);
    if (leader === undefined || (this.followerResponses += replies) < silenceLimits.followerResponsesMax) return;
    const nowMs = this.options.system.monotonicMs();
    if (nowMs - this.searchedAtMs < silenceLimits.leaderSearchEveryMs) return;
    [this.followerResponses, this.searchedAtMs] = [0, nowMs];
    for (const other of this.options.servers) if (other !== server) this.ask(other, leader).catch(() => undefined);
  }

  private async ask(server: string, leader: string): Promise<void> {
    const { transport, token, system } = this.options;
    const stop = new AbortController();
    const timer = system.after(silenceLimits.checkMs, () => stop.abort());
    try {
      const headers = { authorization: `Bearer ${token}` };
      const response = await transport.send({ server, method: "GET", path: this.path, headers, signal: stop.signal, isCheck: true });
      for await (const _ of response.body) stop.signal.throwIfAborted();
      if (response.header("pawl-node") === leader) this.found = { server };
    } finally {
      timer.cancel();
    }
  }
}
