// Finds out which bodies and records each member lacks. The leader keeps asking, for health and removals. Any member asks for an operator.
// - A member answers only once it has applied what the asker had, so its report covers every body that the asker knows of.
// - A report is as of the member's last checkpoint, and its age counts from the question. So it never says more than is true.
// - A member with a damaged file counts as silent until it knows what it has lost: it is no copy, and nothing is given up without it.

import { PawlError } from "../../base/errors.ts";
import type { Ranges } from "../../base/ranges.ts";
import { holdersView, judgeHolders, lostRecords, neededOf, type HolderReports } from "../../jobs/health/holders.ts";
import { spanText, type HoldersView } from "../../jobs/health/holders-view.ts";
import { bodiesIncomplete } from "../../jobs/views/bodies.ts";
import { limits } from "../../limits.ts";
import { incomplete as recordsIncomplete } from "../../storage/history/historyholes.ts";
import type { BodyFrame, HoldingsReport } from "./frames.ts";
import { membersOf, type BodyParts } from "./parts.ts";

type Poll = Extract<BodyFrame, { kind: "poll" }>;

function isWhole(report: HoldingsReport | undefined): boolean {
  const { records = [], isRepairing = false } = report?.damage ?? {};
  return report?.missing.length === 0 && records.length === 0 && !isRepairing;
}

export class Holdings {
  private readonly parts: BodyParts;
  private readonly reports = new Map<string, HoldingsReport>();
  /** The oldest unanswered poll of each member. A newer one would keep a member that lags from ever answering. */
  private readonly polls = new Map<string, Poll>();
  private readonly waiting = new Set<() => void>();
  private askedAtMs = Number.NEGATIVE_INFINITY;

  constructor(parts: BodyParts) {
    this.parts = parts;
  }

  take(from: string, frame: Extract<BodyFrame, { kind: "poll" | "report" }>): void {
    if (frame.kind === "poll") return void this.polls.set(from, this.polls.get(from) ?? frame);
    if (frame.atMs >= (this.reports.get(from)?.atMs ?? 0) && frame.atMs <= this.askedAtMs) this.reports.set(from, frame);
    for (const check of this.waiting) check();
  }

  tick(nowMs: number): void {
    const { state, raft } = this.parts;
    for (const [peer, { index, atMs }] of this.polls) {
      if (state.appliedIndex < index) continue;
      this.polls.delete(peer);
      const { missing, damage } = this.own();
      this.parts.send(peer, { kind: "report", atMs, missing, damage });
    }
    if (nowMs < this.askedAtMs + limits.holdingsAskMs || this.hasNothingToAsk || raft.status().role !== "leader") return;
    const isCalm = membersOf(this.parts).every((id) => id === this.parts.self || isWhole(this.reports.get(id)));
    if (!isCalm || nowMs >= this.askedAtMs + limits.holdingsCalmMs) this.ask(nowMs);
  }

  private own(): Required<HoldingsReport> {
    const { store, history } = this.parts;
    const isRepairing = store.damagedSegments().length > 0 || (store.damage.found > 0 && !history.knowsHoles);
    return {
      atMs: Infinity,
      missing: store.durable.missing,
      damage: { records: history.knowsHoles ? history.holes.all : [], isRepairing },
    };
  }

  /** Records can be lost only if this node lacks them too. */
  private get hasNothingToAsk(): boolean {
    const { state } = this.parts;
    return state.segments.size === 0 && isWhole(this.own());
  }

  private ask(nowMs: number): void {
    const { self, state } = this.parts;
    const members = membersOf(this.parts);
    this.askedAtMs = Math.ceil(nowMs);
    for (const id of this.reports.keys()) if (!members.includes(id)) this.reports.delete(id);
    for (const id of members) if (id !== self) this.parts.send(id, { kind: "poll", index: state.appliedIndex, atMs: this.askedAtMs });
  }

  /** By the reports that were asked for since then. */
  reported(sinceMs: number = this.parts.system.monotonicMs() - 2 * limits.holdingsCalmMs): HolderReports {
    const { self, raft } = this.parts;
    const [missing, records, repairing] = [new Map<string, Ranges>(), new Map<string, Ranges>(), [] as string[]];
    for (const [id, report] of [...this.reports, [self, this.own()] as const]) {
      if (report.atMs < sinceMs) continue;
      if (report.damage?.isRepairing === true) repairing.push(id);
      else missing.set(id, report.missing);
      if (report.damage?.isRepairing === false) records.set(id, report.damage.records);
    }
    return {
      members: membersOf(this.parts),
      voters: [...new Set(raft.membership().membership.voters.flat())],
      missing,
      records,
      repairing,
    };
  }

  /** Whether every member lacks some of the same ones. It asks without waiting, so a follower knows only from the caller's next try. */
  hasLost(what: "bodies" | "records"): boolean {
    const { state, system } = this.parts;
    if (this.hasNothingToAsk) return false;
    const nowMs = system.monotonicMs();
    if (nowMs >= this.askedAtMs + limits.holdingsAskMs) this.ask(nowMs);
    const reports = this.reported();
    return what === "bodies" ? judgeHolders(state, reports).lost !== undefined : lostRecords(state, reports).length > 0;
  }

  /** Throws a read's error, but without the advice to wait if there is no copy to wait for. */
  readonly explain = (error: unknown): never => {
    if (!(error instanceof PawlError) || error.code !== "history_incomplete") throw error;
    const isOfBodies = error.message === bodiesIncomplete().message;
    if ((!isOfBodies && error.message !== recordsIncomplete().message) || !this.hasLost(isOfBodies ? "bodies" : "records")) throw error;
    const what = isOfBodies ? "the payloads and results of some finished jobs" : "the history of some finished runs";
    const next = isOfBodies ? "add a member that does, restore a backup" : "add a member that does";
    throw new PawlError(error.code, `no member has ${what}; ${next}, or accept the loss with \`pawl cluster bodies --give-up\``);
  };

  /** Asks all members, and waits a moment for their answers. */
  async view(): Promise<HoldersView> {
    const { state } = this.parts;
    // Even without any bodies, another member may lack history.
    const mustAsk = !this.hasNothingToAsk || state.lastOrdinal > 0;
    const reports = mustAsk ? await this.poll() : this.reported();
    if (!this.hasNothingToAsk) return holdersView(state, reports);
    const silent = reports.members.filter((id) => mustAsk && !reports.missing.has(id));
    return holdersView(state, { ...reports, silent, missing: new Map(reports.members.map((id) => [id, []])) });
  }

  private poll(): Promise<HolderReports> {
    const { system } = this.parts;
    const sinceMs = system.monotonicMs();
    return new Promise((resolve) => {
      const check = (isLate = false): void => {
        const holders = this.reported(sinceMs);
        if (!isLate && !holders.members.every((id) => holders.missing.has(id))) return;
        timer.cancel();
        this.waiting.delete(check);
        resolve(holders);
      };
      const timer = system.after(limits.historyAskMs, () => check(true));
      this.waiting.add(check);
      this.ask(sinceMs);
      check();
    });
  }

  /** Why a member can't leave yet, by what the members have said since `sinceMs`. `voters` are those without it. */
  whyNeeded(id: string, voters: readonly string[], sinceMs: number, nowMs: number): string | undefined {
    if (this.parts.state.segments.size === 0) return undefined;
    if (this.askedAtMs < sinceMs || nowMs >= this.askedAtMs + limits.holdingsAskMs) this.ask(nowMs);
    const needed = neededOf(this.parts.state, { ...this.reported(sinceMs), voters }, id);
    return needed && `without ${id}, too few members would have the payloads and results of ${spanText(needed)}`;
  }
}
