// Client calls for scheduled backups.

import type { backupSchedule, newBackupSchedule } from "../api/backups/schemas.ts";
import { BACKUP_JOB } from "../definition/backup-job.ts";
import type { Caller, ClientCall } from "./caller.ts";
import type { Input, Shape } from "../protocol/derive.ts";
import type { ChangeOptions, ReadOptions, Triggered } from "./types.ts";
import { messageOf, PawlError } from "../base/errors.ts";

export type BackupSchedule = Shape<typeof backupSchedule>;
export type NewBackupSchedule = Input<Shape<typeof newBackupSchedule>>;

export type BackupCalls = {
  /** Returns the schedule and its last backup. The status is "off" if there is no schedule. */
  get(read?: ReadOptions): Promise<BackupSchedule>;
  /** Sets or replaces the schedule, and cancels a backup in progress. Call `run` to find out whether it works. */
  schedule(schedule: NewBackupSchedule, options?: ChangeOptions): Promise<BackupSchedule>;
  /** Starts a backup now. Its execution shows the outcome. */
  run(options?: ChangeOptions): Promise<Triggered>;
  /** Deletes the schedule and its credentials, but no backups. */
  off(options?: ChangeOptions): Promise<BackupSchedule>;
};

const SCHEDULE = "/api/v1/cluster/backup/schedule";

export function backupCalls(json: <T>(call: ClientCall) => Promise<T>, queryOf: (read: ReadOptions) => string): BackupCalls {
  const change = <T>(method: ClientCall["method"], path: string, options?: ChangeOptions, body?: unknown): Promise<T> =>
    json({ method, path, body, change: true, idempotencyKey: options?.idempotencyKey });
  return {
    get: (read = {}) => json({ method: "GET", path: SCHEDULE + queryOf(read) }),
    schedule: (schedule, options) => change("PUT", SCHEDULE, options, schedule),
    run: (options) => change("POST", `/api/v1/jobs/${BACKUP_JOB}/trigger`, options),
    off: (options) => change("DELETE", SCHEDULE, options),
  };
}

// Downloads a backup.

const PATH = "/api/v1/cluster/backup";

/** With `bodies: false`, the payloads and results of finished one-off jobs are left out. */
export type BackupRead = ReadOptions & { bodies?: boolean | undefined };

/** It always names the consistency, because a server that doesn't know the parameter would send stale data without saying so. */
export function downloadBackup(caller: Caller, { consistency = "linearizable", bodies }: BackupRead): Promise<AsyncIterable<Uint8Array>> {
  const path = `${PATH}?consistency=${consistency}${bodies === false ? "&bodies=false" : ""}`;
  return caller.run({ method: "GET", path }, ({ body }) => Promise.resolve(unbroken(body)));
}

async function* unbroken(body: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array, void, undefined> {
  try {
    yield* body;
  } catch (error) {
    const message = `the response was cut off: ${messageOf(error)}; try again, or use another server`;
    throw new PawlError("unavailable", message, { cause: error });
  }
}
