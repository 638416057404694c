// A program is plain data: job types, and what their users do at which time. Times count from the start of the simulation.

export const START = "2027-03-01T00:00:00Z";
export const START_MS: number = Date.parse(START);
/** Schedules end here, so that backlogs can drain before the simulation does. */
export const BUSY_MS = 240_000;
export const END_MS = 2_700_000;

export type Rate = { readonly count: number; readonly perMs: number; readonly burst: number };

export type WorkflowShape = "sequence" | "fan-out" | "race" | "catch and rethrow";

export type JobType = {
  readonly name: string;
  readonly takesMs: number;
  readonly retry: { readonly attempts: number; readonly delayMs: number; readonly jitter: number };
  readonly timeoutMs: number;
  readonly priority?: "high" | "low" | undefined;
  readonly queue?: string | undefined;
  /** This and `rate` apply to jobs that have a concurrency key. */
  readonly maxConcurrent: number;
  readonly rate?: Rate | undefined;
  readonly isAtMostOnce?: boolean | undefined;
  readonly hasStep?: boolean | undefined;
  readonly hasOnFailure?: boolean | undefined;
  readonly workflow?: { readonly shape: WorkflowShape; readonly child: string } | undefined;
};

export type Enqueue = {
  readonly kind: "enqueue";
  readonly name: string;
  readonly type: string;
  readonly count: number;
  /** The jobs take these concurrency keys in turn. */
  readonly keys?: readonly string[] | undefined;
  /** Negative for a time in the past. */
  readonly inMs?: number | undefined;
  /** How many attempts of each run fail. */
  readonly failures?: number | undefined;
  /** On nodes only: how long after the first job starts its node dies. */
  readonly crashAfterMs?: number | undefined;
};

export type Recur = {
  readonly kind: "schedule";
  readonly name: string;
  readonly type: string;
  readonly everyMs: number;
  readonly overlap: "allow" | "skip" | "queue" | "cancel_running";
  readonly misfire: "fire_once" | "fire_all" | "skip";
  readonly key?: string | undefined;
};

export type StartWorker = {
  readonly kind: "start worker";
  readonly name: string;
  readonly types: readonly string[];
  readonly slots: number;
  readonly fault?: "fails" | "hangs" | undefined;
  readonly stopsAfterMs?: number | undefined;
};

export type LimitQueue = {
  readonly kind: "limit queue";
  readonly queue: string;
  readonly maxConcurrent?: number | undefined;
  readonly rate?: Rate | undefined;
  readonly isFair?: boolean | undefined;
};

export type Redrive = {
  readonly kind: "redrive";
  readonly type: string;
  readonly how: "in bulk" | "by id";
  readonly steps?: "resume" | "fresh" | undefined;
  /** Names the workflow's call that runs again. */
  readonly retry?: string | undefined;
};

export type Action = { readonly atMs: number } & (
  | Enqueue
  | Recur
  | StartWorker
  | LimitQueue
  | Redrive
  | { readonly kind: "pause queue" | "resume queue"; readonly queue: string }
  | { readonly kind: "delete dead letters" | "wake retries"; readonly type: string }
  | { readonly kind: "cancel" | "trigger"; readonly name: string }
  | { readonly kind: "break dependency"; readonly type: string; readonly forMs: number }
  | { readonly kind: "stop all nodes"; readonly forMs: number }
);

export type Program = {
  /** Each node's slots, if the nodes run the jobs. Otherwise workers do, and the program uses the job library. */
  readonly nodes?: readonly number[] | undefined;
  /** Only for a program whose jobs the nodes run. */
  readonly hasNoAlerts?: boolean | undefined;
  readonly types: readonly JobType[];
  /** In order of time. */
  readonly actions: readonly Action[];
};

/** One job of a program. Its name is the same in every build, unlike its id. */
export type Item = { readonly name: string; readonly key?: string | undefined; readonly failures?: number | undefined };

export function itemsOf({ name, count, keys, failures }: Enqueue): Item[] {
  return Array.from({ length: count }, (_, at) => ({ name: `${name}.${at + 1}`, key: keys?.[at % keys.length], failures }));
}

export function typeOf({ types }: Program, name: string): JobType {
  const found = types.find((type) => type.name === name);
  if (found === undefined) throw new Error(`the program has no type ${name}`);
  return found;
}

export function isDependencyDown({ actions }: Program, type: string, nowMs: number): boolean {
  return actions.some(
    (each) => each.kind === "break dependency" && each.type === type && nowMs >= each.atMs && nowMs < each.atMs + each.forMs,
  );
}
