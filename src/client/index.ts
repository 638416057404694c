// Owns: what the package "pawl/client" offers.

export { PawlError } from "../base/errors.ts";
export type { ErrorCode, Outcome } from "../base/errors.ts";
export type {
  AccessToken, AuditFilter, AuditRecord, LoggedIn, MadeToken, Me, NewAccessToken, User, UserCode,
} from "./access.ts";
export type { CompanyBegun, CompanyFinished, MappedGroup } from "./oidc.ts";
export { alertForms } from "../protocol/alert-channels.ts";
export type { AlertForm } from "../protocol/alert-channels.ts";
export type { AppliedName, ApplyCommit, ApplyItem, ApplyStepItem, FieldChange, PlannedItem, PlanResult } from "../protocol/apply.ts";
export type { BackupSchedule, NewBackupSchedule } from "./backups.ts";
export type { Calendar, Holiday, ListedCalendar, NewCalendar, Weekday } from "./calendars.ts";
export { createClient } from "./client.ts";
export type { Client, ClientOptions, EventOptions } from "./client.ts";
export type { ClientCall } from "./caller.ts";
export type { ListedMail, Mail } from "./inbox.ts";
export type { Demand, DemandOptions, Node, NodeState } from "./nodes.ts";
export type { TakeAnswer, TakeRequest, TakeResult, TakenAttempt } from "./take.ts";
export type { SentSignal, Skip, SkipOptions, Skipped, TriggerOptions, UnskipOptions } from "./trigger-skip.ts";
export type { Backfill, BulkAction, JobSelection, NewOperation, Operation } from "./operations.ts";
export type { JobDiff, JobRevision, JobRevisions, RevisionChange } from "../protocol/revisions.ts";
export type { StaleAnswer, StaleReads } from "./stale-reads.ts";
export { expireOverdue, freeSpace, spaceUse } from "./space.ts";
export type { ExpiredDays, FreedSpace, SpaceUse } from "../protocol/bodies.ts";
export type { ExecutionCounts, JobCounts, OperationPreview, Suggestions } from "./surveys.ts";
export { TransportError } from "./transport.ts";
export type { Transport, TransportRequest, TransportResponse } from "./transport.ts";
export type { FollowedOutput, Output } from "./outputs.ts";
export type * from "./types.ts";
export type { Why, WhyCode, WhyOptions } from "./why.ts";
export type { JobOutcome, ListedOutcome, OutcomeOptions, OutcomeRequest } from "./results.ts";
