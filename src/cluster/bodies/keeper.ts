// Looks after one replica's bodies (H34). It hands messages to the fetch and the holdings, and does this node's own slow work, a part in
// each turn: it writes the index of each complete segment, and gives jobs whose bodies were given up their index entries again.

import type { Parts } from "../../base/parts.ts";
import type { Answer } from "../../jobs/views.ts";
import { indexEntries, unlessMissing } from "../../jobs/views/bodies.ts";
import { limits } from "../../limits.ts";
import { BodyFetch, FetchIntake } from "./fetch.ts";
import type { BodyFrame } from "./frames.ts";
import { Holdings } from "./holdings.ts";
import { membersOf, type BodyParts } from "./parts.ts";
import { sharedRows } from "../../jobs/erasures/apply.ts";
import type { Command } from "../../jobs/command.ts";
import type { ErasureView } from "../../jobs/erasures/commands.ts";
import type { HealthFacts } from "../../jobs/health/facts.ts";
import { erasureLimits } from "../../limits/erasure.ts";
import { planScrub } from "../answers/erasure-plans.ts";

export class BodyKeeper {
  readonly holdings: Holdings;
  readonly erasing: Erasing;
  readonly intake: FetchIntake;
  private readonly fetch: BodyFetch;
  private readonly parts: BodyParts;
  private work: Parts | undefined;
  private dueAtMs = 0;

  constructor(parts: BodyParts) {
    this.parts = parts;
    this.holdings = new Holdings(parts);
    this.erasing = new Erasing(parts);
    this.intake = new FetchIntake(parts);
    this.fetch = new BodyFetch(parts, this.intake);
  }

  /** Throws if this node's files can't be written. */
  receive(from: string, frame: BodyFrame, nowMs: number): void {
    if (frame.kind === "ask") this.fetch.answer(from, frame);
    else if (frame.kind === "batch" || frame.kind === "lacks") this.fetch.take(from, frame, nowMs);
    else if (frame.kind === "ask_wiped" || frame.kind === "wiped") this.erasing.take(from, frame);
    else this.holdings.take(from, frame);
  }

  /** Called in every turn. */
  tick(nowMs: number): void {
    this.intake.tick(nowMs);
    this.fetch.tick(nowMs);
    this.holdings.tick(nowMs);
    if (nowMs < this.dueAtMs) return;
    if (this.work?.next().done !== false) this.work = this.parts.store.sealNext() ?? this.reindexing();
    this.dueAtMs = nowMs + (this.work === undefined ? limits.upkeepMs : limits.bodyWorkPaceMs);
  }

  async answer(kind: "bodies" | "erasures"): Promise<Answer> {
    return kind === "bodies" ? { kind, holders: await this.holdings.view() } : { kind, erasures: await this.erasing.view() };
  }

  private reindexing(): Parts | undefined {
    return this.parts.store.firstUnindexed() && this.reindex();
  }

  private *reindex(): Parts {
    const { store, state } = this.parts;
    for (let range = store.firstUnindexed(); range !== undefined; range = store.firstUnindexed()) {
      store.fillFrom(range.from, indexEntries(state, range));
      yield;
    }
  }

  nextWakeMs(): number {
    return Math.min(this.fetch.nextWakeMs(), this.work === undefined ? Number.POSITIVE_INFINITY : this.dueAtMs);
  }
}

// Leads erasures to their end (H35). The leader gathers them, scrubs the rows that jobs share, tells the members to wipe, and asks them
// until all have. Any member can ask the others, for an operator.
// - Confirmations aren't stored. A member that was resynced after it confirmed may have fetched the data again from one that hadn't wiped
//   yet. So it takes two polls in a row that all members confirm.

type Lead = { propose(command: Command): void };
type Poll = { readonly answers: Map<string, number>; readonly end: () => void };
/** The erasures up to the entry `upTo` are looked for in the rows that are left, behind `after`. */
type Search = { readonly upTo: number; readonly prefixes: string[]; after: string; found: number };

class Erasing {
  /** This member has wiped the erasures that were begun up to this entry. It starts again with each replica. */
  wipedIndex = 0;
  /** What holds up the wipe of this member, and of the others when they were last asked. */
  readonly waits = new Map<string, string | undefined>();
  private readonly parts: BodyParts;
  private readonly polls = new Map<number, Poll>();
  private search: Search | undefined;
  private confirmedIndex = 0;
  private searchAtMs = 0;
  private pollAtMs = 0;

  constructor(parts: BodyParts) {
    this.parts = parts;
  }

  take(from: string, frame: Extract<BodyFrame, { kind: "ask_wiped" | "wiped" }>): void {
    if (frame.kind === "ask_wiped") {
      const waits = this.waits.get(this.parts.self);
      return void this.parts.send(from, { kind: "wiped", poll: frame.poll, index: this.wipedIndex, waits });
    }
    this.waits.set(from, frame.waits);
    const poll = this.polls.get(frame.poll);
    poll?.answers.set(from, frame.index);
    if (membersOf(this.parts).every((id) => poll?.answers.has(id))) poll?.end();
  }

  /** How far each member that answers in time has wiped. */
  private poll(): Promise<ReadonlyMap<string, number>> {
    const { self, system } = this.parts;
    const answers = new Map([[self, this.wipedIndex]]);
    const others = membersOf(this.parts).filter((id) => id !== self);
    if (others.length === 0) return Promise.resolve(answers);
    // A late answer to an earlier process must not pass for a new one.
    const number = Math.floor(system.random() * 2 ** 48);
    return new Promise((resolve) => {
      const end = (): void => {
        timer.cancel();
        this.polls.delete(number);
        for (const id of others) if (!answers.has(id)) this.waits.set(id, "doesn't answer");
        resolve(answers);
      };
      const timer = system.after(limits.historyAskMs, end);
      this.polls.set(number, { answers, end });
      for (const id of others) this.parts.send(id, { kind: "ask_wiped", poll: number });
    });
  }

  async silentMembers(): Promise<string[]> {
    const answers = await this.poll();
    return membersOf(this.parts).filter((id) => !answers.has(id));
  }

  async view(): Promise<ErasureView[]> {
    const { erasures } = this.parts.state;
    const answers = erasures.wipeIndex === 0 ? undefined : await this.poll();
    return [...erasures.rows.values()].map(({ index, atMs, jobIds, namespaces = [], askedIn, wipeIndex, isUrgent }) => ({
      index,
      atMs,
      jobs: jobIds.length,
      namespaces,
      ...(askedIn && { askedIn }),
      isUrgent,
      isWiping: wipeIndex !== 0,
      waitingFor: membersOf(this.parts).filter((id) => wipeIndex === 0 || (answers?.get(id) ?? 0) < wipeIndex),
    }));
  }

  /** Only a leader keeps asking the others. */
  oldest(isLeader: boolean): HealthFacts["erasure"] {
    const [first] = this.parts.state.erasures.rows.values();
    const known = first?.wipeIndex === 0 ? [] : isLeader ? membersOf(this.parts) : [this.parts.self];
    return first && { atMs: first.atMs, waits: known.flatMap((id) => (this.waits.get(id) ? `${id} ${this.waits.get(id)}` : [])) };
  }

  /** Called in every turn of a leader. */
  tick(nowMs: number, desk: { add(command: Command): void }): void {
    if (this.parts.state.erasures.size === 0) return;
    const { system } = this.parts;
    const failed = (error: unknown): void => this.parts.failed(error);
    const lead: Lead = {
      propose: (command) => {
        desk.add(command);
        this.parts.wake();
      },
    };
    if (nowMs >= this.searchAtMs) {
      this.searchAtMs = Number.POSITIVE_INFINITY;
      this.searchOn(lead).then((pauseMs) => (this.searchAtMs = system.monotonicMs() + pauseMs), failed);
    }
    if (nowMs >= this.pollAtMs) {
      this.pollAtMs = Number.POSITIVE_INFINITY;
      this.confirm(lead).then(() => (this.pollAtMs = system.monotonicMs() + erasureLimits.pollMs), failed);
    }
  }

  /** Reads one page, and returns how long to pause. A proposal can be lost, so only a pass that finds nothing ends a range. */
  private async searchOn(lead: Lead): Promise<number> {
    const { state, cold, history } = this.parts;
    const search = (this.search ??= this.dueSearch());
    if (search === undefined) return erasureLimits.pollMs;
    const [prefix] = search.prefixes;
    if (prefix === undefined) {
      lead.propose({ kind: "beginWipe", upTo: search.upTo });
      this.search = undefined;
      return erasureLimits.pollMs;
    }
    const range = { gt: search.after || prefix, lt: `${prefix}\u007f`, limit: limits.forgetKeysMax, maxBytes: limits.agingPageBytes };
    const rows = await cold.page(range);
    const scrub = unlessMissing(() => planScrub(state, history, rows));
    if (scrub === undefined || scrub === "missing") return erasureLimits.pollMs;
    const found = scrub.keys.length + scrub.lostRuns.length;
    if (found > 0) lead.propose({ kind: "scrubRows", ...scrub });
    search.found += found;
    search.after = rows.at(-1)?.[0] ?? "";
    if (rows.length === 0 && search.found === 0) search.prefixes.shift();
    if (rows.length === 0) search.found = 0;
    return limits.agingPageMs;
  }

  private dueSearch(): Search | undefined {
    const { state, system } = this.parts;
    const waiting = [...state.erasures.rows.values()].filter(({ wipeIndex }) => wipeIndex === 0);
    const isDue = waiting.some((each) => state.erasures.isDue(each, system.wallMs(), erasureLimits.gatherMs));
    return isDue ? { upTo: state.appliedIndex, prefixes: [...sharedRows], after: "", found: 0 } : undefined;
  }

  private async confirm(lead: Lead): Promise<void> {
    const { erasures } = this.parts.state;
    const { wipeIndex } = erasures;
    if (wipeIndex === 0) return;
    const answers = await this.poll();
    const wiped = Math.min(...membersOf(this.parts).map((id) => answers.get(id) ?? 0));
    const upTo = Math.min(wiped, this.confirmedIndex);
    this.confirmedIndex = wiped;
    if ([...erasures.rows.values()].some((each) => each.wipeIndex !== 0 && each.wipeIndex <= upTo)) lead.propose({ kind: "endWipe", upTo });
    else if ([...answers.values()].some((index) => index < wipeIndex)) lead.propose({ kind: "beginWipe", upTo: 0 });
  }
}
