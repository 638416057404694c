// Which state version has which behaviour. A cluster's version rises once every member understands the next one, and a released
// version's behaviour never changes (H14).

/** The newest state version that this build understands. */
export const NEWEST_STATE_VERSION = 7;
/** The oldest version at which this build can be held, so that its release can still read the data. */
export const OLDEST_HELD_STATE_VERSION = 5;

/** The state version that introduced each behaviour. */
export const introducedIn = {
  deadLetters: 2,
  namespaces: 2,
  certificateNotices: 2,
  secrets: 2,
  nodeOffers: 2,
  remoteWorkers: 2,
  alerts: 2,
  /** Runs that catch up wait for each other, whatever the overlap policy. */
  orderedCatchUp: 2,

  growth: 3,
  archiving: 3,
  /** The outcomes `warned` and `gaveUp`. */
  warnedOutcomes: 3,
  /** An alert keeps the events of a message that failed. */
  alertRedelivery: 3,
  numberedChainRuns: 3,
  runInputs: 3,
  /** A person's unrestricted token has that person's grants. */
  ownerGrants: 3,
  /** Workers understand the payload fields that `older-workers.ts` lists. */
  workerFields: 3,

  steps: 4,
  pods: 4,
  scopedWorkers: 4,
  progress: 4,
  healthReports: 4,
  searchByWords: 4,
  sealedCursors: 4,
  /** Workers and stopped nodes know the members' API addresses. */
  memberLists: 4,
  applyFeatures: 4,
  deletedDependantCounts: 4,
  /** A job keeps its due times, counts and limits when it becomes an every-node job, or stops being one. */
  everyNodeConversion: 4,
  /** An every-node job accounts for copies that are overdue, finished or waiting for room. */
  trackedCopies: 4,
  upserts: 4,
  countedAlertEvents: 4,
  /** A job's due times wait through a change while its queue is paused or its node is away. */
  changesDuringBreaks: 4,
  /** Concurrency keys can't take all the room for policies. */
  classReserve: 4,
  /** A restored cluster knows where it branched off. */
  lineage: 4,

  /** An accepted one-off job waits for room, a cancellation is final, and a pause creates no runs. */
  lifeCycleRules: 5,
  /** Members report their links. An alert gets one problem for each missing type or tag, named if it is in the alert's namespace. */
  linkReports: 5,
  namedProblems: 5,
  /** A handler that outlives its timeout keeps its slot, job and key. */
  overrunningHandlers: 5,
  /** A worker's call can report results and then wait for the next attempt. */
  callsKeptOpen: 5,
  /** Jobs of the types that a worker calls light start on it in groups. */
  lightTypes: 5,
  /** Runs are marked with the abilities of their workers, and a marked run that fails or is cancelled gets a hook. */
  abilities: 5,
  /** A handler learns whether its attempt is the last, and why an upstream run failed. */
  failureDetails: 5,
  /** `if_exists=keep_unfinished`. */
  uniqueWhileUnfinished: 5,
  /** A managed set can belong to a namespace, and has a version that its caller chooses. */
  scheduleSets: 5,
  /** `wake` also ends a backoff or a delay, and works in bulk, as does setting dead letters aside. */
  wakeAnyWait: 5,
  wideSearch: 5,
  /** Concurrency keys and schedule windows are stored with each job. Keys can have rates, and take turns in fair queues. */
  perCustomer: 5,
  /** A namespace owns queues, and has its own limits and pauses for them. */
  ownQueues: 5,
  /** An operator's controls always fit, full tables make room fairly, and what is rarely changed isn't in every checkpoint. */
  sharedRoom: 5,
  /** A group's items can be cancelled, and its summary can run again. */
  groupActions: 5,
  /** Workflows with their waits, signals and children. For any run: which step failed, and a redrive that retries a stored failure. */
  workflows: 5,
  /** Completed runs are counted, a dead letter names its namespace and queue, and an operation can select by count or error. */
  keptCounts: 5,
  /** Members tell each other when their disks will be full. */
  diskForecasts: 5,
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
  /** A member forwards a new job's payload as text. */
  payloadTexts: 6,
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
  /** A list by name can tell a deleted job from a new one with its id. */
  rowsInCursors: 6,
  /** Finished jobs are counted by status, namespace, queue and type, and completion reads them in the order of their files. */
  endedCounts: 6,
  /** Workers report the step in progress, and members pass it on. */
  currentSteps: 6,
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
  /** The overlap policy applies to the times that pass while an earlier one waits for a limit. */
  skipsWhileWaiting: 6,
  /** An operator can drop bodies early, and make retention catch up. Members say what their wipes wait for. */
  freeingSpace: 6,
  /** `large_values`, and workers that declare support for it. */
  largeValues: 6,
  /** Members report damage and missing history, and only an operator gives history up. */
  lostHistory: 6,
  /** An entry archives a limited number of bytes. */
  archivingBySize: 6,

  /** Members tell the leader of their own delays, and of workers that hang up. */
  symptoms: 7,
  /** A fast rate makes up for a little lateness. */
  rateSlack: 7,
  /** A member runs HTTP and email alerts beyond its slots. */
  spareAlertSlots: 7,
  /** `wait_for_target`: the outcome `unsent`, parked runs, and the nodes' reports of unreachable targets. */
  targetWaits: 7,
  /** A later copy of a call stops the earlier ones. */
  callCopies: 7,
  /** Members tell each other the sizes of their disks. */
  diskSizes: 7,
  /** A member whose disk is low tells the leader how much may be written before it has given room back. */
  diskSteps: 7,
  /** In full tables, a first child finds room at every depth. */
  childRoom: 7,
  /** Scheduled backups can share the bodies of closed segments. */
  incrementalBackups: 7,
  /** A segment counts a finished job whose body came from another, which then no longer does. */
  movedBodies: 7,
  /** An alert can select a job type, and leave out children. */
  alertFilters: 7,
  /** The hooks of one job never run at once. */
  hooksInTurn: 7,
  /** A bulk cancellation can be final. */
  finalInBulk: 7,
  /** An update gives `large_values` to a job's unfinished runs, and a redrive gives it to a failed job. */
  lateLargeValues: 7,
} as const;

export type Behaviour = keyof typeof introducedIn;

/** Whether a state, or a state version, has this behaviour. */
export function supports(state: { readonly version: number } | number, behaviour: Behaviour): boolean {
  return (typeof state === "number" ? state : state.version) >= introducedIn[behaviour];
}
