// Which state version has which behaviour. A cluster's version rises once every member understands the next one, and a released
// version's behaviour never changes (H14).

/** The newest state version that this build understands. */
export const NEWEST_STATE_VERSION = 5;

/** The state version that introduced each behaviour. */
export const introducedIn = {
  steps: 4,

  /** An accepted one-off job waits for room, a cancellation is final, and a pause creates no runs. */
  lifeCycleRules: 5,
  /** A handler that outlives its timeout keeps its slot, job and key. */
  overrunningHandlers: 5,
  /** `wake` also ends a backoff or a delay, and works in bulk, as does setting dead letters aside. */
  wakeAnyWait: 5,
  /** A group's items can be cancelled, and its summary can run again. */
  groupActions: 5,
  /** Several changes to one job apply together, before it can start. */
  orderedChanges: 5,
} as const;

export type Behaviour = keyof typeof introducedIn;

/** Whether a state, or a state version, has this behaviour. */
export function supports(state: { readonly version: number } | number, behaviour: Behaviour): boolean {
  return (typeof state === "number" ? state : state.version) >= introducedIn[behaviour];
}
