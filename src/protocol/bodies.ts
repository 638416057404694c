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
