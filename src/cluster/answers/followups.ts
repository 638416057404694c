// Queries for dead letters (by job or grouped by error) and alerts.
// (F1) Dead letters are paged by job id, and a job's definition is only read if its dead letter matches.

import { DAY_MS } from "../../base/duration.ts";
import { Kept } from "../../base/kept.ts";
import { executionId } from "../../base/token.ts";
import { findJob } from "../../jobs/apply/applychanges.ts";
import { previewRedrive } from "../../jobs/dead-letters/apply.ts";
import { judgeRedrive, redriveWarning, setAsideWarning } from "../../jobs/families/redrives.ts";
import { isPayloadChanged } from "../../jobs/workflows/log-lifetime.ts";
import type { FailureSummary } from "../../jobs/followups.ts";
import { endings } from "../../jobs/history.ts";
import { isAt, type CountPlace, type PlaceFilter } from "../../jobs/places.ts";
import type { State } from "../../jobs/state.ts";
import { deliveryOf } from "../../jobs/views/delivery.ts";
import { presentSpec } from "../../jobs/views/show.ts";
import type { AlertRow } from "../../jobs/alerts/table.ts";
import { coldKeys } from "../../jobs/tables/cold.ts";
import { decodeDeadLetter, findDeadLetter, type DeadLetterRow } from "../../jobs/dead-letters/table.ts";
import { definitionOf } from "../../jobs/tables/definitionrows.ts";
import { findEnded } from "../../jobs/tables/endedrows.ts";
import { jobFlags } from "../../jobs/tables/jobtable.ts";
import type { AlertView, DeadLetterQuery, DeadLetterView, Page } from "../../jobs/views.ts";
import { limits } from "../../limits.ts";
import type { Caller, Read, Slices } from "./slices.ts";
import type { ColdPages, HistoryReader } from "./stores.ts";
import { findSpec } from "./namespaces/visibility.ts";
import { searchedSpec, specMatcher } from "./search/jobmatch.ts";
import type { ReadAhead } from "./search/read-ahead.ts";
import { Shortlist } from "./search/shortlist.ts";
import { byTime, timePositionIn, timePositionText, type Position } from "./search/time-order.ts";
import { cursorOf } from "./cursor.ts";
import { errorPattern, FailureGroups, keptFailures, normalizeError, type PlaceLetters } from "./stats/dead-letter-counts.ts";
import type { KeptCounts } from "./stats/job-types.ts";
import { letterText } from "../../jobs/views/searchtext.ts";
import { hookedJobId } from "../../base/abilities.ts";
import { effectsOfRun, hasOnCancel, onFailureOf } from "../../jobs/families/cancel-effects.ts";
import { heldIn } from "../../jobs/families/holds.ts";
import { familyOf } from "../../jobs/families/relatives.ts";
import { NAMED_MAX } from "../../jobs/families/resumes.ts";
import { worded, wording } from "../../jobs/refusals.ts";
import { textMeans } from "../../migrations/old-errors.ts";

const PREFIX = coldKeys.deadLetters;

/** How many summaries that took a scan are kept until a dead letter changes. */
const SUMMARIES_KEPT = 32;

type Parts = {
  readonly state: State;
  readonly cold: ColdPages;
  readonly slices: Slices;
  readonly kept: KeptCounts;
  readonly ahead: ReadAhead;
  readonly retentionDays: () => number;
};

type LetterPlaces = PlaceFilter & Pick<DeadLetterQuery, "isChild">;

/** What can be known of a dead letter without its job's definition. */
type Match = { readonly jobId: string; readonly row: DeadLetterRow; readonly place: CountPlace; readonly isPaused: boolean };

export class FollowUps {
  private readonly state: State;
  private readonly cold: ColdPages;
  private readonly slices: Slices;
  private readonly kept: KeptCounts;
  private readonly ahead: ReadAhead;
  private readonly retentionDays: () => number;
  private readonly summaries = new Kept<string, { readonly changes: number; readonly summary: FailureSummary }>(SUMMARIES_KEPT);
  private isCounting = false;

  constructor({ state, cold, slices, kept, ahead, retentionDays }: Parts) {
    this.state = state;
    this.cold = cold;
    this.slices = slices;
    this.kept = kept;
    this.ahead = ahead;
    this.retentionDays = retentionDays;
  }

  async lettersIn(namespaces: readonly string[] | undefined, caller?: Caller): Promise<number> {
    return namespaces === undefined ? this.state.deadLetters : this.count({ namespaces }, caller);
  }

  /** Undefined while a large backlog is first counted, because the live statistics can't wait for that. */
  async childLettersIn(namespaces: readonly string[] | undefined): Promise<number | undefined> {
    const isQuick = this.kept.letters.isCaughtUp || this.state.deadLetters <= limits.pageMax;
    if (isQuick) return this.count({ namespaces, isChild: true }, undefined);
    // The queries that wait for this count report its errors.
    if (!this.isCounting) this.count({}, undefined).catch(() => (this.isCounting = false));
    this.isCounting = true;
    return undefined;
  }

  private async count(filter: LetterPlaces, caller: Caller | undefined): Promise<number> {
    await this.kept.letters.catchUp(this.slices.begin(Number.POSITIVE_INFINITY, caller));
    return this.placesIn(filter).reduce((sum, { count }) => sum + count, 0);
  }

  private placesIn(filter: LetterPlaces): PlaceLetters[] {
    return this.kept.letters.places().filter(({ place, isChild }) => isAt(place, filter) && isChild === (filter.isChild ?? isChild));
  }

  async deadLetters(read: Read, filter: DeadLetterQuery, limit: number, cursor = ""): Promise<Page<DeadLetterView>> {
    const items: DeadLetterView[] = [];
    const places = placesOf(filter);
    if ((places.namespaces ?? places.jobType ?? places.queue) !== undefined && (await this.count(places, read.caller)) === 0)
      return { items };
    const take = (match: Match): boolean => items.push(...this.show(match, filter)) < limit;
    let after = await this.each(read, filter, cursor, take);
    while (after !== undefined && items.length < limit && read.leftMs > 0) after = await this.each(read, filter, after, take);
    return after === undefined ? { items } : { items, cursor: after };
  }

  /** `sign` is -1 for the newest first. */
  async lettersByTime(read: Read, filter: DeadLetterQuery, sign: number, limit: number, cursor?: string): Promise<Page<DeadLetterView>> {
    const [, place] = cursorOf(cursor, "t");
    const [, aheadId = "", after = place] = /^(\d{1,10})\/(.+)$/s.exec(place ?? "") ?? [];
    const last = after === undefined ? undefined : timePositionIn(after);
    if ((await this.count(placesOf(filter), read.caller)) === 0) return { items: [] };
    const placeAt = (position: string): string => JSON.stringify([sign, position, filter]);
    const source = after !== undefined ? this.ahead.take(aheadId, placeAt(after), limit) : { size: limit };
    const whole = this.slices.begin(Number.POSITIVE_INFINITY, read.caller);
    const scanned = source.positions === undefined ? await this.firstByTime(whole, filter, sign, source.size, last) : undefined;
    const positions = source.positions ?? scanned?.items ?? [];
    const items = await this.showAll(whole, positions.slice(0, limit), filter);
    if (positions.length <= limit && scanned?.isMore !== true) return { items };
    const end = timePositionText(positions[limit - 1] as Position);
    if (source.size === limit) return { items, cursor: `t:${end}` };
    return { items, cursor: `t:${this.ahead.keep(placeAt(end), { ...source, positions: positions.slice(limit) })}/${end}` };
  }

  /** Goes through all dead letters. */
  private async firstByTime(
    read: Read,
    filter: DeadLetterQuery,
    sign: number,
    size: number,
    last: Position | undefined,
  ): Promise<Shortlist<Position>> {
    const first = new Shortlist<Position>(size, (a, b) => sign * byTime(a, b));
    const offer = (match: Match): boolean => {
      const position = positionOf(match);
      if (last === undefined || sign * byTime(position, last) > 0) first.add(position);
      return true;
    };
    for (let after: string | undefined = ""; after !== undefined;) after = await this.each(read, filter, after, offer);
    return first;
  }

  /** Leaves out those that have changed their position since the scan, or no longer match. */
  private async showAll(read: Read, positions: readonly Position[], filter: DeadLetterQuery): Promise<DeadLetterView[]> {
    const [left, matchOf] = [positions.values(), this.matcher(filter)];
    const items: DeadLetterView[] = [];
    await read.run(() => {
      const position = left.next().value;
      if (position === undefined) return true;
      const row = findDeadLetter(this.state, position.id);
      const match = row && matchOf(position.id, row);
      if (match === undefined || byTime(positionOf(match), position) !== 0) return false;
      for (const letter of this.show(match, filter)) items.push({ ...letter, cursor: `t:${timePositionText(position)}` });
      return false;
    });
    return items;
  }

  async failures(filter: DeadLetterQuery, isByType = false, caller?: Caller): Promise<FailureSummary> {
    const { state, kept } = this;
    const read = this.slices.begin(Number.POSITIVE_INFINITY, caller);
    const { error, errorLike, errorPattern: pattern, isPaused, prefix, label, search } = filter;
    if ([error, errorLike, pattern, isPaused, prefix, label, search].some((each) => each !== undefined)) {
      return this.scan(read, filter, isByType);
    }
    const places = placesOf(filter);
    await kept.letters.catchUp(read);
    await kept.tables.catchUp(read);
    const anyType = { ...places, jobType: undefined };
    let paused = 0;
    await kept.tables.visit(({ place, pausedLetters }) => void (paused += isAt(place, anyType) ? pausedLetters : 0), read);
    if (places.isChild === true && this.placesIn(places).length === 0) return { failures: [], matching: 0, paused: 0 };
    // A job's type may have changed since it failed.
    if (paused > 0 && (places.jobType !== undefined || places.isChild === true)) return this.scan(read, filter, isByType);
    const summary = await keptFailures({ state, counts: kept.letters, read }, () => this.placesIn(places), isByType);
    if (summary !== undefined) return { ...summary, paused };
    const [key, { changes }] = [JSON.stringify([places, isByType]), kept.letters];
    const known = this.summaries.get(key);
    const scanned = known?.changes === changes ? known.summary : await this.scan(read, filter, isByType);
    this.summaries.add(key, { changes, summary: scanned });
    return { ...scanned, paused };
  }

  private async scan(read: Read, filter: DeadLetterQuery, isByType: boolean): Promise<FailureSummary> {
    const groups = new FailureGroups(isByType);
    const add = ({ jobId, row: { jobType, error, endedAtMs }, isPaused }: Match): boolean => {
      groups.add({ jobId, jobType, error, endedAtMs, isPaused });
      return true;
    };
    for (let after: string | undefined = ""; after !== undefined;) after = await this.each(read, filter, after, add);
    return groups.summary();
  }

  /** Calls `take` for each match after the given id, until `take` returns false. Returns the next cursor, or undefined at the end. */
  private async each(read: Read, filter: DeadLetterQuery, after: string, take: (match: Match) => boolean): Promise<string | undefined> {
    const { prefix = "" } = filter;
    const from = after >= prefix ? { gt: PREFIX + after } : { gte: PREFIX + prefix };
    const rows = await this.cold.page({ ...from, lt: `${PREFIX}${prefix}\u{10ffff}`, limit: limits.pageMax });
    const matchOf = this.matcher(filter);
    let scanned = 0;
    let wantsMore = true;
    const step = (): boolean => {
      const [key, value] = rows[scanned++] as [string, Uint8Array];
      const match = matchOf(key.slice(PREFIX.length), decodeDeadLetter(value));
      if (match !== undefined) wantsMore = take(match);
      return !wantsMore || scanned === rows.length;
    };
    // Finish the page even if the read budget runs out, because it has been read already.
    while (rows.length > 0 && !(await read.run(step)));
    if (scanned === rows.length && rows.length < limits.pageMax) return undefined;
    return (rows[scanned - 1] as [string, Uint8Array])[0].slice(PREFIX.length);
  }

  private matcher(filter: DeadLetterQuery): (jobId: string, row: DeadLetterRow) => Match | undefined {
    const { error: part, errorLike, errorPattern: pattern, label, search } = filter;
    const [places, matches] = [placesOf(filter), specMatcher(filter)];
    return (jobId, row) => {
      if (part !== undefined && !row.error.toLowerCase().includes(part.toLowerCase())) return undefined;
      if (errorLike !== undefined && normalizeError(row.error) !== normalizeError(errorLike)) return undefined;
      if (filter.isChild === (row.parent === undefined)) return undefined;
      if (row.jobType !== (filter.jobType ?? row.jobType)) return undefined;
      if (pattern !== undefined && errorPattern(row.error) !== pattern) return undefined;
      const place = this.kept.letters.placeOf(jobId, row);
      if (place === undefined || !isAt(place, places)) return undefined;
      const isPaused = this.state.jobs.has(findJob(this.state, jobId), jobFlags.paused);
      if (isPaused !== (filter.isPaused ?? isPaused)) return undefined;
      if ((label ?? search) === undefined) return { jobId, row, place, isPaused };
      const spec = searchedSpec(this.state, jobId, filter);
      return spec !== undefined && matches(jobId, spec, letterText(row)) ? { jobId, row, place, isPaused } : undefined;
    };
  }

  /** Shows nothing if the job has gone since the page was read. */
  private show({ jobId, row, place, isPaused }: Match, { preview }: DeadLetterQuery): DeadLetterView[] {
    const { sequence, ending, steps, fingerprint: _, parent: __, isExtra: ___, ...letter } = row;
    const spec = findSpec(this.state, jobId);
    if (spec === undefined) return [];
    const onFailure = onFailureOf(this.state, jobId, row);
    const view: DeadLetterView = {
      ...letter,
      ...(onFailure && { onFailure }),
      ...place,
      ...(isPaused && { isPaused }),
      ...(steps !== undefined && steps.count > 0 && { steps: steps.count }),
      ...(steps?.failed !== undefined && { failedStep: steps.failed }),
      ...(steps?.isWorkflow && { isWorkflow: true }),
      ...((steps?.isWorkflow ?? onFailure ?? row.parent ?? hookedJobId(jobId) ?? textMeans("step_too_large", row.error)) &&
        this.advice(jobId, row)),
      ...(isPayloadChanged(spec, row) && { isPayloadChanged: true }),
      jobId,
      executionId: sequence === 0 ? "" : executionId(this.state.idSpace, sequence),
      status: endings[ending] as "failed" | "unknown",
      expiresAtMs: this.expiryOf(jobId),
    };
    if (preview === undefined) return [view];
    const reply = previewRedrive(this.state, jobId, sequence, preview);
    return [{ ...view, refusal: reply?.kind === "refused" ? worded(reply) : null }];
  }

  /** The judgment reads the run's steps, which are gone if it was redriven after the page was read. */
  private advice(jobId: string, row: DeadLetterRow): Partial<DeadLetterView> {
    const { state } = this;
    if (findDeadLetter(state, jobId)?.sequence !== row.sequence) return {};
    const { reason, finalFailure, lost = [], cancelled = [] } = judgeRedrive(state, jobId, row);
    const family = familyOf(state, row.sequence);
    const held = family === undefined ? [] : heldIn(state, family, NAMED_MAX).map((job) => definitionOf(state, job).jobId);
    return {
      ...(held.length > 0 && { heldDescendants: held }),
      forceReason: reason && wording(reason),
      undoneReason: reason && wording(reason),
      finalFailure,
      lostChildren: lost.length + cancelled.length > 0 ? [...lost, ...cancelled] : undefined,
      redriveWarning: redriveWarning(state, jobId, row),
      asideWarning: setAsideWarning(state, jobId, row),
      restartWarning: redriveWarning(state, jobId, row, { steps: "fresh" }),
      cancelEffects: row.steps && effectsOfRun(state, row.sequence),
      ...(row.steps?.isWorkflow && { hasOnCancel: hasOnCancel(state, row) }),
    };
  }

  /** A dead letter goes with its job, which is kept until the day on which it finished leaves the history, or its `keep` ends. */
  private expiryOf(jobId: string): number | undefined {
    const ended = findJob(this.state, jobId) === 0 ? findEnded(this.state, jobId) : undefined;
    return ended && Math.min(ended.keptUntilMs ?? Infinity, (Math.floor(ended.endedAtMs / DAY_MS) + 1 + this.retentionDays()) * DAY_MS);
  }

  alerts(history: HistoryReader): AlertView[] {
    const rows = [...this.state.alerts.rows];
    return rows.map(([job, alert]) => this.showAlert(job, alert, history)).sort((a, b) => (a.jobId < b.jobId ? -1 : 1));
  }

  private showAlert(job: number, alert: AlertRow, history: HistoryReader): AlertView {
    const { events, more, mutedUntilMs, dropped } = alert;
    const { state } = this;
    // A test message leaves only its record.
    const last = state.jobs.history(job) === 0 ? undefined : history.record(state.jobs.history(job));
    const toldAtMs = last && endings[last.ending] === "completed" ? Math.max(alert.toldAtMs, last.scheduledAtMs) : alert.toldAtMs;
    const definition = definitionOf(state, job);
    const dueAtMs = state.jobs.dueAtMs[job] as number;
    return {
      jobId: definition.jobId,
      spec: presentSpec(state, job, definition),
      pending: events.length + more,
      ...(dueAtMs !== 0 && { nextAtMs: dueAtMs }),
      ...(toldAtMs !== 0 && { toldAtMs }),
      ...(mutedUntilMs > state.clockMs && { mutedUntilMs }),
      ...(dropped !== undefined && { dropped }),
      ...deliveryOf(state, job, alert),
    };
  }
}

function positionOf({ jobId, row }: Match): Position {
  return { id: jobId, rank: row.endedAtMs, turn: row.ordinal, job: 0 };
}

/** `namespace` is what was asked for, and `namespaces` what the caller may see. */
function placesOf({ namespace, namespaces, jobType, queue, isChild }: DeadLetterQuery): LetterPlaces {
  return {
    namespaces: namespace === undefined ? namespaces : [namespace].filter((name) => namespaces?.includes(name) ?? true),
    jobType,
    queue,
    isChild,
  };
}
