// What a worker can do for a job type, and how that must run. A worker declares an ability by offering one more type, such as
// "scan~onFailure", so every protocol carries the declaration, and older members accept it. The order of the list is stored (H37).

export const hookNames = ["onFailure", "onCancel"] as const;
export const abilities = [...hookNames, "workflow", "atMostOnce"] as const;

export type HookName = (typeof hookNames)[number];
export type Ability = (typeof abilities)[number];

/** The payload of a hook's job. It describes the run that has ended. */
export type HookPayload = {
  readonly job_id: string;
  readonly execution_id: string;
  readonly status: "failed" | "unknown" | "cancelled";
  readonly error: string;
  readonly one_off: boolean;
  readonly payload: unknown;
  readonly inputs: Readonly<Record<string, string>>;
  /** The stored values, each as JSON. */
  readonly steps: readonly { readonly name: string; readonly value: string }[];
  /** Its signals, if it got any. `name` is the wait that took one, or else its topic. */
  readonly signals?: readonly { readonly name: string; readonly topic: string; readonly value: string }[];
};

/** Matches a type that a worker may offer. */
export const OFFERED_TYPE = `^[\\s\\S]{1,64}(?:~(?:${abilities.join("|")}))?$`;
/** Matches what follows a job's id in the id of its hook. Users can't put ~ in an id, so a hook's id is always free. */
export const HOOK_ID_SUFFIX = `(?:~[A-Za-z0-9._-]{1,63})?~(?:${hookNames.join("|")})\\.[a-z0-9]{0,11}`;

const DECLARATION = new RegExp(`^(.+)~(${abilities.join("|")})$`, "s");
const HOOK_ID = new RegExp(`^(.+)~(?:${hookNames.join("|")})\\.[a-z0-9]+$`);

export function abilityType(jobType: string, ability: Ability): string {
  return `${jobType}~${ability}`;
}

/** Returns undefined for an ordinary type. */
export function splitAbilityType(type: string): { readonly jobType: string; readonly ability: Ability } | undefined {
  const [, jobType, ability] = DECLARATION.exec(type) ?? [];
  return jobType === undefined ? undefined : { jobType, ability: ability as Ability };
}

/** The hook that follows a run with this status, if its worker has declared one. */
export function hookFor(status: string | undefined): HookName | undefined {
  if (status === "cancelled") return "onCancel";
  return status === "failed" || status === "unknown" ? "onFailure" : undefined;
}

/** The @ of a per-node copy's id is replaced, so that its hook isn't taken for a copy. */
export function hookId(jobId: string, hook: HookName, sequence: number): string {
  return `${jobId.replace("@", "~")}~${hook}.${sequence.toString(36)}`;
}

/** Returns the id of the job that a hook belongs to, or undefined if this isn't the id of a hook. */
export function hookedJobId(id: string): string | undefined {
  return HOOK_ID.exec(id)?.[1]?.replace("~", "@");
}

/** The sequence number of the run that the hook with this id belongs to. */
export function hookedSequence(id: string): number {
  return Number.parseInt(id.slice(id.lastIndexOf(".") + 1), 36);
}
