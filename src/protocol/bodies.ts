// What the API says about the bodies of finished jobs: their payloads and results, which each member keeps in files.

/** Some finished jobs, which ended between these times. */
export type BodySpan = { jobs: number; from: string; to: string };

export type BodyHolders = {
  /** `missing` is null if the member didn't answer. While it is `needed`, removing or resyncing it has to wait. */
  members: { id: string; missing: number | null; needed: boolean; missing_runs?: number; repairing?: boolean }[];
  /** Fewer than a majority of members have these. */
  scarce: BodySpan | null;
  /** No member has these. */
  lost: BodySpan | null;
  given_up: BodySpan | null;
  /** How many records of the run history no member has, and how many were given up. Left out if there are none. */
  lost_runs?: number;
  given_up_runs?: number;
};

// What the API says about the disk space that finished jobs take, and about freeing it (H49). Days are in UTC, like "2026-11-21".

export type SpaceUse = {
  /** The days whose jobs still have bodies, oldest first. `bytes` estimates what dropping them frees on each member. */
  days: { day: string; jobs: number; bytes: number }[];
  /** The size of the answering member's files that an earlier drop has yet to shrink. */
  dropping_bytes: number;
  retention_days: number;
  /** How many days are past their retention, but haven't expired yet. */
  overdue_days: number;
  /** Unfinished jobs and dead letters, whose payloads a drop spares. `bytes` is estimated from a sample, before compression. */
  waiting?: { jobs: number; bytes: number };
  dead_letters?: { jobs: number; bytes: number };
  /** Whether some finished jobs' payloads have yet to reach `days`. */
  moving?: boolean;
};

/** `kept` counts the bodies that stay, because waiting or redrivable jobs need them. Only a drop through today reports `moving`. */
export type FreedSpace = { status: "dropped" | "dry_run"; through: string; jobs: number; bytes: number; kept: number; moving?: boolean };

/** `today` is the cluster's date, from which `through` follows. */
export type ExpiredDays = { status: "expired" | "dry_run"; today: string; through: string; days: number };
