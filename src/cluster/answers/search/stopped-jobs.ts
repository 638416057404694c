// Finds the cancellation or pause that has yet to reach a job. Until it does, the job doesn't start (H22h).

import { everything } from "../../../jobs/access.ts";
import { ancestorsOf } from "../../../jobs/families/relatives.ts";
import type { State } from "../../../jobs/state.ts";
import { jobFlags } from "../../../jobs/tables/jobtable.ts";
import { isAtLetters, stopsJobs, type OperationFields, type OperationRow } from "../../../jobs/operations/table.ts";
import { operationWait } from "../../../definition/stop-waits.ts";
import type { JobView } from "../../../jobs/views.ts";
import { unlessMissing } from "../../../jobs/views/bodies.ts";
import { limits } from "../../../limits.ts";
import type { Stops } from "../../../planner/lines/withheld.ts";
import { Allowance } from "./allowance.ts";
import type { Records } from "./error-search.ts";
import { JobSelector } from "./jobselector.ts";

type Stopping = OperationFields & Pick<OperationRow, "number" | "index" | "beganAtMs">;
type Selecting = { readonly operation: Stopping; readonly selector: JobSelector };

export class StoppedJobs implements Stops {
  spentMs = 0;
  private readonly state: State;
  private readonly history: Records | undefined;
  private readonly monotonicMs: () => number;
  private readonly allowance: Allowance;
  /** The operations whose entries are in flight. They have negative numbers. */
  private readonly proposed = new Map<number, Stopping>();
  private proposals = 0;
  /** Selectors remember what they have read, so they are valid for one applied entry. */
  private known: { readonly index: number; readonly open: readonly Selecting[] } | undefined;

  constructor(state: State, history: Records | undefined, monotonicMs: () => number) {
    this.state = state;
    this.monotonicMs = monotonicMs;
    this.allowance = new Allowance(monotonicMs);
    this.history = history;
  }

  get isEmpty(): boolean {
    return this.open.length === 0;
  }

  /** Called for an operation that is put into an entry. Returns what to call once that is applied or lost. */
  propose(text: string, clockMs: number): () => void {
    const number = -++this.proposals;
    this.proposed.set(number, { ...(JSON.parse(text) as OperationFields), number, index: Number.POSITIVE_INFINITY, beganAtMs: clockMs });
    this.known = undefined;
    return () => {
      this.proposed.delete(number);
      this.known = undefined;
    };
  }

  isOpen(number: number): boolean {
    return this.open.some(({ operation }) => operation.number === number);
  }

  /** A job whose error this node has yet to fetch may match, so it waits as the operation does (H48). */
  of(job: number): Stopping | "later" | undefined {
    const beganMs = this.monotonicMs();
    const find = (): Selecting | undefined => this.open.find((each) => unlessMissing(() => this.takes(each, job)) !== false);
    const found = this.allowance.ask(beganMs + limits.operationSliceMs, find);
    this.spentMs += this.monotonicMs() - beganMs;
    return found === "later" ? found : found?.operation;
  }

  private get open(): readonly Selecting[] {
    const { state } = this;
    const { operations, principals, appliedIndex: index } = state;
    if (operations.running + this.proposed.size === 0) return [];
    if (this.known?.index === index) return this.known.open;
    const rows = [...operations.rows.values()].filter((row) => row.endedAtMs === 0 && !isAtLetters(row));
    const open = [...rows, ...this.proposed.values()].filter(stopsJobs).flatMap((operation) => {
      const rights = operation.by.number === 0 ? everything : principals.rightsOf(operation.by.number);
      return rights === undefined ? [] : { operation, selector: new JobSelector(state, operation, rights, this.allowance) };
    });
    this.known = { index, open };
    return open;
  }

  /** A job also goes with its every-node job. A cancellation takes descendants too, and perhaps dependents. */
  private takes({ operation, selector }: Selecting, job: number): boolean {
    const { state } = this;
    const reached = new Set([job]);
    for (const each of reached) {
      const isAhead = each >= Number(operation.at) && each < operation.end && !state.jobs.has(each, jobFlags.deleted);
      if (isAhead && selector.changes(each, this.history) && !selector.isKeptForFollowers(each)) return true;
      if (reached.size > limits.pageMax) return false;
      reached.add(state.everyNode.copies.get(each)?.parent ?? each);
      if (operation.action === "pause") continue;
      for (const ancestor of ancestorsOf(state, each)) reached.add(ancestor.job || each);
      if (operation.dependants !== "cancel" || !state.jobs.has(each, jobFlags.follows)) continue;
      for (const { upstream } of state.links.edgesOf(each)) reached.add(upstream || each);
    }
    return false;
  }
}

/** Says in a job's view that an operation holds it, unless it only has an attempt that is running or isn't due. */
export function withStop(stops: StoppedJobs, clockMs: number, job: number, view: JobView): JobView {
  const { execution, nextDueAtMs } = view;
  const operation = stops.of(job);
  if (operation === undefined || operation === "later") return view;
  const waitingFor = operationWait(operation);
  const isLive = execution !== undefined && execution.startAtMs === undefined && execution.endAtMs === undefined;
  if (isLive && (execution.nextAttemptAtMs ?? 0) <= clockMs) return { ...view, waitingFor, execution: { ...execution, waitingFor } };
  return nextDueAtMs === undefined ? view : { ...view, waitingFor };
}
