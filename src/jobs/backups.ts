// What the cluster knows about its scheduled backups (H32). The outcome is replicated state, because the history ages out, differs between
// members, and a dead letter can be set aside.

import type { JobSpec } from "../definition/spec.ts";
import { settingNames, type Settings } from "./tables/settings.ts";
import type { BackupPayload, BackupResult } from "../definition/backup-job.ts";

export type LastBackup = {
  /** When its attempt started. The backup holds everything that was acknowledged before then. */
  readonly atMs: number;
  readonly tookMs: number;
  readonly node: string;
  readonly destination: string;
  /** The revision of the job that took it. */
  readonly revision: number;
  /** A BackupResult as JSON. */
  readonly result?: string | undefined;
  readonly warning?: string | undefined;
};

/** `error` is that of a run that failed after `last`. `isRestored` holds from a restore until the next backup. */
export type BackupRecord = { readonly last?: LastBackup; readonly error?: string; readonly isRestored?: true };

/** A cluster that this one was restored or recovered from, at `untilMs`. */
export type Predecessor = { readonly clusterId: string; readonly untilMs: number; readonly reason: "restore" | "forced" };

export const backupStates = ["ok", "pending", "paused", "failed", "overdue"] as const;

export type BackupStatus = {
  readonly state: (typeof backupStates)[number];
  /** Never contains the address or an error, since callers without access to the job see it too. */
  readonly problem: { readonly text: string; readonly command: string } | undefined;
  readonly last: LastBackup | undefined;
  readonly error: string | undefined;
  readonly spec: JobSpec;
  readonly revision: number;
  readonly nextAtMs: number | undefined;
};

export function destinationOf({ payload }: JobSpec): string {
  const { endpoint = "", to } = payload as BackupPayload;
  return `${endpoint} ${to}`;
}

/** Returns undefined unless the last backup went where the job now writes. */
export function lastResultAt(spec: JobSpec, last: LastBackup | undefined): BackupResult | undefined {
  return last?.result !== undefined && last.destination === destinationOf(spec) ? (JSON.parse(last.result) as BackupResult) : undefined;
}

export function backupRecord(settings: Settings): BackupRecord {
  return JSON.parse(settings.get(settingNames.backup) || "{}") as BackupRecord;
}

export function putBackupRecord(settings: Settings, record: BackupRecord): void {
  settings.put(settingNames.backup, JSON.stringify(record));
}
