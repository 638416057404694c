// Describes an alert's recipient, events and status.

import { isObject, typeable } from "../../base/values.ts";
import { urlSecretOf } from "../../definition/secret-addresses.ts";
import { shellScriptOf, textIn } from "../editor/draft.ts";
import type { Alert } from "../app/types.ts";
import { formatIsoDuration } from "../../descriptions/humanize.ts";

export const EVENTS: Readonly<Record<string, string>> = {
  failed: "fails its last attempt",
  recovered: "recovers",
  warned: "completes with a warning",
  missed: "misses a run",
  overdue: "is overdue",
  cluster: "the cluster has a problem",
};

const HOSTS: readonly (readonly [RegExp, string])[] = [
  [/(^|\.)slack\.com$/, "Slack"],
  [/(^|\.)discord(app)?\.com$/, "Discord"],
  [/(^|\.)pagerduty\.com$/, "PagerDuty"],
  [/(^|\.)(office|office365|azure|powerplatform)\.com$/, "Teams"],
];

/** Describes the recipient without revealing the secret part of a webhook URL. */
export function describeRecipient(type: string, payload: unknown): string {
  if (type === "email") {
    const to = isObject(payload) ? payload["to"] : undefined;
    return Array.isArray(to) ? to.join(", ") : textIn(payload, "to");
  }
  if (type === "http") {
    const secret = urlSecretOf(payload);
    if (secret !== undefined) return `the URL in the secret ${secret}`;
    const url = URL.parse(textIn(payload, "url"));
    return HOSTS.find(([host]) => host.test(url?.hostname ?? ""))?.[1] ?? url?.host ?? "";
  }
  const argv = isObject(payload) && Array.isArray(payload["argv"]) ? payload["argv"].map(String) : [];
  return shellScriptOf(payload) ?? (textIn(payload, "command") || undefined) ?? (argv.length === 0 ? type : typeable(argv));
}

/** Like "etl-* in prod with tier=1". */
export function describeMatch(match: NonNullable<Alert["match"]>): string {
  const { job_id: id, job_type: type, namespace, labels = {}, skip_children: skipsChildren } = match;
  const pairs = Object.entries(labels).map(([name, value]) => `${name}=${value}`);
  const parts = [id ?? "any job", type && `of type ${type}`, namespace && `in ${namespace}`, pairs[0] && `with ${pairs.join(", ")}`];
  return parts.filter(Boolean).join(" ") + (skipsChildren ? ", except children" : "");
}

export function describeEvents({ on, after }: Pick<Alert, "on" | "after">): string {
  return on
    .map((event) => (event === "overdue" && after !== null ? `is ${formatIsoDuration(after)} overdue` : (EVENTS[event] ?? event)))
    .join(", ");
}

export function alertStatus({ error, paused, muted_until: muted, pending, told_at: sentAt, late }: Alert): {
  readonly state: string;
  readonly word: string;
} {
  if (error !== null) return { state: "failed", word: "Not delivered" };
  if (paused) return { state: "paused", word: "Paused" };
  if (muted !== null) return { state: "paused", word: "Muted" };
  if (late !== undefined) return { state: "missed", word: "Delivered late" };
  if (pending > 0) return { state: "queued", word: `${pending} to send` };
  return sentAt === null ? { state: "scheduled", word: "Nothing sent yet" } : { state: "completed", word: "Ready" };
}
