// Form labels and hints for each alert channel.

import type { alertForms } from "../../protocol/alert-channels.ts";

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
