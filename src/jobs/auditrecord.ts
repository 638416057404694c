// Owns: the form of what the audit log says of a change. How records hang together, and how long they are kept, is tables/audit.ts's.

export const books = ["access", "work"] as const;
export type Book = (typeof books)[number];

/** What happened, but for its place in the book. */
export type AuditEvent = {
  readonly atMs: number;
  readonly principal: string;
  /** "token ci", "login"; absent for the admin's token. */
  readonly via?: string | undefined;
  readonly from?: string | undefined;
  readonly node?: string | undefined;
  readonly action: string;
  readonly target?: string | undefined;
  readonly namespace?: string | undefined;
  /** Of a record that stands for several: how many, and the last of them. */
  readonly count?: number | undefined;
  readonly until?: string | undefined;
  /** What changed, before and after; never a secret. */
  readonly change?: Readonly<Record<string, readonly [before: unknown, after: unknown]>> | undefined;
};

/** As it is stored, and answered: its hash is that of this JSON without it, with the fields in their order. */
export type StoredAuditRecord = Omit<AuditEvent, "atMs"> & {
  readonly number: number;
  readonly at: string;
  readonly book: Book;
  readonly previous: string;
  readonly hash: string;
};
