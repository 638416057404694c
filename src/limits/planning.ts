// How much one plan may do. These bound the leader's pauses, and must never decide which runs start.

export const planLimits = {
  /** Due items read from the wheel, unless the plan may propose more than half as many. */
  reads: 4_096,
  /** While there are more than that. A queue gets no turn before its jobs are read, and they may be behind a million of another queue. */
  readsBehind: 65_536,
  /** Making a line costs as much as this many reads. */
  readsPerLine: 32,
  /** Looks at waiting runs, and at deadlines. Must exceed what `gates` and `idleWakes` can wake in vain. */
  scans: 16_384,
  /** Key lines whose rates allow a start again. */
  opens: 65_536,
  /** Runs taken from backlogs. */
  splits: 32_768,
  /** Runs set aside for a cancellation or pause. Each needs a look at its job's definition. */
  withholds: 512,
  /** Gates that are tried, of each kind (planner/lines/gates.ts). */
  gates: 256,
  /** Flows that open gates let through and that then start nothing. */
  idleWakes: 1_024,
  /** While no more flows than this are held, each plan looks at them all. */
  fewHeld: 16,
} as const;
