// The public types of a schedule's options.

type Duration = string | number;

/** A schedule with either `cron` or `every`. */
export type ScheduleRule = {
  /** Repeats the job on a cron schedule, such as "0 8 * * *". */
  readonly cron?: string;
  /** Repeats the job at this interval, such as "15m". It counts from `anchor` or `startAt`, or else from 1970-01-01 UTC. */
  readonly every?: Duration;
  /** The time zone of the schedule and of local times, such as "Europe/Berlin". Defaults to UTC. */
  readonly timezone?: string | undefined;
  /** Where `every` starts. With a `timezone`, it is the first day and the local time to run at, such as "2027-01-04T09:00". */
  readonly anchor?: Date | string | undefined;
  /** What happens to a local time that daylight saving time skips or repeats. Defaults to "run_at_gap_end" and "first". */
  readonly dst?:
    | { readonly gap?: "run_at_gap_end" | "skip" | undefined; readonly overlap?: "first" | "second" | "both" | undefined }
    | undefined;
};

/** When a recurring job runs. It needs one of `cron`, `every`, `rrule`, `when` and `anyOf`. */
export type ScheduleOptions = ScheduleRule & {
  /** A calendar's series: RFC 5545's DTSTART, RRULE, EXDATE and RDATE lines, as a list or one text. */
  readonly rrule?: string | readonly string[];
  /** The schedule in English, such as "weekdays at 9:30". */
  readonly when?: string;
  /** Combines schedules. A time that several of them share runs once. */
  readonly anyOf?: readonly ScheduleRule[];
  /** Runs the job this long ahead of each time, also of `at`. Days and weeks in a text, such as "1d", are calendar days. */
  readonly before?: Duration | undefined;
  /** Counts `every` from the end of each run. */
  readonly afterEnd?: boolean | undefined;
  /** Nothing is due before this time. With a `timezone`, it can be a local time. */
  readonly startAt?: Date | string | undefined;
  /** Nothing is due after this time, and the job then finishes. */
  readonly endAt?: Date | string | undefined;
  /** Delays every run by the same amount, which is derived from the job's id, and is at most this. */
  readonly jitter?: Duration | undefined;
  /** The job finishes after this many scheduled runs. */
  readonly maxExecutions?: number | undefined;
  /** Skips the runs on this calendar's days off, or moves them to a working day. */
  readonly calendar?: { readonly name: string; readonly onHoliday?: "skip" | "previous" | "next" | undefined } | undefined;
};
