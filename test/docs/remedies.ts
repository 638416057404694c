// The advice in docs/errors.md for each error code that the API can return.

import type { ErrorCode } from "../../src/base/errors.ts";

export const remedies: Readonly<Partial<Record<ErrorCode, string>>> = {
  invalid: "Correct the field that the error names",
  unprocessable: "Change the request. Retrying won't help",
  too_large: "Stay within the [limits](limits.md)",
  unauthorized: "Send a valid [token](access.md), or log in again",
  forbidden: "Check your [grants](access.md#grants) with `pawl whoami`",
  not_found: "Check the name, and your access to its namespace",
  exists: "Update it, or choose another name",
  conflict: "Read it again, then decide whether to retry",
  in_use: "Update or delete those jobs first",
  has_dependants: "Delete them first, or add `?dependants=cancel`",
  superseded: "Use the latest run, or plan the apply again",
  stale_token: "Stop this attempt",
  change_pending: "Wait for it, then retry",
  upgrade_pending: "Finish the [upgrade](upgrades.md), and release any hold",
  would_lose_quorum: "[Add a member](members.md) or start the missing ones first",
  unknown_member: "Check the name in `pawl cluster status`",
  already_member: "Use another name and address, or remove the old member",
  not_ready: "Check that it is running, and wait",
  key_reused: "Use a new key for each new request",
  gone: "It has aged out. For events, read the current state and reconnect",
  overloaded: "Retry after `Retry-After`",
  capacity: "Delete what you don't need, or raise the namespace's or [the cluster's limit](capacity.md#more-than-10-million-jobs)",
  disk_full: "[Free some space](outages.md)",
  no_quorum: "Try another node, or [start the missing ones](troubleshooting.md#the-cluster-has-no-majority)",
  history_incomplete:
    "Ask another node. This one is catching up after a long absence, or has [a damaged file](outages.md#bodies-or-history-are-damaged)",
  unavailable: "Retry, or ask another node",
  timeout: "Retry with the same `Idempotency-Key`",
};
