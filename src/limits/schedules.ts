// Limits for schedules and calendars.

export const scheduleLimits = {
  schedulesPerJobMax: 8,
  /** The maximum length of a schedule written in words. It leaves room for Pawl's longest description of eight expressions. */
  phraseMaxChars: 8_192,
  jitterMinMs: 1_000,
  jitterMaxMs: 86_400_000,
  /** The largest allowed `max_executions`. */
  runsMax: 1_000_000_000,

  rruleMaxChars: 131_072,
  /** How many dates a recurrence rule may exclude, and how many it may add. */
  rruleDatesMax: 1_000,
  rruleCountMax: 10_000,
  rruleTimesPerDayMax: 96,
  /** For a monthly or yearly rule, since each search expands a whole month or year. */
  longRruleTimesPerDayMax: 12,
  /** No rule has an occurrence after the year 2299, which bounds every search. */
  rruleEndMs: Date.UTC(2299, 11, 31, 23, 59, 59),
  /** The memory for compiled rules, in each thread. */
  rrulesKeptMaxBytes: 16 * 1024 * 1024,
  /** How long the leader computes the first due times of series, before the rest waits for its next turn. */
  seriesSliceMs: 3,
  /** In the budget of a scan, compiling a series counts as this many rows. */
  rowsPerSeries: 128,
  /** How many due times a forecast computes for series, and for jobs with skips or a limit on their runs. */
  forecastSeriesTimesMax: 100_000,
  /** An earlier `as_of` counts as this long ago. */
  asOfMaxMs: 366 * 86_400_000,
  /** How many events of a series one record or one change takes on, which bounds the work of a turn. The next one goes on. */
  eventsPerTurnMax: 128,
  beforeMaxMs: 366 * 86_400_000,
  /** How many events may fit into a schedule's `before`. */
  eventsAheadMax: 1_000,
  /** A job remembers this many records of upcoming events apart. Beyond that, the time between the nearest counts as recorded too. */
  recordedEventsMax: 64,
  expiresMinMs: 1_000,
  expiresMaxMs: 366 * 86_400_000,
  /** How long the leader waits for the record of an expired run before it proposes it again. */
  expiryRepeatMs: 1_000,

  /** The number of calendars is capped because every node keeps them all in memory. Each can take up to half a megabyte. */
  calendarsMax: 64,
  calendarDaysMax: 4_096,
  holidayNameMaxChars: 100,
  /**
   * After a calendar change, jobs that are due within this time are re-armed even if their due times stay the same. They might come due
   * before the recomputation is finished.
   */
  refreshSoonMs: 10_000,
  /** How many stopped jobs are tracked. A job is stopped if its calendar leaves it with no due times. */
  stoppedJobsNoted: 1_000,
  stoppedJobsShown: 20,
  /** How long a calendar update waits for due times to be recomputed, so that it can report the jobs that have none left. */
  refreshToldMs: 3_000,
  /** How many upcoming days off the calendar list shows for each calendar. */
  holidaysShown: 10,
} as const;
