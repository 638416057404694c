// Keeps the job routes from redefining the backup job, whose type, queue and schedule must stay as its own route sets them (H32).

import { PawlError } from "../../base/errors.ts";
import { BACKUP_JOB } from "../../definition/backup-job.ts";

export function refuseBackupJob(jobId: string): void {
  if (jobId !== BACKUP_JOB) return;
  throw new PawlError("unprocessable", `${jobId} takes the cluster's backups; change it with \`pawl backup schedule\``, {
    field: "job_id",
  });
}
