// Request and response schemas of the backup schedule.

import Type from "typebox";
import { backupStates } from "../../jobs/backups.ts";
import { limits } from "../../limits.ts";
import { duration } from "../job-input/field-schemas.ts";
import { count, input, instant, text } from "../../protocol/schema-parts.ts";
import { MEMBER_ID, schedule } from "../schemas.ts";

const { Optional: optional } = Type;
const { every, cron, timezone, anchor, dst } = schedule.properties;
/** It has no end and no calendar, which others than the cluster's admins could change. */
const times = input({ every, cron, timezone, anchor, dst });
const keyPart = Type.String({ pattern: "^[!-~]{1,256}$" });
const KEEP = `How many backups to keep. Default: ${limits.backupKeepDefault}`;

export const newBackupSchedule = input({
  to: Type.String({ pattern: "^[^\\x00-\\x1f]{1,512}$", description: "an absolute path on the members, or s3://BUCKET/PREFIX" }),
  schedule: times,
  keep: optional(Type.Integer({ minimum: 1, maximum: limits.backupKeepMax, description: KEEP })),
  bodies: optional(Type.Boolean({ description: "With false, backups leave out the payloads and results of finished one-off jobs" })),
  incremental: optional(
    Type.Boolean({ description: "With true, backups share the bodies of finished jobs, and need the folder shared-bodies/ beside them" }),
  ),
  node: optional(Type.String({ pattern: MEMBER_ID, description: "the member that takes the backups" })),
  timeout: optional(duration),
  endpoint: optional(Type.String({ maxLength: 512, description: "The URL of S3-compatible storage. Default: Amazon S3" })),
  region: optional(Type.String({ pattern: "^[A-Za-z0-9_-]{1,64}$", description: "a region, like eu-central-1" })),
  credentials: optional(input({ access_key_id: keyPart, secret_access_key: keyPart })),
});

export const backupSchedule = Type.Object({
  status: Type.Enum(["off", ...backupStates], {
    description: "With off, no other field is present. pending: no backup has gone to this address yet",
  }),
  problem: optional(Type.Object({ text, command: text })),
  error: optional(text),
  job_id: optional(text),
  to: optional(text),
  schedule: optional(times),
  schedule_text: optional(text),
  keep: optional(count),
  bodies: optional(Type.Boolean()),
  incremental: optional(Type.Boolean()),
  node: optional(text),
  timeout: optional(text),
  endpoint: optional(text),
  region: optional(text),
  next_run: optional(instant),
  last_backup: optional(
    Type.Object({
      started_at: instant,
      node_id: text,
      location: text,
      bytes: count,
      shared_bytes: optional(count),
      uploaded_bytes: optional(count),
      warning: optional(text),
    }),
  ),
});
