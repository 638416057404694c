// Decides which jobs a bulk operation selects. The operation and its preview share this, so that they agree.

import { Kept } from "../../../base/kept.ts";
import type { Rights } from "../../../jobs/access.ts";
import { findJob } from "../../../jobs/apply/applychanges.ts";
import { isCounted, isLeftOut, stopsDeleted, takesNewlyDue } from "../../../jobs/operations/apply.ts";
import { unstoppedAttempts } from "../../../jobs/apply/deleted-runs.ts";
import { decodeDefinition, settingsOf, specOf } from "../../../jobs/definition.ts";
import { isOneOffJob } from "../../../jobs/schedules/events.ts";
import { endings } from "../../../jobs/history.ts";
import type { RedriveStepItem } from "../../../jobs/operations/items.ts";
import { isAt } from "../../../jobs/places.ts";
import type { State } from "../../../jobs/state.ts";
import type { DeadLetterRow } from "../../../jobs/dead-letters/table.ts";
import { definitionOf, DefinitionWalk } from "../../../jobs/tables/definitionrows.ts";
import { findEnded } from "../../../jobs/tables/endedrows.ts";
import { jobFlags } from "../../../jobs/tables/jobtable.ts";
import { permissionFor, type OperationRow, type Selection } from "../../../jobs/operations/table.ts";
import type { JobFilter } from "../../../jobs/views.ts";
import { JobScan } from "../../../jobs/views/jobscan.ts";
import { isSelected } from "../../../jobs/views/manychanges.ts";
import { containsError, containsText, letterText, searchBy, searchOf, storedTexts, type Search } from "../../../jobs/views/searchtext.ts";
import { jobStatus } from "../../../jobs/views/show.ts";
import { limits } from "../../../limits.ts";
import { byLabels, labelTerms } from "../../../jobs/views/filters.ts";
import { SYSTEM_NAMESPACE } from "../../../definition/backup-job.ts";
import { runsOnce, type JobSpec } from "../../../definition/spec.ts";
import { mayChangeAlert } from "../../../jobs/alerts/rights.ts";
import { hookedJobId } from "../../../base/abilities.ts";
import { ancestorsOf, isGroupItem } from "../../../jobs/families/relatives.ts";
import { hasWait, selectedWait } from "../../../jobs/apply/wake.ts";
import type { Allowance } from "./allowance.ts";
import { errorOfJob, type Records } from "./error-search.ts";
import { asksForTraits, hasNames } from "./tablesearch.ts";

type Selecting = Pick<OperationRow, "action" | "select" | "byWords" | "index" | "dependants" | "final"> &
  Partial<Pick<OperationRow, "end" | "running" | "beganAtMs">>;

/** What a job's definition says about the selection. With `ifError`, only the text of a wide search is missing. */
const verdicts = { no: 0, yes: 1, ifError: 2 } as const;
const VERDICTS = 4;

/** By selection, which an operation keeps through its steps. A job's entry has its generation, its revision and the verdict. */
const remembered = new WeakMap<Selection, { readonly payloadsIn: string; readonly byJob: Kept<number, number> }>();

function verdictsFor(select: Selection, filter: JobFilter): Kept<number, number> {
  const payloadsIn = JSON.stringify(filter.payloadsIn ?? []);
  const known = remembered.get(select);
  if (known?.payloadsIn === payloadsIn) return known.byJob;
  const byJob = new Kept<number, number>(limits.verdictsKeptMax);
  remembered.set(select, { payloadsIn, byJob });
  return byJob;
}

/** A dependent job recurs if one of its upstream jobs does. If there are too many to look at, it is taken to recur. */
function mayRecur(state: State, job: number): boolean {
  const { jobs, links, everyNode } = state;
  const reached = new Set([job]);
  for (const each of reached) {
    if (each === 0 || isOneOffJob(state, each)) continue;
    if (jobs.has(each, jobFlags.follows)) for (const { upstream } of links.edgesOf(each)) reached.add(upstream);
    else if (!everyNode.isParent(each) || settingsOf(definitionOf(state, each)).schedule.kind !== "at") return true;
    if (reached.size > limits.pageMax) return true;
  }
  return false;
}

export class JobSelector {
  readonly filter: JobFilter;
  /** Set if the operation deletes selected dependents ahead of their turn. */
  readonly deletionOrder: DeletionOrder | undefined;
  private readonly state: State;
  private readonly operation: Selecting;
  private readonly rights: Rights;
  private readonly walk: DefinitionWalk;
  private readonly scan: JobScan;
  private readonly allowance: Allowance;
  private readonly search: Search | undefined;
  private readonly verdicts: Kept<number, number>;
  private readonly allowed = new Map<string, boolean>();
  private readonly parents = new Map<number, boolean>();

  /** Any question may read the definitions of many relatives, so ask it through `allowance`. */
  constructor(state: State, operation: Selecting, rights: Rights, allowance: Allowance) {
    const { namespace, labels = {}, prefix, search, status, queue, jobType, lastStatus, owner, due } = operation.select;
    const visible = rights.where("jobs:read");
    const wanted = namespace === undefined ? visible && [...visible] : [namespace].filter((name) => visible?.has(name) ?? true);
    this.state = state;
    this.operation = operation;
    this.rights = rights;
    this.allowance = allowance;
    this.walk = new DefinitionWalk(state);
    const isOrdered = operation.action === "cancel" && operation.dependants !== "cancel";
    this.deletionOrder = isOrdered ? new DeletionOrder(state, (job) => job < (operation.end ?? Infinity) && this.changes(job)) : undefined;
    this.filter = {
      // A recurring job never has the status of its run, so `fits` looks at the runs themselves.
      status: operation.action === "wake" && status === selectedWait(operation.select) ? undefined : (status as JobFilter["status"]),
      queue,
      jobType,
      prefix,
      ...byLabels(labelTerms(labels)),
      namespaces: wanted,
      ...searchBy(search, rights, operation.byWords),
      isWide: operation.select.isWide,
      countedAs: takesNewlyDue(state, operation) ? ["scheduled", "waiting"] : operation.select.countedAs && [operation.select.countedAs],
      withDeleted: operation.select.deleted === true || operation.running === "cancel",
      lastStatus: lastStatus as JobFilter["lastStatus"],
      owner,
      startFromMs: due?.fromMs,
      startToMs: due?.toMs,
    };
    this.scan = new JobScan(state, this.filter);
    this.search = search === undefined ? undefined : searchOf(this.filter);
    this.verdicts = verdictsFor(operation.select, this.filter);
  }

  /** Checks a job against the rest of the filter. The table search has checked the columns and the labels. */
  fits(job: number): boolean {
    return this.rowFits(job) && !this.isLater(job);
  }

  /** Whether the job was created after the operation began. New jobs take the lowest free row, so below `end` they reuse one. */
  private isLater(job: number): boolean {
    return this.state.jobs.generation[job] !== 1 && this.walk.of(job).uid > this.operation.index;
  }

  private rowFits(job: number): boolean {
    const { jobs } = this.state;
    const { action } = this.operation;
    // Someone who pauses or deletes all jobs doesn't mean to stop the backups (H32).
    if (this.state.classOf(job).spec.namespace === SYSTEM_NAMESPACE) return false;
    if (action !== "wake" && this.state.hooks.has(job)) return false;
    if (this.isSpared(job)) return false;
    if (action === "wake" && !hasWait(this.state, job, selectedWait(this.operation.select))) return false;
    if (this.state.everyNode.copies.size > 0 && this.goesWithParent(job)) return false;
    // A finished job that is kept for its dependents leaves the table with the last of them, before its own turn.
    if (this.deletionOrder !== undefined && jobs.has(job, jobFlags.held)) return false;
    // A final cancellation meets it among the dead letters, and only there runs its onCancel.
    if (this.operation.final === true && jobs.has(job, jobFlags.held) && jobs.has(job, jobFlags.dead)) return false;
    if (action === "pause" && jobs.has(job, jobFlags.paused)) return false;
    if (action === "resume" && !jobs.has(job, jobFlags.paused)) return false;
    if (isLeftOut(this.state, this.operation, job)) return false;
    if (takesNewlyDue(this.state, this.operation) && !isCounted(this.state, this.operation, job)) return false;
    const { namespaces } = this.filter;
    return namespaces === undefined || namespaces.includes(this.state.spaceOf(job).name);
  }

  /** A paused alert would drop events, and a triggered one-off job would run twice. A cancel may have nothing left to do. */
  private isSpared(job: number): boolean {
    const { state } = this;
    const { action, select } = this.operation;
    if (state.jobs.has(job, jobFlags.deleted))
      return !stopsDeleted(state, this.operation, job) || unstoppedAttempts(state, job).length === 0;
    if (state.alerts.rows.has(job)) return true;
    return action === "trigger" ? !mayRecur(state, job) : select.recurring === false && mayRecur(state, job);
  }

  /** Whether the job is a copy of a selected every-node job. Such copies are changed and counted together with their parent. */
  private goesWithParent(job: number): boolean {
    const parent = this.state.everyNode.copies.get(job)?.parent;
    if (parent === undefined || this.operation.action === "wake") return false;
    const isChanged = this.parents.get(parent) ?? this.changes(parent);
    this.parents.set(parent, isChanged);
    return isChanged;
  }

  /**
   * Whether a deletion would refuse the job, because others still run after it. Each dependent must be selected and, without
   * `deletionOrder`, have an earlier row. The search ends after a page of such dependents, and takes the rest as deleted.
   */
  isKeptForFollowers(job: number): boolean {
    const { state, operation } = this;
    if (operation.action !== "cancel" || operation.dependants === "cancel" || !state.jobs.has(job, jobFlags.followed)) return false;
    if (this.deletionOrder) return !isGroupItem(state, job) && this.deletionOrder.dependentsOf(job, limits.pageMax) === undefined;
    const deleted = new Set([job]);
    for (const upstream of deleted) {
      const followers = state.links.followersOf(upstream);
      if ((followers.last() ?? 0) > upstream) return true;
      for (const follower of followers.first(limits.pageMax)) {
        if (!deleted.has(follower) && !this.changes(follower)) return true;
        if (deleted.add(follower).size > limits.pageMax) return false;
      }
    }
    return false;
  }

  /** The job's ancestors that a deletion takes too, outermost first. A copy of an every-node job goes with that job. */
  deletedAncestors(job: number): number[] {
    const { state, operation } = this;
    return ancestorsOf(state, job)
      .flatMap((each) => (each.job === 0 ? [] : (state.everyNode.copies.get(each.job)?.parent ?? each.job)))
      .filter((each) => each < (operation.end ?? Infinity) && this.changes(each) && !this.isKeptForFollowers(each))
      .toReversed();
  }

  /** Checks a job that the table search hasn't found against the whole selection. A wide search needs `history`. */
  changes(job: number, history?: Records): boolean {
    const { state, search } = this;
    if (this.scan.next(job, job + 1) !== job || !this.rowFits(job) || !this.mayChange(job)) return false;
    const verdict = this.verdictOn(job);
    if (verdict !== verdicts.ifError || search === undefined) return verdict === verdicts.yes;
    const error = errorOfJob(state, history, job, () => this.walk.of(job).jobId);
    return containsError(search, state.classOf(job).spec.jobType, error);
  }

  private verdictOn(job: number): number {
    const { filter, search } = this;
    const { generation, revision } = this.state.jobs;
    if (generation[job] === 1 && (filter.prefix ?? search) === undefined && !asksForTraits(filter)) return verdicts.yes;
    const version = VERDICTS * ((revision[job] as number) * 2 ** 16 + (generation[job] as number));
    const known = this.verdicts.get(job) ?? 0;
    if (known - (known % VERDICTS) === version) return known % VERDICTS;
    this.allowance.beforeRead();
    const verdict = this.judge(job);
    this.verdicts.add(job, version + verdict);
    return verdict;
  }

  private judge(job: number): number {
    const { filter, search } = this;
    const definition = this.walk.of(job);
    if (this.isLater(job) || !hasNames(definition, filter)) return verdicts.no;
    if (search === undefined || containsText(storedTexts(definition), search, filter)) return verdicts.yes;
    return search.isWide ? verdicts.ifError : verdicts.no;
  }

  mayChange(job: number): boolean {
    return this.mayIn(this.state.spaceOf(job).name);
  }

  private mayIn(namespace: string): boolean {
    const { action } = this.operation;
    const known = this.allowed.get(namespace);
    const may = known ?? this.rights.may(permissionFor(action), namespace);
    if (known === undefined) this.allowed.set(namespace, may);
    return may;
  }

  /** Rules a dead letter out by its own row, which is much cheaper than `letter`. */
  mayFit({ error, namespace, queue, currentType: jobType }: DeadLetterRow): boolean {
    if (!error.toLowerCase().includes(this.operation.select.error?.toLowerCase() ?? "")) return false;
    return namespace === undefined || queue === undefined || jobType === undefined || isAt({ namespace, queue, jobType }, this.filter);
  }

  /**
   * Whether a final cancellation takes this dead letter. An unfinished job has had its turn, and some filters match only those. A child's
   * failure is its parent's to undo.
   */
  private endsFinally(jobId: string, job: number, { schedule }: JobSpec): boolean {
    const { countedAs, lastStatus, due, recurring } = this.operation.select;
    if ((job !== 0 && !this.state.jobs.has(job, jobFlags.held)) || hookedJobId(jobId) !== undefined) return false;
    return (countedAs ?? lastStatus ?? due) === undefined && (recurring !== false || runsOnce(schedule));
  }

  /** Returns the step's item for a dead letter, with the size of its job's definition, or undefined if it isn't selected. */
  letter(jobId: string, row: DeadLetterRow): (RedriveStepItem & { readonly specBytes: number }) | undefined {
    const { state, filter, operation } = this;
    const { sequence, ending } = row;
    if (!this.mayFit(row)) return undefined;
    const job = findJob(state, jobId);
    const ended = job === 0 ? findEnded(state, jobId) : undefined;
    if (job === 0 && ended === undefined) return undefined;
    if (isLeftOut(state, operation, job)) return undefined;
    const definition = ended === undefined ? definitionOf(state, job) : decodeDefinition(ended.definition);
    const spec = filter.search === undefined ? { ...settingsOf(definition), payload: null } : specOf(definition);
    const status = ended === undefined ? jobStatus(state, job) : ended.status;
    const statuses: readonly string[] = [status, endings[ending] as string];
    if (operation.action === "cancel" && (row.parent !== undefined || !this.endsFinally(jobId, job, spec))) return undefined;
    const isVisible = filter.namespaces?.includes(spec.namespace) ?? true;
    if (!isVisible || !isSelected(operation, jobId, spec, this.rights, letterText(row)) || definition.uid > operation.index)
      return undefined;
    if (filter.lastStatus !== undefined && filter.lastStatus !== endings[ending]) return undefined;
    if (filter.status !== undefined && !statuses.includes(filter.status)) return undefined;
    const isFreed = operation.action === "cancel" && job !== 0 && !this.isKeptForFollowers(job);
    return {
      isForbidden: !this.mayIn(spec.namespace) || !mayChangeAlert(this.rights, spec),
      jobId,
      sequence,
      specBytes: definition.specJson.length,
      ...(isFreed && { isFreed }),
    };
  }
}

/** Orders a bulk deletion so that it isn't blocked by dependents that it selects itself (H33). */
export class DeletionOrder {
  private readonly links: State["links"];
  private readonly isSelected: (job: number) => boolean;
  /** Jobs that have a dependent that stays. Remembering them keeps a long chain from being walked once for each of its jobs. */
  private readonly blocked = new Set<number>();

  constructor({ links }: State, isSelected: (job: number) => boolean) {
    this.links = links;
    this.isSelected = isSelected;
  }

  /**
   * Lists up to `max` jobs that depend on `root`, directly or not, each after its own dependents. Jobs in `taken` count as deleted. Returns
   * undefined if it finds a dependent that stays, or a chain that is too deep.
   */
  dependentsOf(root: number, max: number, taken: ReadonlySet<number> = new Set()): number[] | undefined {
    const found = new Set<number>();
    const path = [{ job: root, from: 1 }];
    for (let last = path.at(-1); last !== undefined && found.size < max; last = path.at(-1)) {
      const next = this.links.followersOf(last.job).from(last.from);
      last.from = next + 1;
      if (next === 0) {
        path.pop();
        if (last.job !== root) found.add(last.job);
      } else if (!found.has(next) && !taken.has(next)) {
        if (path.length > limits.deletedChainDepthMax || this.blocked.has(next) || !this.isSelected(next)) {
          for (const { job } of path) this.blocked.add(job);
          return undefined;
        }
        path.push({ job: next, from: 1 });
      }
    }
    return [...found];
  }
}
