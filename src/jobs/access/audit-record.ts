// The format of audit records.

export const books = ["access", "work"] as const;
export type Book = (typeof books)[number];

/** An audit record before it is numbered and hashed. */
export type AuditEvent = {
  readonly atMs: number;
  readonly principal: string;
  /** How the caller authenticated, such as "token ci" or "login". Absent for the admin token. */
  readonly via?: string | undefined;
  readonly from?: string | undefined;
  readonly node?: string | undefined;
  readonly action: string;
  readonly target?: string | undefined;
  readonly namespace?: string | undefined;
  /** If the record summarizes several changes, `count` is how many, and `until` is the target of the last change. */
  readonly count?: number | undefined;
  readonly until?: string | undefined;
  /** The old and new value of each changed field. Never contains a secret. */
  readonly change?: Readonly<Record<string, readonly [before: unknown, after: unknown]>> | undefined;
};

/** An audit record as it is stored and returned. `hash` is computed from the JSON of all the other fields, in order. */
export type StoredAuditRecord = Omit<AuditEvent, "atMs"> & {
  readonly number: number;
  readonly at: string;
  readonly book: Book;
  readonly previous: string;
  readonly hash: string;
};
