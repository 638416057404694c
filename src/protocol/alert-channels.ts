// Builds the job type and payload for each alert channel, such as Slack or PagerDuty. Placeholders like {{text}} are filled in when the
// message is sent. A job's error text is untrusted, so the payloads don't let it @-mention anyone. Where possible, they show that text
// verbatim.

import { serviceBodies, withDiscordVersion } from "../base/alertservices.ts";
import { PawlError } from "../base/errors.ts";
import { limits } from "../limits.ts";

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

/** The calls with which an alert's secret is stored. */
export type SecretStore = { set(name: string, value: string): Promise<unknown>; remove(name: string): Promise<unknown> };

/**
 * Calls `submit` with a form whose URL or PagerDuty key is a new secret, so that no listing or export shows it. The secret's name ends with
 * `random` in digits and letters, so it replaces no other.
 */
export async function withAddressHidden<T>(
  form: AlertForm,
  { alert, random }: { readonly alert: string; readonly random: number },
  secrets: SecretStore,
  submit: (form: AlertForm) => Promise<T>,
): Promise<T> {
  if (form.job_type !== "http") return submit(form);
  const { url, body } = form.payload as { readonly url: string; readonly body?: { readonly routing_key?: string } };
  const name = `${(alert.match(/[A-Za-z0-9]+/g) ?? ["alert"]).join("-").slice(0, 50)}-${random.toString(36).slice(2, 10)}`;
  const reference = { $secret: name };
  await secrets.set(name, body?.routing_key ?? url);
  const hidden = body?.routing_key === undefined ? { url: reference } : { body: { ...body, routing_key: reference } };
  return submit({ ...form, payload: { ...form.payload, ...hidden } }).catch(async (error: unknown) => {
    // If the outcome is unknown, the alert may exist and need its secret.
    if (REFUSALS.has((error as { readonly code?: unknown }).code)) await secrets.remove(name);
    throw error;
  });
}

/** An unnamed alert is named after its channel, with a number if that name is taken, even in a namespace that the caller can't see. */
export async function withAlertName<T>(name: string | undefined, channel: string, submit: (name: string) => Promise<T>): Promise<T> {
  for (let count = 1; ; count++) {
    try {
      return await submit(name ?? `alert-${channel}${count === 1 ? "" : `-${count}`}`);
    } catch (error) {
      if (name !== undefined || (error as { readonly code?: unknown }).code !== "exists" || count > limits.alertsMax) throw error;
    }
  }
}

const REFUSALS: ReadonlySet<unknown> = new Set(["exists", "invalid", "unprocessable", "forbidden", "conflict"]);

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
  const { protocol = "", username = "", password = "" } = URL.parse(url) ?? {};
  if (username + password !== "") throw new PawlError("invalid", `${field}: the URL can't contain a user or password`, { field });
  if (/^https?:$/.test(protocol)) return url;
  throw new PawlError("invalid", `${field}: expected a webhook URL like https://...`, { field });
}
