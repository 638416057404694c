// The executor of the backup job (H32). Only a member's runner has it. Its type is never offered, so the API accepts no other job of it.

import { BACKUP_TYPE } from "../definition/backup-job.ts";
import type { Executor } from "../worker/executor.ts";
import type { BackupHost } from "./backup-run.ts";

export function withBackupExecutor(executors: ReadonlyMap<string, Executor>, host: BackupHost): ReadonlyMap<string, Executor> {
  return new Map(executors).set(BACKUP_TYPE, {
    type: BACKUP_TYPE,
    validate: () => undefined,
    run: async (context) => (await import("./backup-run.ts")).runBackup(host, context),
  });
}
