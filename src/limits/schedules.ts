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
  /** For a monthly or yearly rule. */
  longRruleTimesPerDayMax: 12,
  /** In how many years a rule's dates may need the data of another time zone, summed over those zones. */
  rruleZoneYearsMax: 50,
  /** A rule's occurrences lie in the years 1600 to 2299, which bounds every search. Calendars put a birthday without a year in 1604. */
  rruleStartMs: Date.UTC(1600, 0),
  rruleEndMs: Date.UTC(2299, 11, 31, 23, 59, 59),
  /** The memory for compiled rules, in each thread. */
  rrulesKeptMaxBytes: 16 * 1024 * 1024,
  /** How long one of the leader's loops searches schedules, before the rest waits for its next turn. */
  searchSliceMs: 8,
  /** A due job whose searches take more steps than this costs its queue further turns. */
  ordinaryJobStepsMax: 2_000,
  /** The steps for counting one range of due times. They cover over 10,000 times of a cron expression, and the rest is estimated. */
  rangeStepsMax: 60_000,
  /** How many passed due times of a job are queued ahead of a change. Older ones share a record. */
  queuedPerChangeMax: 1_000,
  /** The same for a series, whose runs each store their event. */
  queuedEventsPerChangeMax: 250,
  /** A batch is split if it replaces more bytes of definitions, or if the passed due times of its jobs take more bytes of items. */
  replacedPerBatchMaxBytes: 512 * 1024,
  settledPerBatchMaxBytes: 16 * 1024,
  /** How many due times a forecast computes for series, and for jobs with skips or a limit on their runs. */
  forecastSeriesTimesMax: 100_000,
  /** An earlier `as_of` counts as this long ago. */
  asOfMaxMs: 366 * 86_400_000,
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
  /** A run that moves to a working day is searched for on each day off next to it. */
  daysOffInRowMax: 400,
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
