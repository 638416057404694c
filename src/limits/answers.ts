// Limits for queries and their caches.

export const answerLimits = {
  /** Activity counts take one 32-byte row per namespace per minute. This many rows cover 23 busy namespaces for 8 days. */
  spaceMinutesMax: 262_144,
  /** After a restart, activity counts are rebuilt from history. These limit the CPU time and the number of rows (36 bytes each). */
  pastActivitySpendMs: 3_000,
  pastActivityRowsMax: 131_072,
  /** Counting jobs by condition scans the unusual ones. The result is cached for this many times as long as the scan took. */
  censusRest: 100,
  /** How many forecasts are cached. Each set of namespaces has its own forecast, which takes 80 KiB. */
  forecastsKeptMax: 256,
  /** How many extra reads are allowed when a filter by job or node would otherwise leave a page empty. */
  emptyReadsMax: 10,
  /** Per-namespace counts stay cached for `countsRest` times as long as they took to compute. */
  countsRest: 50,
  /** Limits for estimating how many workers are needed: the cache's lifetime and size, and the target time to finish all work. */
  demandKeptMs: 5_000,
  demandsKeptMax: 256,
  demandWithinMs: 60_000,
  demandAheadMs: 300_000,
  demandAheadMaxMs: 3_600_000,
  /** The leader reports at most this many sets of worker requirements, starting with those that have the most waiting runs. */
  needsToldMax: 256,

  /** One week. */
  forecastMinutes: 10_080,
  forecastTimesMax: 2_000_000,
  /** How many distinct windows that begin or end within it, or distinct anchors, a forecast includes. */
  forecastWindowsMax: 262_144,
  /** A forecast is cached for `forecastRest` times as long as it took to compute, but for at least `forecastKeptMs`. */
  forecastKeptMs: 30_000,
  forecastRest: 2_000,
  /** On a cluster with at least `forecastAheadJobs` jobs, a forecast is precomputed this long after startup. */
  forecastAheadMs: 5_000,
  forecastAheadJobs: 250_000,
  /** How long a query may run in one turn of the event loop, and how long it may spend on a whole page of results. */
  readSliceMs: 1.5,
  /** Once a thread's turn has lasted this long, callers' work waits for the next. */
  callersTurnMs: 8,
  /** How many pages of jobs are read for one caller at a time. Each can have megabytes. */
  callersPagesMax: 8,
  /** With more lines than this, waiting runs are counted from a sample. It has each group's first lines (planner/lines/line-sample.ts). */
  countedLinesMax: 4_096,
  countedLinesOfGroup: 64,
  /** A body up to this size is parsed without waiting for a turn. */
  cheapBodyMaxBytes: 4_096,
  readSpendMs: 20,
  readsAtOnceMax: 1_024,
  /** How long one request may spend on a count, a sort, suggestions or a preview. */
  surveySpendMs: 200,
  /** How many unfinished sorts a node saves, and how many requests one sorted page may take. */
  sortsKeptMax: 64,
  sortRoundsMax: 2_000,
  /** How many job types have their durations in the metrics. */
  timedTypesMax: 100,
  /** Each scan of a sorted list keeps this many times the positions of its last, up to a maximum. They serve pages only for so long. */
  readAheadGrowth: 16,
  readAheadMax: 16_000,
  readAheadKeptMs: 10_000,
  suggestionsDefault: 20,
  previewSampleMax: 10,
  /** How many searches (by prefix, label or text) are cached, and how many parts of the job table can have cached matches. */
  searchesKeptMax: 64,
  searchPartsKeptMax: 16_384,
  /** How many blocks of 1,024 finished jobs can have cached counts by label, and for how many filters each. */
  countedBlocksKeptMax: 16_384,
  countedFiltersKeptMax: 8,
  searchMaxChars: 256,
  /** How much of a job's text is searched in all, to tell which bulk operations paused or resumed it. */
  explainedSearchChars: 262_144,
  /** A page of jobs ends early once its payloads and schedules weigh this many characters. Each JSON value adds `listedValueChars`. */
  listedMaxChars: 16 * 1024 * 1024,
  listedValueChars: 256,
  /** A graph takes no further jobs once it has this many dependencies. */
  graphEdgesMax: 10_000,
  /** Dead letters in more places than this are grouped by a scan, because merging their kept groups takes one step. */
  mergedPlacesMax: 2_048,
  /** How many ids a wide search derives from its text and looks up before it scans, and how many of those jobs come first. */
  exactLookupsMax: 512,
  exactMatchesMax: 6,
  /** How many search filters are kept for archived jobs. Each covers 256 jobs. Jobs without a filter are read on every search. */
  searchRangesMax: 20_000,
  /** Limits on the bytes read at once: the first for job definitions in a search, the second for archived jobs in a list. */
  searchStepBytes: 16_384,
  listPageMaxBytes: 262_144,
  /** Text search builds two filters of up to this size for each part of the job table. Must be a power of two, up to 8 KiB. */
  searchFilterMaxBytes: 2_048,
  /** The idle timeout for a connection that was opened while the node was still loading. */
  doorSilentMs: 2_000,
} as const;
