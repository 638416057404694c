// The names of what can be done to a job, shared by the state and the API.

// oxfmt-ignore
export const jobActionNames = [
  "wake", "redrive", "put_aside", "summarize", "trigger", "pause", "resume", "update", "cancel_run", "cancel",
] as const;

/** What a triggered run would do a second time: a one-off job, or steps that another run has stored. */
export const repeatedWorkKinds = ["job", "steps"] as const;
export type RepeatedWork = (typeof repeatedWorkKinds)[number];

/** What a job can be to another: a workflow's child, a run's hook, or a group's item or summary. */
export const jobRoles = ["child", "hook", "item", "summary"] as const;
export type JobRole = (typeof jobRoles)[number];

/** A child's workflow, a hook's job, or an item's summary. */
export type ParentView = {
  /** What the job is to this parent. */
  readonly role: Exclude<JobRole, "summary">;
  /** Undefined if the parent's run has left the history. */
  readonly jobId?: string | undefined;
  readonly name: string;
  /** How it ended, or "unfinished". That of a job that recurs would say nothing about this run, so it has none. */
  readonly status?: string | undefined;
};

export type Relatives = {
  /** The job's own name, which for a child or a hook depends on its parent. */
  readonly name: string;
  readonly parent?: ParentView | undefined;
  readonly ancestors?: readonly AncestorView[] | undefined;
  readonly unfinishedChildren: number;
};

/** What a cancellation sets off in other jobs. protocol/families.ts describes each count. */
export const cancelEffectNames = ["hooks", "descendants", "descendant_hooks", "possible_hooks", "parents", "group_items"] as const;
export type CancelEffects = Partial<Record<(typeof cancelEffectNames)[number], number>>;

/** A workflow above a job. `call` leads to the job below it, and it `resumes` that job if both have failed and it is resumed. */
export type AncestorView = { readonly jobId: string; readonly jobType: string; readonly call: string; readonly resumes: boolean };

/** What a job is doing. It is `waiting` if a run is due and hasn't started, and `blocked` behind an upstream job that has failed. */
export const jobStates = ["running", "waiting", "retrying", "sleeping", "paused", "blocked", "idle"] as const;
export type JobState = (typeof jobStates)[number];

export type OfferedActions = {
  readonly state: JobState;
  readonly actions: readonly (typeof jobActionNames)[number][];
  readonly triggerRepeats?: RepeatedWork | undefined;
  /** What somebody should know before they redrive the job, or give it a new time. */
  readonly redriveWarning?: string | undefined;
  readonly rescheduleWarning?: string | undefined;
  readonly relatives?: Relatives | undefined;
  readonly cancelEffects?: CancelEffects | undefined;
};

/** The waits that waking a job can end, each named after the status that shows it. */
export const waitKinds = ["retrying", "sleeping", "scheduled"] as const;
export type WaitKind = (typeof waitKinds)[number];

/** The effects of a cancellation count about this many descendants at most. */
export const DESCENDANTS_COUNTED_MAX = 10_000;
