// Paces the rounds of filing-round.ts on the leader (H52). A round has one entry under way at a time, and ends if that is lost.

import { untracedOf } from "../../jobs/apply/applyleftovers.ts";
import { erasureLimits } from "../../limits/erasure.ts";
import { filingLimits } from "../../limits/filing.ts";
import { spaceLimits } from "../../limits/space.ts";
import type { PageRows } from "../../planner/needs.ts";
import type { Pace } from "../time/pace.ts";
import { FilingRound, type RoundParts, type RoundSteps } from "./filing-round.ts";
import type { KeepIo } from "./leftovers-expiry.ts";
import type { DiskPace } from "./reclaimer.ts";

export type FilingParts = RoundParts & { readonly pace: Pick<Pace, "agingPageMs" | "filingMs">; readonly diskPace?: DiskPace };

/** `filings` is the count of applied entries that it waits for. */
type Round = { readonly search: FilingRound; readonly steps: RoundSteps; filings: number; waitedTurns: number; surveyTurns: number };

export class Filing {
  private readonly parts: FilingParts;
  private readonly io: KeepIo;
  private readonly turnMs: number;
  private round: Round | undefined;
  private dueAtMs: number;
  private hurriedAtMs = 0;
  private isReading = false;
  private rows: PageRows = [];

  constructor(parts: FilingParts, io: KeepIo, nowMs: number) {
    this.parts = parts;
    this.io = io;
    this.turnMs = parts.pace.agingPageMs / filingLimits.turnsPerPage;
    this.dueAtMs = nowMs + parts.pace.filingMs;
  }

  /** A round begins in whichever turn comes next. */
  get nextWakeMs(): number {
    return this.round === undefined ? Number.POSITIVE_INFINITY : this.dueAtMs;
  }

  tick(nowMs: number, clock: () => number): void {
    const { state, pace, diskPace } = this.parts;
    // On a low disk, an operator is waiting to drop what has been set aside (H49).
    const isHurried = this.round === undefined && nowMs >= this.hurriedAtMs && Number.isFinite(diskPace?.stepBytes);
    if (nowMs < this.dueAtMs && !isHurried) return;
    this.dueAtMs = nowMs + this.turnMs;
    if (this.isReading || diskPace?.mayFile === false) return;
    const isReady = state.segments.unplaced <= 0 && untracedOf(state) === undefined;
    if (isReady && this.goOn((this.round ??= this.begin(clock())), nowMs)) return;
    const restMs = ((this.round?.surveyTurns ?? 0) * this.turnMs) / filingLimits.searchShare;
    this.dueAtMs = nowMs + Math.max(pace.filingMs, Math.min(restMs, erasureLimits.recheckMaxMs));
    this.hurriedAtMs = nowMs + Math.max(spaceLimits.filingRestMs, restMs);
    [this.round, this.rows] = [undefined, []];
  }

  private begin(clockMs: number): Round {
    const search = new FilingRound(this.parts);
    return { search, steps: search.steps(clockMs), filings: 0, waitedTurns: 0, surveyTurns: 0 };
  }

  /** Returns false once the round is over. */
  private goOn(round: Round, nowMs: number): boolean {
    const { state, cold, pace } = this.parts;
    if (state.removals.filings < round.filings) return ++round.waitedTurns < filingLimits.turnsPerEntryMax;
    if (round.search.isSurveying) round.surveyTurns++;
    for (let left = filingLimits.stepsPerTurn; left > 0; left--) {
      const { done, value } = round.steps.next(this.rows);
      if (done === true) return false;
      if (value === undefined) continue;
      if ("plan" in value) {
        [round.filings, round.waitedTurns, this.dueAtMs] = [state.removals.filings + 1, 0, nowMs + pace.agingPageMs];
        this.io.propose({ kind: "file", plan: value.plan });
      } else {
        this.isReading = true;
        cold.page(value).then(
          (rows) => ([this.rows, this.isReading] = [rows, false]),
          (error: unknown) => this.io.failed(error),
        );
      }
      break;
    }
    return true;
  }
}
