// Which state version has which behaviour. A cluster's version rises once every member understands the next one, and a released
// version's behaviour never changes (H14).

/** The newest state version that this build understands. */
export const NEWEST_STATE_VERSION = 9;
/** The last release's version. A node raises older data to it before it serves, and it is the lowest hold. */
export const OLDEST_SERVED_STATE_VERSION = 8;
export const OLDEST_SERVED_RELEASE = "0.8.0";

/** The state version that introduced each behaviour. Only apply, storage and migrations/ meet a state without those up to version 8. */
export const introducedIn = {
  deadLetters: 2,
  namespaces: 2,
  alerts: 2,
  /** Runs that catch up wait for each other, whatever the overlap policy. */
  orderedCatchUp: 2,

  /** An alert keeps the events of a message that failed. */
  alertRedelivery: 3,
  numberedChainRuns: 3,
  runInputs: 3,

  steps: 4,
  pods: 4,
  progress: 4,
  deletedDependantCounts: 4,
  /** A job keeps its due times, counts and limits when it becomes an every-node job, or stops being one. */
  everyNodeConversion: 4,
  /** An every-node job accounts for copies that are overdue, finished or waiting for room. */
  trackedCopies: 4,
  upserts: 4,
  countedAlertEvents: 4,
  /** A job's due times wait through a change while its queue is paused or its node is away. */
  changesDuringBreaks: 4,
  /** A restored cluster knows where it branched off. */
  lineage: 4,

  /** An accepted one-off job waits for room, a cancellation is final, and a pause creates no runs. */
  lifeCycleRules: 5,
  /** A handler that outlives its timeout keeps its slot, job and key. */
  overrunningHandlers: 5,
  /** Runs are marked with the abilities of their workers, and a marked run that fails or is cancelled gets a hook. */
  abilities: 5,
  /** `wake` also ends a backoff or a delay, and works in bulk, as does setting dead letters aside. */
  wakeAnyWait: 5,
  /** Concurrency keys and schedule windows are stored with each job. Keys can have rates, and take turns in fair queues. */
  perCustomer: 5,
  /** An operator's controls always fit, full tables make room fairly, and what is rarely changed isn't in every checkpoint. */
  sharedRoom: 5,
  /** A group's items can be cancelled, and its summary can run again. */
  groupActions: 5,
  /** Workflows with their waits, signals and children. For any run: which step failed, and a redrive that retries a stored failure. */
  workflows: 5,
  /** Completed runs are counted, a dead letter names its namespace and queue, and an operation can select by count or error. */
  keptCounts: 5,
  /** A job can be on hold between its outbox rows, and any caller can wait for a row's result. */
  orderedChanges: 5,
  /** A node that waits for room for its copy keeps its boot, and its runs from the moment of a resume. */
  owedToWaitingNodes: 5,
  /** Finished jobs are listed by day, and the bodies of one-off jobs are in files. */
  bodyFiles: 5,
  /** A job or its namespace can say how long its body is kept. */
  keep: 5,
  /** The data of finished jobs can be erased. */
  erasures: 5,
  /** `lost_if_evicted`, `give_up_on_timeout` and the misfire policy `fire_once_within`. */
  cronJobSafeguards: 5,

  /** An upgrade records since when the receipts of outbox rows are shared. */
  sharedKeysSince: 6,
  /** Bulk actions, redrives and `keep` take a job's relatives into account. */
  families: 6,
  /** A workflow can stop what it began, and its waits are checked against its code. */
  stoppingWork: 6,
  /** A restart can pass unread signals to the next run. */
  carriedSignals: 6,
  /** A set of schedules remembers an outdated caller, and an identical `set` of one of its jobs is unchanged. */
  scheduleRollbacks: 6,
  /** Of the jobs with one concurrency key that are due at the same time, the one created first starts first. */
  keyOrder: 6,
  ratesByValue: 6,
  /** Finished jobs are counted by status, namespace, queue and type, and completion reads them in the order of their files. */
  endedCounts: 6,
  /** A checkpoint lists only the files of bodies that changed. */
  markPages: 6,
  /** `keep` and expiry reach blocks and the details of runs, labels leave traces, and a wipe needs no erased job. */
  oneRemoval: 6,
  /** Definitions and the values of runs leave the state for the files once no job needs them. */
  filing: 6,
  /** A replaced run leaves its job's dead letter alone even if the next run is already queued. */
  queuedSuccessors: 6,
  /** The redrive of an extra run is an extra run too. */
  extraRedrives: 6,
  /** `large_values`, and workers that declare support for it. */
  largeValues: 6,
  /** An entry archives a limited number of bytes. */
  archivingBySize: 6,

  /** A fast rate makes up for a little lateness. */
  rateSlack: 7,
  /** A member runs HTTP and email alerts beyond its slots. */
  spareAlertSlots: 7,
  /** In full tables, a first child finds room at every depth. */
  childRoom: 7,
  /** A segment counts a finished job whose body came from another, which then no longer does. */
  movedBodies: 7,
  /** The hooks of one job never run at once. */
  hooksInTurn: 7,
  /** An update gives `large_values` to a job's unfinished runs, and a redrive gives it to a failed job. */
  lateLargeValues: 7,

  /** With the overlap policy `skip`, runs of every kind wait for each other. */
  strictSkip: 8,
  /** A job's due times wait through a change while no node can run it. */
  changesWithoutNode: 8,
  /** A set keeps the labels of a change that the leader hadn't applied yet, and is refused if a job would have too many. */
  keptLabels: 8,
  /** The recovery of a sole member keeps its waiting at-most-once runs, and its jobs on hold. */
  wholeRecoveries: 8,
  /** Every run has the limits that took `large_values` before. */
  oneSizeLimit: 8,
  /** A run that starts on a worker that has declared its type at most once is marked so. */
  declaredDelivery: 8,
  /** A run whose payload a worker can't read waits for another, uncounted, and keeps its place in its key's order. */
  unreadablePayloads: 8,
  /** A redrive continues the failed run, with its id for workers and its checkpoint. What may repeat or undo work is refused. */
  continuedRuns: 8,
  /** A cancelled job that has begun keeps its id, and a cancellation ends a dead letter. */
  begunJobsKeepIds: 8,
  /** A run keeps its place in its key's order during a backoff. */
  orderedBackoffs: 8,
  /** `onFailure` waits for the descendants that are at work, and those that sleep or wait are held. */
  heldDescendants: 8,
  /** Every restart passes on its run's unread signals, and the ids of all its signals. */
  signalsOfKeys: 8,
  /** A set for the very time that has already run starts nothing. */
  setsOfPastRuns: 8,
  /** A recurring job's own `keep` counts from the end of each run. */
  keepOfRuns: 8,
  /** A job's run becomes a workflow at its first step. A workflow can be retried, await its family's rest, and stop one child. */
  oneSetOfRules: 8,
  /** A run that waits to retry stores the nodes on which it has failed. */
  failedNodes: 8,
  /** A cancelled job whose attempt completes counts as completed, and a paused job's queued run doesn't start. */
  promptStops: 8,
  /** A request that has gone unanswered for a while takes no slot. */
  freedSlots: 8,
  /** A one-off HTTP job without a retry policy waits for its target, and keeps its place in its key's order. */
  defaultTargetWaits: 8,
  /** A run that has never sent a request takes its job's new definition. */
  correctedRequests: 8,
  /** A run that fails or waits for its target stores since when. */
  retryTimes: 8,
  /** The counts of completed runs include how long they took. */
  keptDurations: 8,
  /** A set keeps a one-off job's earlier revisions, unless the job is debounced. */
  oneOffRevisions: 8,
  /** A run keeps its last error when a stopping worker hands it back. */
  keptErrors: 8,
  /** A one-off job that was missed satisfies a dependency on its completion. */
  missedItems: 8,
  /** A run whose sleep is over counts as waiting, also for a bulk operation. */
  wokenRuns: 8,
  /** The cancellation of a failed workflow says who asked for it, and its children don't claim that it went on. */
  namedCancels: 8,
  /** A deleted one-off job whose only run hasn't started leaves the table with that run, and is stored once. */
  shortDeletions: 9,

  /** A record says that its count is an estimate, or that its due times were too many to be queued ahead of a change. */
  farBehind: 9,
  /** Every member's API sends the halves of a batch that was too much work for one turn. Apply doesn't change. */
  splitBatches: 9,
  /** A refusal is stored as its name and values, and a result says what caused it. Before, both were only sentences. */
  reasonCodes: 9,
} as const;

export type Behaviour = keyof typeof introducedIn;

/** Whether a state, or a state version, has this behaviour. */
export function supports(state: { readonly version: number } | number, behaviour: Behaviour): boolean {
  const version = typeof state === "number" ? state : state.version;
  // The lookup by name is slow, and every run asks several times.
  return version >= NEWEST_STATE_VERSION || version >= introducedIn[behaviour];
}

/** Ignoring such a hold would end the way back in silence. Up to the oldest served one, state version N is that of release 0.N.0. */
export function whyHoldIsTooLow(held: number): string | undefined {
  if (held >= OLDEST_SERVED_STATE_VERSION) return undefined;
  const next = `remove it or set it to ${OLDEST_SERVED_STATE_VERSION}, which ends the way back to 0.${held}.0`;
  return `this version of Pawl can't hold the data at state version ${held}; ${next}`;
}

/** Whether a version, as a server or a member reports it, is from before the oldest served release. */
export function isReleaseTooOld(version: string): boolean {
  return /^0\.[0-7]\./.test(version);
}
