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
  /** How many runs are set aside for a cancellation or pause, and for how long, before each line gets only one more look. */
  withholds: 4_096,
  withholdMs: 1,
  /** Lines that come back after they have stepped aside. */
  unsortedLines: 64,
  /** All comparisons of runs with such operations. Each may have to read definitions. */
  stopChecksMs: 4,
  /** Rows of the job table that are searched for a new job's key, in place of splitting a backlog. A plan may exceed this once. */
  keyRows: 1_048_576,
  /** A larger table isn't searched, and a search gives up after finding this many jobs. */
  keyRowsMax: 16_777_216,
  keyJobs: 64,
  /** Gates that are tried, of each kind (planner/lines/gates.ts). */
  gates: 256,
  /** Flows that open gates let through and that then start nothing. */
  idleWakes: 1_024,
  /** While no more flows than this are held, each plan looks at them all. */
  fewHeld: 16,
} as const;
