// What the API answers about a job's revisions.

export const revisionActions = ["created", "changed", "paused", "resumed", "deleted"] as const;

/** `from` or `to` is missing where the field wasn't set. `hidden`: the payload changed, and you may not see how. */
export type RevisionChange = { field: string; from?: unknown; to?: unknown; hidden?: boolean };

/** `more`: how many further fields differ. */
export type RevisionChanges = { changes: RevisionChange[]; more?: number };

export type JobRevision = RevisionChanges & {
  /** Null for what makes no revision: a deletion, or an operation on many jobs. */
  revision: number | null;
  /** Null if it was made before revisions were kept. */
  at: string | null;
  action: (typeof revisionActions)[number];
  /** Null if that isn't known, or you may not read the audit log. */
  by: string | null;
  /** Present if `pawl apply` made it. */
  apply?: { name: string; commit: string | null };
  /** The newest earlier revision with the same fields, as after a rollback. */
  same_as?: number;
  /** Marks the oldest revision that is kept, if there were earlier ones. What it changed is no longer known. */
  truncated?: boolean;
};

export type JobRevisions = {
  job_id: string;
  revision: number;
  revisions: JobRevision[];
  /** Present if `pawl apply` manages the job. `changes` lead from what it last applied to what the job is now. */
  managed?: RevisionChanges & { name: string };
};

export type JobDiff = RevisionChanges & { job_id: string; from: number; to: number };
