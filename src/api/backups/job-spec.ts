// The definition of the backup job. Its queue has a name that no request can use, so nobody can pause or limit it.

import { BACKUP_TYPE, SYSTEM_NAMESPACE, type BackupPayload } from "../../definition/backup-job.ts";
import { nodeTag } from "../../definition/copies.ts";
import type { JobSpec, ScheduleSpec } from "../../definition/spec.ts";
import { limits } from "../../limits.ts";

type BackupPolicies = { readonly node?: string | undefined; readonly timeoutMs?: number | undefined };

export function backupJobSpec(schedule: ScheduleSpec, payload: BackupPayload, { node, timeoutMs }: BackupPolicies = {}): JobSpec {
  return {
    schedule,
    payload,
    namespace: SYSTEM_NAMESPACE,
    description: "Backs up the cluster. Change it with `pawl backup schedule`.",
    labels: {},
    paused: false,
    keepsResult: true,
    class: {
      jobType: BACKUP_TYPE,
      namespace: SYSTEM_NAMESPACE,
      queue: SYSTEM_NAMESPACE,
      hasPayload: true,
      priority: "high",
      overlap: "skip",
      maxConcurrent: 1,
      misfire: { policy: "fire_once", withinMs: limits.misfireWithinDefaultMs, max: limits.misfireMaxDefault },
      retry: {
        maxAttempts: limits.backupAttempts,
        backoff: "exponential",
        initialMs: limits.backupRetryMs,
        maxMs: limits.backupRetryMaxMs,
        multiplier: 2,
        jitter: 0.1,
      },
      timeoutMs: timeoutMs ?? limits.timeoutDefaultMs,
      delivery: "at_least_once",
      placement: { tags: node === undefined ? [] : [nodeTag(node)], mode: "all" },
    },
  };
}
