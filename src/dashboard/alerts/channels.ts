// Form labels and hints for each alert channel, and the definition and command for a new alert.

import { operand, typeable } from "../../base/values.ts";
import { alertForms, type AlertForm } from "../../protocol/alert-channels.ts";
import { toIsoDuration } from "../editor/draft.ts";

export type AlertKind = keyof typeof alertForms;

/** The keys match the options of `pawl alert add`. */
export const alertChannels: Readonly<Record<AlertKind, { readonly label: string; readonly asks: string; readonly hint: string }>> = {
  email: { label: "Email", asks: "Email address", hint: "ops@example.com" },
  slack: { label: "Slack", asks: "Webhook URL", hint: "https://hooks.slack.com/services/…" },
  teams: { label: "Teams", asks: "Webhook URL", hint: "https://…" },
  discord: { label: "Discord", asks: "Webhook URL", hint: "https://discord.com/api/webhooks/…" },
  pagerduty: { label: "PagerDuty", asks: "Integration key", hint: "32 letters and digits" },
  "pagerduty-eu": { label: "PagerDuty EU", asks: "Integration key", hint: "32 letters and digits" },
  webhook: { label: "Webhook", asks: "URL", hint: "https://…" },
  command: { label: "Command", asks: "Command", hint: "bin/notify" },
};

/** The alert form's values. An empty string means unset. */
export type NewAlert = {
  readonly kind: AlertKind;
  readonly target: string;
  readonly on: readonly string[];
  readonly after: string;
  readonly pattern: string;
  readonly type?: string;
  readonly skipsChildren?: boolean;
  readonly id: string;
};

export const DEFAULT_ALERT: NewAlert = { kind: "email", target: "", on: ["failed", "recovered"], after: "30m", pattern: "", id: "" };

/** Returns the default name, chosen the same way as in the CLI. */
export function alertDefinition({
  kind,
  target,
  on,
  after,
  pattern,
  type = "",
  skipsChildren,
  id,
}: NewAlert): AlertForm & { readonly alert: object } {
  if (target.trim() === "") throw new Error(`${alertChannels[kind].asks} is required`);
  if (on.length === 0) throw new Error("Choose at least one event");
  const isOverdue = on.includes("overdue");
  const iso = toIsoDuration(after);
  if (isOverdue && iso === undefined) throw new Error("Overdue after: enter a duration, like 30m or 1h 30m");
  const match = {
    ...(pattern.trim() !== "" && { job_id: pattern.trim() }),
    ...(type.trim() !== "" && { job_type: type.trim() }),
    ...(skipsChildren && { skip_children: true }),
  };
  return {
    ...(id.trim() === "" ? {} : { job_id: id.trim() }),
    ...alertForms[kind](target.trim()),
    alert: { on, ...(isOverdue ? { after: iso } : {}), ...(Object.keys(match).length > 0 && { match }) },
  };
}

export function alertCommand({ kind, target, on, after, pattern, type = "", skipsChildren, id }: NewAlert): string {
  const options = [
    ...["--on", on.join(",")],
    ...(on.includes("overdue") ? ["--after", after.replaceAll(" ", "")] : []),
    ...(pattern.trim() === "" ? [] : ["--match", pattern.trim()]),
    ...(type.trim() === "" ? [] : ["--type", type.trim()]),
    ...(skipsChildren ? ["--skip-children"] : []),
    ...[`--${kind}`, target.trim() || alertChannels[kind].hint],
  ];
  return typeable(["pawl", "alert", "add", ...(id.trim() === "" ? [] : [operand(id.trim())]), ...options]);
}
