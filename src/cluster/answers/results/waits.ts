// Holds each request for results open until one of its jobs has news, meaning a final outcome or new progress. Every member applies the
// log, so any member can serve these requests.
// - Waiting requests are indexed by the hash of the job's id. The state machine reports each job that it changes, and only that job is
//   checked again.
// - A job is watched before it is first checked, so no change can be missed in between.
// - All checks share the time budget of a single read (slices.ts), so they can't crowd out other reads.

import { hashText } from "../../../base/checksum.ts";
import { enlargedBytes, type AwaitedJob, type IndexedOutcome, type ResultsQuery } from "../../../jobs/results.ts";
import type { System, Timer } from "../../../system.ts";
import type { Slices } from "../slices.ts";
import { OutcomeFinder, type OutcomeSearch, type OutcomeSources } from "./outcome.ts";
import { limits } from "../../../limits.ts";

type Wait = {
  readonly query: ResultsQuery;
  readonly watches: Watch[];
  readonly outcomes: Map<number, IndexedOutcome>;
  readonly resolve: (outcomes: IndexedOutcome[]) => void;
  readonly reject: (error: unknown) => void;
  timer?: Timer;
  /** How many of the request's jobs are currently being checked. */
  checking: number;
  /** Set once a job has news or the request times out. The response is sent when the current checks have finished. */
  isDue: boolean;
  /** The size of the large results that were found. Once the response is full, the caller has to ask again for the other jobs. */
  largeBytes: number;
};

type Watch = {
  readonly wait: Wait;
  readonly index: number;
  readonly job: AwaitedJob;
  readonly idHash: number;
  readonly finder: OutcomeFinder;
  search: OutcomeSearch | undefined;
  /** Whether the job has changed since its last search began. */
  isStale: boolean;
};

export class ResultWaits {
  private readonly sources: OutcomeSources;
  private readonly slices: Slices;
  private readonly system: Pick<System, "after">;
  private readonly waits = new Map<number, Wait>();
  private readonly byIdHash = new Map<number, Set<Watch>>();
  private readonly queue = new Set<Watch>();
  private isWorking = false;

  constructor(sources: OutcomeSources, slices: Slices, system: Pick<System, "after">) {
    this.sources = sources;
    this.slices = slices;
    this.system = system;
  }

  /** The number of jobs being waited for. A job that several requests are waiting for is counted once per request. */
  get jobCount(): number {
    return [...this.waits.values()].reduce((sum, { watches }) => sum + watches.length, 0);
  }

  wait(query: ResultsQuery, reader = 0): Promise<IndexedOutcome[]> {
    const { state } = this.sources;
    return new Promise((resolve, reject) => {
      const wait: Wait = {
        query,
        watches: [],
        outcomes: new Map(),
        resolve,
        reject,
        checking: 0,
        largeBytes: 0,
        isDue: query.waitMs === 0,
      };
      this.waits.set(query.waitId, wait);
      state.onRunChange ??= (job) => this.changed(state.jobs.idHash[job] as number);
      if (!wait.isDue) wait.timer = this.system.after(query.waitMs, () => this.timeOut(wait));
      for (const [index, job] of query.jobs.entries()) {
        const finder = new OutcomeFinder(this.sources, job, reader);
        const watch: Watch = { wait, index, job, idHash: hashText(job.jobId), finder, search: undefined, isStale: true };
        wait.watches.push(watch);
        this.byIdHash.set(watch.idHash, (this.byIdHash.get(watch.idHash) ?? new Set<Watch>()).add(watch));
        this.check(watch);
      }
    });
  }

  /** Ends a wait whose caller has gone. */
  stop(waitId: number): void {
    const wait = this.waits.get(waitId);
    if (wait !== undefined) this.remove(wait).resolve([]);
  }

  failAll(error: unknown): void {
    for (const wait of this.waits.values()) this.remove(wait).reject(error);
  }

  /** Called while a log entry is only partly applied, so this just queues the job to be checked later. */
  private changed(idHash: number): void {
    const watches = this.byIdHash.get(idHash);
    if (watches === undefined) return;
    for (const watch of watches) if (!watch.wait.isDue) this.check(watch);
  }

  private timeOut(wait: Wait): void {
    wait.isDue = true;
    // A pause or a retry doesn't end the wait early. Check the jobs once more, so that the response shows their current status.
    if (!wait.query.onlyNews) for (const watch of wait.watches) this.check(watch);
    this.respondIfDue(wait);
  }

  private check(watch: Watch): void {
    watch.isStale = true;
    if (!this.queue.has(watch)) watch.wait.checking++;
    this.queue.add(watch);
    if (this.isWorking) return;
    this.isWorking = true;
    // A Set's iterator also visits items that are added later, so this one iterator drains the whole queue.
    const queued = this.queue.values();
    const step = (): boolean => {
      const { value: next } = queued.next();
      if (next === undefined) this.isWorking = false;
      else this.advance(next);
      return next === undefined;
    };
    this.slices.whole(step).catch((error: unknown) => {
      this.isWorking = false;
      for (const { wait } of this.queue) this.remove(wait).reject(error);
    });
  }

  /** Takes one step of a search. An unfinished search goes to the back of the queue. */
  private advance(watch: Watch): void {
    const { wait, index, job } = watch;
    this.queue.delete(watch);
    if (watch.search === undefined) watch.isStale = false;
    watch.search ??= watch.finder.search();
    try {
      const { done, value: outcome } = watch.search.next();
      if (done !== true) return void this.queue.add(watch);
      const isNews = outcome.done || (job.seen !== undefined && outcome.seen !== undefined && outcome.seen !== job.seen);
      if (isNews || !wait.query.onlyNews) wait.outcomes.set(index, { ...outcome, index, jobId: job.jobId });
      wait.isDue ||= isNews;
      wait.largeBytes += enlargedBytes(outcome.result);
    } catch (error) {
      return this.remove(wait).reject(error);
    }
    watch.search = undefined;
    wait.checking--;
    if (watch.isStale && !wait.isDue) this.check(watch);
    this.respondIfDue(wait);
  }

  private respondIfDue(wait: Wait): void {
    if (wait.isDue && (wait.checking === 0 || wait.largeBytes >= limits.largeValuesMaxBytes))
      this.remove(wait).resolve([...wait.outcomes.values()].sort((a, b) => a.index - b.index));
  }

  private remove(wait: Wait): Wait {
    wait.timer?.cancel();
    this.waits.delete(wait.query.waitId);
    for (const watch of wait.watches) {
      const others = this.byIdHash.get(watch.idHash);
      others?.delete(watch);
      if (others?.size === 0) this.byIdHash.delete(watch.idHash);
      this.queue.delete(watch);
    }
    if (this.waits.size === 0) this.sources.state.onRunChange = undefined;
    return wait;
  }
}
