// The job that takes scheduled backups (H32). No release accepts ~ in a job id, namespace or queue, so its names can't be a user's.

export const SYSTEM_NAMESPACE = "pawl~system";
export const BACKUP_JOB = "pawl~backup";
export const BACKUP_TYPE = "pawl~backup";
/** Both parts of the S3 key are in one secret, so that they change together. */
export const BACKUP_SECRET = "backup-credentials";

export type BackupPayload = {
  readonly to: string;
  readonly keep: number;
  /** Leaves out the bodies of finished jobs. */
  readonly bodies?: false;
  /** Backups share the bodies of closed segments. Since state version 7. */
  readonly incremental?: true;
  readonly endpoint?: string | undefined;
  readonly region?: string | undefined;
  readonly credentials?: { readonly $secret: typeof BACKUP_SECRET } | undefined;
};

/** The log index of a member's last backup. While that one is missing, `stray` is the last that the member wrote since. */
export type WriterMark = {
  readonly node: string;
  readonly index: number;
  readonly stray?: { readonly index: number; readonly revision: number };
};

/** The result of a completed run. */
export type BackupResult = {
  readonly location: string;
  readonly bytes: number;
  readonly index: number;
  readonly deleted: number;
  /** The objects that an incremental backup needs besides its file. */
  readonly shared?: { readonly bytes: number; readonly uploadedBytes: number };
  /** The bucket still keeps the deleted backups as old versions. */
  readonly versioned?: true;
  /** The key may not list the backups, or earlier ones are gone. */
  readonly problem?: "unverified" | "missing";
  /** `latest` is refused because of another cluster's backups. A restore that names the file works, so the schedule stays healthy. */
  readonly ambiguous?: true;
  readonly writers?: readonly WriterMark[];
};

export function uploadedBytesOf({ bytes = 0, shared }: Partial<BackupResult>): number {
  return bytes + (shared?.uploadedBytes ?? 0);
}
