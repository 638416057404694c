// Owns: the bounds of answers: how much of the loop reads take, what is kept of forecasts and searches, and what is counted by namespace.
// Part of `limits`.

export const answerLimits = {
  /** What happened in a namespace in a minute, 32 bytes each: eight days of 23 busy namespaces, a few hours of a thousand. */
  spaceMinutesMax: 262_144,
  /** Reading the activity from before a restart back from the history: processor time in all, and minutes of a namespace, 36 bytes each. */
  pastActivitySpendMs: 3_000,
  pastActivityRowsMax: 131_072,
  /** The jobs that no node can run are kept so many times as long as it took to find them. */
  strandedRest: 200,
  /** Sets of namespaces whose forecast is kept, 80 KiB each. */
  forecastsKeptMax: 256,
  /** So many times as much as others need for a page has who would get an empty one. */
  emptyReadsMax: 10,
  /** What runs, fails and waits by namespace is kept so many times as long as it took to count. */
  countsRest: 50,
  /** How many slots are wanted: so long one answer serves all who ask the same, of so many questions; and so soon all is to be done. */
  demandKeptMs: 5_000,
  demandsKeptMax: 256,
  demandWithinMs: 60_000,
  /** How far it looks ahead: unless told otherwise, and at most. */
  demandAheadMs: 300_000,
  demandAheadMaxMs: 3_600_000,
  /** Sorts of needs that a leader tells, those that most wait with. */
  needsToldMax: 256,

  /** A week by minutes. */
  forecastMinutes: 10_080,
  forecastTimesMax: 2_000_000,
  /** So long, or so many times as long as it took, one forecast serves all who ask. */
  forecastKeptMs: 30_000,
  forecastRest: 2_000,
  /** After the start, where there are so many jobs. */
  forecastAheadMs: 5_000,
  forecastAheadJobs: 250_000,
  /** Of one turn of the loop, and of all turns for one page. */
  readSliceMs: 1.5,
  readSpendMs: 20,
  readsAtOnceMax: 1_024,
  /** Searches by prefix, label or text of which it is kept where they found something, and parts of the table in which they did. */
  searchesKeptMax: 64,
  searchPartsKeptMax: 4_096,
  searchMaxChars: 256,
  /** Ranges of 256 archived jobs that have text filters. Every search reads the jobs beyond them. */
  searchRangesMax: 20_000,
  /** Bytes of definitions after which a step of a search ends, and bytes of archived jobs that a list reads at once. */
  searchStepBytes: 16_384,
  listPageMaxBytes: 262_144,
  /** Of each of the two filters that a search for a text learns about a part of the table. A power of two, up to 8 KiB. */
  searchFilterMaxBytes: 2_048,
  /** A connection that was opened while the node loaded, and says nothing, is let go after it. */
  doorSilentMs: 2_000,
} as const;
