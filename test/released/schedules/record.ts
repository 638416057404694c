// What a build did with a program. It has no ids, and its times count from the start of the simulation.

export const HEALTH_SAMPLE_MS = 20_000;

export type Attempt = {
  readonly startMs: number;
  /** Missing if the attempt was cut off. */
  endMs?: number;
  readonly worker?: string | undefined;
};

/** A run of a job, or a step or hook of such a run. */
export type Run = {
  readonly name: string;
  /** Missing for workflows, steps and hooks, whose attempts don't show how long they held a slot or a key. */
  readonly job?: { readonly name: string; readonly type: string; readonly key: string | undefined };
  readonly dueMs: number;
  /** A workflow has only its first, since the others replay it. */
  readonly attempts: readonly Attempt[];
  /** Missing if it hasn't ended. */
  readonly outcome: string | undefined;
};

/** What an action achieved, and the code of each refusal. */
export type Answer = { readonly changed: number; readonly refusals: readonly string[] };

/** `findings` has the class, like "warning", and the codes, like "warning no_node" or "note rates_differ". */
export type HealthSample = { readonly atMs: number; readonly findings: readonly string[] };

export type PlayRecord = {
  readonly runs: readonly Run[];
  /** By a description of the action. */
  readonly answers: Readonly<Record<string, Answer>>;
  /** By event, the time at which each was delivered, in order. */
  readonly alerts: Readonly<Record<string, readonly number[]>>;
  /** Empty if the build's health can't be read. */
  readonly health: readonly HealthSample[];
};
