// Builds the job type and payload for each alert channel, such as Slack or PagerDuty. Placeholders like {{text}} are filled in when the
// message is sent. A job's error text is untrusted, so the payloads don't let it @-mention anyone. Where possible, they show that text
// verbatim.

import { serviceBodies, withDiscordVersion } from "../base/alertservices.ts";
import { PawlError } from "../base/errors.ts";

export type AlertForm = { readonly job_type: "http" | "email" | "shell"; readonly payload: Readonly<Record<string, unknown>> };

const PAGERDUTY = "https://events.pagerduty.com/v2/enqueue";
const PAGERDUTY_EU = "https://events.eu.pagerduty.com/v2/enqueue";

/** Keyed by service name. Each function takes the service's URL, key, address or command. */
export const alertForms = {
  slack: (url: string): AlertForm => post(url, "slack", serviceBodies.slack()),

  teams: (url: string): AlertForm => post(url, "teams", serviceBodies.teams()),

  discord: (url: string): AlertForm => post(withDiscordVersion(url), "discord", serviceBodies.discord()),

  /** `key` is an Events API v2 integration key. */
  pagerduty: (key: string, url: string = PAGERDUTY): AlertForm => pagerDutyJob(key, url, "pagerduty"),

  /** For an account in PagerDuty's EU service region. */
  "pagerduty-eu": (key: string): AlertForm => pagerDutyJob(key, PAGERDUTY_EU, "pagerduty-eu"),

  /** The URL receives {"text", "details", "events", "more"}. */
  webhook: (url: string): AlertForm => ({ job_type: "http", payload: { url: validateUrl(url, "webhook") } }),

  /** `to` is a comma-separated list of addresses. */
  email: (to: string): AlertForm => ({ job_type: "email", payload: { to } }),

  /** The command can read $PAWL_TEXT, $PAWL_DETAILS, $PAWL_TITLE and $PAWL_EVENTS. */
  command: (command: string): AlertForm => ({ job_type: "shell", payload: { command } }),
} as const;

function pagerDutyJob(key: string, url: string, field: string): AlertForm {
  if (/^[A-Za-z0-9]{32}$/.test(key)) return post(url, field, serviceBodies.pagerduty(key));
  throw new PawlError("invalid", `${field}: expected an Events API v2 integration key of 32 letters and digits`, { field });
}

/** Returns non-fatal warnings to show when an alert is added. */
export function alertWarnings(kind: keyof typeof alertForms, target: string, on: readonly string[]): string[] {
  const url = URL.parse(target);
  const warnings: string[] = [];
  if (/(?:^|\.)(?:webhook\.office|outlook\.office(?:365)?)\.com$/.test(url?.hostname ?? "")) {
    warnings.push("this is the URL of an Office 365 connector, which Microsoft has retired; create a Teams workflow and use its URL");
  }
  if (Object.hasOwn(serviceBodies, kind) && url?.protocol === "http:" && !/^(?:localhost|127\.[\d.]+|\[::1\])$/.test(url.hostname)) {
    warnings.push("with http://, the webhook's secret URL and your messages travel unencrypted; use https://");
  }
  if (kind.startsWith("pagerduty") && on.includes("failed") && !on.includes("recovered")) {
    warnings.push("unless the alert also reports recovered jobs, a job's incident stays open until somebody resolves it in PagerDuty");
  }
  return warnings;
}

function post(url: string, field: string, body: object): AlertForm {
  return { job_type: "http", payload: { url: validateUrl(url, field), body } };
}

function validateUrl(url: string, field: string): string {
  if (URL.canParse(url) && /^https?:$/.test(new URL(url).protocol)) return url;
  throw new PawlError("invalid", `${field}: expected a webhook URL like https://...`, { field });
}
