// Owns: answers to questions about the state. Rows are shown by show.ts; whether an answer is linearizable is settled before it
// is asked here (replica.ts). Lists of jobs are joblist.ts's, of executions executionlist.ts's.
// (U1) Every answer is put together in slices that all reads share (slices.ts), so that no listing, and no number of them, delays a
//      heartbeat. A page is not a picture of one index: a job is listed if it was there when its slice was read (H16.15).
// (U2) Live executions and jobs by status are found through their own tables and rows, by type and time through columns; definitions
//      are read only of what is answered.

import { listHolds } from "./holds.ts";
import { executionId, parseExecutionId, tokenText } from "../../base/token.ts";
import { mayHaveEvents, withEvent } from "../../jobs/schedules/events.ts";
import { findJob } from "../../jobs/apply/applychanges.ts";
import { predecessorsOf } from "../../jobs/lineage.ts";
import { findEnded } from "../../jobs/tables/endedrows.ts";
import type { StoredEvent } from "../../jobs/tables/eventlog.ts";
import type { State } from "../../jobs/state.ts";
import type {
  ActivityView,
  Answer,
  EventPosition,
  EventView,
  ExecutionFilter,
  ExecutionView,
  JobFilter,
  JobView,
  OperationView,
  Page,
  Query,
} from "../../jobs/views.ts";
import { listedNodes, nodeView } from "../../jobs/views/nodes.ts";
import { endedTokens } from "../../jobs/views/pods.ts";
import { deletedRowOf } from "../../jobs/views/show.ts";
import { limits } from "../../limits.ts";
import type { System } from "../../system.ts";
import { Demands } from "./stats/demand.ts";
import { dueTimes } from "./duetimes.ts";
import { calendarsOf } from "./calendars.ts";
import { ExecutionList } from "./executionlist.ts";
import { secretPage } from "./secretpage.ts";
import { auditPage } from "./auditpage.ts";
import { Attempts } from "./attempts.ts";
import { ActivityRing, PastActivity } from "./stats/activity.ts";
import { FollowUps } from "./followups.ts";
import { jobGraph } from "./jobgraph.ts";
import { Forecasts } from "./forecast/forecastcache.ts";
import { JobList } from "./joblist.ts";
import { RunIndex } from "./search/run-index.ts";
import { SortedJobs } from "./search/sortedjobs.ts";
import { SortedRuns } from "./search/sorted-runs.ts";
import { survey, type Lists } from "./search/surveys.ts";
import { managedAnswer } from "./managedanswers.ts";
import { HeldBack } from "./stats/heldback.ts";
import { CompletedCounts, JobTypeCounts } from "./stats/job-types.ts";
import { Owners } from "./owners.ts";
import { RecentRuns } from "./recentruns.ts";
import { operationViews } from "./operationviews.ts";
import { namespacesIn, narrowed, noJob, rightsOf, SpaceCounts, withCursorMarked, within } from "./namespaces/visibility.ts";
import { Slices } from "./slices.ts";
import type { Caller, Read } from "./slices.ts";
import type { ColdPages, HistoryReader } from "./stores.ts";
import { ProgressBoard } from "./results/progress.ts";
import { withDetails } from "./results/job-details.ts";
import { ResultWaits } from "./results/waits.ts";
import { everything, type Rights } from "../../jobs/access.ts";
import { showStepLog } from "../../jobs/views/steps.ts";
import { backupStatus } from "../../planner/backup-status.ts";
import { isAtLetters } from "../../jobs/operations/table.ts";
import { offeredActions } from "../../jobs/views/actions.ts";
import { DeadLetterCounts } from "./stats/dead-letter-counts.ts";
import { TableCounts } from "./stats/table-counts.ts";
import { countedAs } from "../../jobs/counted.ts";
import { exactFirst } from "./search/exact-matches.ts";
import { withoutErased } from "./erasure-plans.ts";
import { planErasures } from "./erasure-scope.ts";
import { effectsOfDeletion, effectsOfRun } from "../../jobs/families/cancel-effects.ts";
import { EarlierJobSearch } from "../../jobs/views/earlier-job.ts";
import { FamilyViews } from "./families/family-views.ts";
import { currentSequence } from "../../jobs/workflows/continued-runs.ts";
import { withdrawalOf } from "../../jobs/workflows/step-attempts.ts";
import { ReadAhead } from "./search/read-ahead.ts";

type JobQuery = Extract<Query, { kind: "job" }>;
/** What a node answers from its state and history, without asking other members. */
export type StateQuery = Exclude<Query, { kind: "cluster" | "queues" | "demand" | "bodies" | "erasures" | "space" }>;

const EVENTS_PER_STEP = 8;

export class Queries {
  private readonly state: State;
  private readonly system: System;
  private readonly cold: ColdPages;
  private readonly history: HistoryReader;
  readonly slices: Slices;
  private readonly owners: Owners;
  readonly forecasts: Forecasts;
  readonly demands: Demands;
  readonly activity: ActivityRing;
  readonly pastActivity: PastActivity;
  readonly heldBack: HeldBack;
  private readonly jobs: JobList;
  private readonly sorted: SortedJobs;
  private readonly sortedRuns: SortedRuns;
  private readonly executions: ExecutionList;
  private readonly recent: RecentRuns;
  readonly followUps: FollowUps;
  readonly spaceCounts: SpaceCounts;
  private readonly tables: TableCounts;
  readonly jobTypes: JobTypeCounts;
  readonly progress: ProgressBoard;
  readonly results: ResultWaits;

  constructor(
    state: State, stored: HistoryReader, cold: ColdPages, system: System,
    retentionDays: () => number = () => limits.historyRetentionDefaultDays,
  ) {
    const history = withoutErased(state, stored);
    this.state = state;
    this.system = system;
    this.cold = cold;
    this.history = history;
    this.slices = new Slices(system);
    this.owners = new Owners(state, cold);
    this.activity = new ActivityRing(state.events.counts, system, () => state.clockMs, state.groups.spaces);
    this.pastActivity = new PastActivity({ state, history, owners: this.owners, slices: this.slices, ring: this.activity });
    state.events.onMinute = (nowMs) => this.activity.turn(nowMs);
    this.forecasts = new Forecasts(state, this.slices, system, (job) => this.owners.now(job));
    this.demands = new Demands(state, this.forecasts, this.slices, system);
    const [tables, letters] = [new TableCounts(state, this.slices, system), new DeadLetterCounts(state, cold)];
    const kept = { tables, letters, completed: new CompletedCounts(state, history, this.owners) };
    this.tables = tables;
    this.heldBack = new HeldBack(state, tables, this.slices, system);
    this.spaceCounts = new SpaceCounts(tables);
    this.jobs = new JobList(state, history, cold, () => system.monotonicMs());
    this.sorted = new SortedJobs(state, this.jobs, this.slices, system);
    this.sortedRuns = new SortedRuns(system);
    const index = new RunIndex({ state, history, cold, jobs: this.jobs });
    this.executions = new ExecutionList(state, history, this.owners, index, (jobId) => this.chainOf(jobId));
    this.followUps = new FollowUps({ state, cold, slices: this.slices, kept, ahead: new ReadAhead(system), retentionDays });
    this.recent = new RecentRuns(state, history, (jobId) => this.chainOf(jobId));
    this.jobTypes = new JobTypeCounts(state, kept, this.slices);
    this.progress = new ProgressBoard(state, system);
    this.results = new ResultWaits({ state, history, progress: this.progress }, this.slices, system);
  }

  async answer(query: StateQuery, caller?: Caller): Promise<Answer> {
    const whole = await this.whole(this.withTime(within(this.state, query)), caller);
    const detailed = "withDetails" in query ? await this.detailed(whole, query, caller) : whole;
    const read = this.slices.begin(Number.POSITIVE_INFINITY, caller);
    const namespaces = await namespacesIn(this.state, read, query, detailed);
    return withCursorMarked(this.state, query, narrowed(this.state, query, detailed, namespaces));
  }

  private async detailed(answer: Answer, query: Query, caller?: Caller): Promise<Answer> {
    const [reader, run] = [query.reader ?? 0, query.kind === "job" ? query.awaited : undefined];
    const [lists, read] = [this.lists(), this.slices.begin(Number.POSITIVE_INFINITY, caller)];
    const families = new FamilyViews({ ...lists, read });
    const sources = { ...lists, progress: this.progress, families, nowMs: this.system.wallMs(), reader };
    if (answer.kind === "jobs") return { ...answer, page: { ...answer.page, items: await withDetails(sources, read, answer.page.items) } };
    return answer.kind === "job" && answer.job ? { ...answer, job: (await withDetails(sources, read, [answer.job], run))[0] } : answer;
  }

  private withTime<Asked extends Query>(query: Asked): Asked {
    const asked: Query = query;
    const isByCount = (asked.kind === "jobs" || asked.kind === "job_counts") && asked.filter.countedAs !== undefined;
    return isByCount ? { ...query, filter: { ...asked.filter, nowMs: this.system.wallMs() } } : query;
  }

  private lists(): Lists {
    const { state, cold, system, jobs, tables, history, owners } = this;
    return { state, cold, system, jobs, tables, history, owners, runs: this.executionsBy.bind(this) };
  }

  private async whole(query: StateQuery, caller?: Caller): Promise<Answer> {
    const read = this.slices.begin(limits.readSpendMs, caller);
    switch (query.kind) {
      case "job": {
        const job = await this.withEarlierJob(await this.job(read, query.jobId), query, caller);
        return { kind: "job", job: job && query.withActions ? (await this.withFamilies(read, [this.withActions(job, query)]))[0] : job };
      }
      case "jobs":
        return { kind: "jobs", page: await this.jobsBy(read, query) };
      case "job_counts":
      case "execution_counts":
      case "suggestions":
      case "operation_preview":
        return survey(this.lists(), this.slices.begin(limits.surveySpendMs, caller), query);
      case "execution":
        return { kind: "execution", execution: await this.execution(read, query) };
      case "executions":
        return { kind: "executions", page: await this.runsBy(read, query) };
      case "results":
        return { kind: "results", outcomes: await this.results.wait(query, query.reader) };
      case "stop_waiting":
        this.results.stop(query.waitId);
        return { kind: "stop_waiting" };
      case "erasure_plans":
        return { kind: "erasure_plans", ...(await planErasures({ ...this.lists(), read }, query.jobIds, query.scope)) };
      case "holds":
        return listHolds(this.state, read, query);
      case "ended_tokens":
        return endedTokens(this.state, query.tokens);
      case "nodes":
        return { kind: "nodes", nodes: listedNodes(this.state, this.system.wallMs()).map(nodeView) };
      case "graph":
        return { kind: "graph", graph: await jobGraph(this.state, read, query.jobId, this.system.wallMs()) };
      case "dead_letters":
      case "failures":
        return this.letters(read, query);
      case "due_times":
        return { kind: "due_times", found: await dueTimes(this.state, this.history, this.slices, query) };
      case "operations":
        return { kind: "operations", operations: await this.operationsBy(query) };
      case "alerts":
        return { kind: "alerts", alerts: this.followUps.alerts(this.history) };
      case "backups":
        return { kind: "backups", status: backupStatus(this.state, this.system.wallMs()), predecessors: predecessorsOf(this.state) };
      case "managed_set":
      case "managed_items":
      case "managed_room":
        return managedAnswer(this.state, this.cold, read, query);
      case "namespaces":
        return { kind: "namespaces", namespaces: this.state.groups.spacesInUse(this.state.steps) };
      case "type_names":
        return { kind: "type_names", names: this.jobTypes.names() };
      case "job_types": {
        const runsIn = query.reader ? rightsOf(this.state, query.reader).where("executions:read") : undefined;
        return { kind: "job_types", types: await this.jobTypes.list({ ...query, runsIn }, caller) };
      }
      case "secrets":
        return { kind: "secrets", page: await secretPage(this.cold, query) };
      case "calendars":
        return { kind: "calendars", calendars: calendarsOf(this.state, query.name) };
      case "audit":
        return { kind: "audit", page: await auditPage(this.cold, (book) => this.state.audit.last(book), query) };
      case "activity":
        return { kind: "activity", activity: await this.pastActivity.addTo(await this.activityBy(query), query) };
      case "forecast":
        return { kind: "forecast", forecast: await this.forecasts.between(query.fromMs, query.toMs, query.namespaces, query.queue) };
      case "events":
        return this.events(read, query.after, query.limit);
    }
  }

  private async letters(read: Read, query: Extract<Query, { kind: "dead_letters" | "failures" }>): Promise<Answer> {
    const { followUps } = this;
    const { kind, namespaces } = query;
    const filter = { ...query.filter, namespaces };
    const count = (): Promise<number> => followUps.lettersIn(namespaces, read.caller);
    if (kind === "failures") return { kind, ...(await followUps.failures(filter, query.isByType, read.caller)), count: await count() };
    const { sort, limit, cursor } = query;
    const page = await (sort === undefined
      ? followUps.deadLetters(read, filter, limit, cursor)
      : followUps.lettersByTime(read, filter, sort === "time" ? 1 : -1, limit, cursor));
    return { kind, page, count: await count() };
  }

  /** `left` counts the jobs of all namespaces, so a caller who sees only some gets no more than the number of their own. */
  private async operationsBy({ number, namespaces }: Extract<Query, { kind: "operations" }>): Promise<OperationView[]> {
    const views = operationViews(this.state, number);
    if (namespaces === undefined || views.every(({ left }) => left === 0)) return views;
    const [{ jobs }, letters] = [await this.spaceCounts.of(namespaces), await this.followUps.lettersIn(namespaces)];
    return views.map((view) => {
      return view.backfill === undefined ? { ...view, left: Math.min(view.left, isAtLetters(view) ? letters : jobs) } : view;
    });
  }

  private async activityBy({ fromMs, toMs, stepMs, namespaces }: Extract<Query, { kind: "activity" }>): Promise<ActivityView> {
    if (namespaces === undefined) return this.activity.between(fromMs, toMs, stepMs);
    const { view, step } = this.activity.look(fromMs, toMs, stepMs, namespaces);
    await this.slices.whole(step);
    return view;
  }

  private async job(read: Read, jobId: string): Promise<JobView | undefined> {
    let job: JobView | undefined;
    await read.run(() => {
      job = this.jobs.one(jobId);
      return true;
    });
    return job?.execution === undefined ? job : { ...job, execution: this.progress.withStep(job.execution) };
  }

  /** Searches only if nothing else explains the wait. A search that runs out of time names the earliest job that it has found. */
  private async withEarlierJob(job: JobView | undefined, query: JobQuery, caller?: Caller): Promise<JobView | undefined> {
    if (job === undefined || (query.overdueBeforeMs ?? query.withDetails) === undefined) return job;
    const search = (job.waitingFor ?? job.blockers) ? undefined : EarlierJobSearch.for(this.state, findJob(this.state, job.jobId));
    if (search !== undefined) await this.slices.begin(limits.readSpendMs, caller).run(() => search.step());
    return search?.blocker ? { ...job, waitingFor: { reason: "key", text: search.blocker.text }, blockers: [search.blocker] } : job;
  }

  private async execution(read: Read, query: Extract<Query, { kind: "execution" }>): Promise<ExecutionView | undefined> {
    const { state } = this;
    const { withAttempts = false, withSteps = false, reader = 0 } = query;
    const current = query.orRedrive === true ? currentSequence(state, query.executionId) : 0;
    const id = current === 0 ? query.executionId : executionId(state.idSpace, current);
    const execution = await this.executions.one(read, id).then((run) => run && this.progress.withStep(run));
    if (execution === undefined || !withAttempts) return execution && { ...execution, ...withdrawalOf(state, id) };
    const { progress } = this.progress.of(id) ?? {};
    const rights = reader === 0 ? everything : rightsOf(state, reader);
    const steps = withSteps && (await this.withSteps(read, execution, rights));
    return new Attempts(state).add(read, { ...execution, ...steps, ...(progress !== undefined && { progress }) });
  }

  private async withSteps(read: Read, execution: ExecutionView, rights: Rights): Promise<ExecutionView> {
    const { state } = this;
    const sequence = parseExecutionId(state.idSpace, execution.executionId) ?? 0;
    const cancelEffects = execution.endAtMs === undefined ? (effectsOfRun(state, sequence) ?? {}) : undefined;
    const run = { ...execution, ...showStepLog(state, sequence, rights, execution.jobId), ...(cancelEffects && { cancelEffects }) };
    const children = await new FamilyViews({ ...this.lists(), read }).childrenOf(run, sequence);
    return children.length === 0 ? run : { ...run, children };
  }

  /** Only for jobs that were asked for by id, because it can take a search of the history. */
  private async withFamilies(read: Read, jobs: readonly JobView[]): Promise<JobView[]> {
    const [families, shown] = [new FamilyViews({ ...this.lists(), read }, jobs), [] as JobView[]];
    for (const job of jobs) {
      const relatives = await families.relativesOf(job);
      await read.runToEnd(() => {
        shown.push({ ...job, relatives, cancelEffects: effectsOfDeletion(this.state, job.jobId) });
        return true;
      });
    }
    return shown;
  }

  private withActions(job: JobView, { withActions }: { readonly withActions?: true }): JobView {
    if (!withActions) return job;
    return { ...job, ...offeredActions(this.state, job.jobId, this.system.wallMs()) };
  }

  /** Leaves out a job that has left the wanted counts since it was found. */
  private withCount(view: JobView, { countedAs: wanted, nowMs = 0 }: JobFilter): JobView[] {
    if (wanted === undefined || view.countedAs !== undefined) return [view];
    const job = findJob(this.state, view.jobId);
    const status = job === 0 ? undefined : countedAs(this.state, job, wanted, Math.max(this.state.clockMs, nowMs));
    return status === undefined ? [] : [{ ...view, countedAs: status }];
  }

  private async jobsBy(read: Read, query: Extract<Query, { kind: "jobs" }>): Promise<Page<JobView>> {
    const { sort, filter, limit, cursor } = query;
    const { state, cold, jobs } = this;
    const isLookedUp = filter.isWide === true && filter.jobIds === undefined;
    const unsorted = (): Promise<Page<JobView>> =>
      isLookedUp ? exactFirst({ state, cold, jobs }, read, filter, limit, cursor) : jobs.page(read, filter, limit, cursor);
    const found = await (sort === undefined ? unsorted() : this.sorted.page(sort, query));
    const page = { ...found, items: found.items.flatMap((job) => this.withCount(this.withActions(job, query), filter)) };
    if (query.withActions && filter.jobIds !== undefined) page.items = await this.withFamilies(read, page.items);
    return query.recent === undefined ? page : { ...page, items: await this.recent.add(read, page.items, query.recent) };
  }

  private async runsBy(read: Read, query: Extract<Query, { kind: "executions" }>): Promise<Page<ExecutionView>> {
    if (query.sort !== undefined) return this.sortedRuns.page(this.lists(), this.slices.begin(limits.surveySpendMs, read.caller), query);
    const page = await this.executionsBy(read, query.filter, query.limit, query.cursor);
    return { ...page, items: page.items.map((run) => this.progress.withStep(run)) };
  }

  private async executionsBy(
    read: Read, filter: ExecutionFilter, limit: number, cursor: string | undefined,
  ): Promise<Page<ExecutionView>> {
    const { jobId } = filter;
    if (jobId === undefined) return this.executionsOfAll(read, filter, limit, cursor);
    let at: { job: number; newest: number } | undefined;
    let hasEvents = true;
    await read.run(() => {
      at = this.chainOf(jobId);
      // By the end of the page, the job may have left its row.
      if (at?.job) hasEvents = mayHaveEvents(this.state, at.job);
      return true;
    });
    if (at === undefined) throw noJob(jobId);
    const page = await this.executions.ofJob(read, jobId, filter, limit, cursor);
    return hasEvents ? { ...page, items: page.items.map((run) => withEvent(this.state, run)) } : page;
  }

  /** Who may see little among much would turn one empty page after the other: he has more time for the first that has something. */
  private async executionsOfAll(
    read: Read, filter: ExecutionFilter, limit: number, cursor: string | undefined,
  ): Promise<Page<ExecutionView>> {
    let page = await this.executions.page(read, filter, limit, cursor);
    const isSparse = filter.countUpTo === undefined && (filter.namespaces ?? filter.search ?? filter.label ?? filter.ranOn) !== undefined;
    for (let left = isSparse ? limits.emptyReadsMax : 0; left > 0 && page.items.length === 0; left--) {
      if (page.cursor === undefined) break;
      page = await this.executions.page(this.slices.begin(limits.readSpendMs, read.caller), filter, limit, page.cursor);
    }
    return page;
  }

  /** The number of a job in the table, 0 of one that ended, and its newest record; undefined when there is no such job. */
  private chainOf(jobId: string): { job: number; newest: number } | undefined {
    const found = findJob(this.state, jobId);
    const ended = found === 0 ? findEnded(this.state, jobId) : undefined;
    const job = ended === undefined ? found : deletedRowOf(this.state, ended);
    if (job !== 0) return { job, newest: this.state.jobs.history(job) };
    return ended && { job: 0, newest: ended.ordinal };
  }

  private async events(read: Read, after: EventPosition | undefined, limit: number): Promise<Answer> {
    const { events } = this.state;
    const oldest = events.oldest();
    const newest = events.newest();
    const stored = after === undefined ? [] : (events.after(after, Math.min(limit, limits.eventsPerPageMax)) ?? []);
    const shown: EventView[] = [];
    const names = new Map<string, string | undefined>();
    if (stored.length > 0)
      await read.run(() => {
        const end = Math.min(shown.length + EVENTS_PER_STEP, stored.length);
        while (shown.length < end) shown.push(this.showEvent(stored[shown.length] as StoredEvent, names));
        return end === stored.length;
      });
    return { kind: "events", events: shown, oldest, newest };
  }

  /** `names`: of jobs that were named before, since most events of an execution come close together. */
  private showEvent(event: StoredEvent, names: Map<string, string | undefined>): EventView {
    const { state } = this;
    const started = event.type === "execution.started";
    const who = `${event.job}:${event.generation}`;
    if (event.job !== 0 && !names.has(who)) names.set(who, this.nameOf(event.job, event.generation));
    return {
      position: event.position,
      type: event.type,
      atMs: event.atMs,
      jobId: event.job === 0 ? undefined : names.get(who),
      executionId: event.sequence === 0 ? undefined : executionId(state.idSpace, event.sequence),
      nodeId: event.node === 0 ? undefined : state.nodes.number(event.node)?.id,
      attempt: event.attempt === 0 ? undefined : event.attempt,
      fencingToken: event.token === 0 ? undefined : tokenText(event.token, state.shard),
      scheduledAtMs: event.scheduledAtMs === 0 ? undefined : event.scheduledAtMs,
      latenessMs: started ? Math.max(0, event.atMs - event.scheduledAtMs) : undefined,
    };
  }

  private nameOf(job: number, generation: number): string | undefined {
    const { jobs, departed } = this.state;
    if ((jobs.pool.has(job) || jobs.pool.isParked(job)) && jobs.generation[job] === generation) return this.owners.now(job);
    return departed.get(job, generation);
  }
}
