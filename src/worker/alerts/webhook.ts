// Builds the HTTP request that delivers an alert. The alert's text is escaped to suit where it goes: the URL, a header, a JSON body or a
// form.

import { isDeepStrictEqual } from "node:util";
import { isDiscordUrl, isSlackUrl, serviceBodies, withDiscordVersion, type Service } from "../../base/alertservices.ts";
import { limits } from "../../limits.ts";
import type { Briefing } from "./context.ts";
import { detailedText, discordStyle, plainStyle, slackStyle, type TextStyle } from "./details.ts";
import { isJson } from "../request.ts";
import { alertSubject, truncate, messageForm } from "./message.ts";
import { Template, wordsOf, type TemplateValues } from "./templates.ts";
import { incidentEvents } from "./pagerduty.ts";

const styles: Readonly<Record<Service, TextStyle>> = { slack: slackStyle, teams: plainStyle, discord: discordStyle, pagerduty: plainStyle };

/** Returns the service that Pawl generated this body for, or undefined for a custom body. */
export function serviceOf(body: unknown): Service | undefined {
  const key = (body as { readonly routing_key?: unknown } | null | undefined)?.routing_key;
  return (Object.keys(styles) as Service[]).find((name) => isDeepStrictEqual(body, serviceBodies[name](key)));
}

/** Returns the requests for one alert, in order: one per incident for PagerDuty, otherwise just one. */
export function toldPayloads(payload: unknown, news: Briefing, executionId: string): readonly unknown[] {
  const fields = payload as { readonly body?: unknown };
  if (serviceOf(fields.body) !== "pagerduty") return [alertPayload(payload, news, executionId)];
  return incidentEvents(news, executionId).map((event) => {
    const filled = alertPayload(payload, event.action === "trigger" ? event.news : news, executionId);
    const {
      body: { payload: details, ...head },
    } = filled as { readonly body: ReturnType<typeof serviceBodies.pagerduty> };
    const body = { ...head, event_action: event.action, dedup_key: event.key, ...(event.action === "trigger" && { payload: details }) };
    return { ...(filled as object), body };
  });
}

/** Fills in the placeholders in the job's payload. If the payload has no body, the whole alert is sent as JSON. */
export function alertPayload(payload: unknown, news: Briefing, executionId: string): unknown {
  const { url, headers, body, ...others } = payload as Readonly<Record<string, unknown>>;
  const values = wordsOf(news, executionId);
  const template = new Template(valuesFor(String(url), body, news, values));
  const hasOwn = (body ?? undefined) !== undefined || /^(?:GET|HEAD)$/i.test(String(others["method"]));
  const whole = { text: values.text, details: values.details, ...messageForm(news) };
  return {
    ...others,
    url: template.fill(typeof url === "string" ? urlFor(url, body, others["expected_status"]) : url, encodeURIComponent),
    ...(headers !== undefined && { headers: template.fill(headers, escapeHeader) }),
    body: hasOwn ? fillBody(body, isForm(headers), template) : whole,
  };
}

/** Adds wait=true to a Discord URL, so that success returns 200. Otherwise Discord returns 204, even if it drops the message. */
function urlFor(url: string, body: unknown, expected: unknown): string {
  if (!isDiscordUrl(url)) return url;
  const waits = serviceOf(body) === "discord" && expected === undefined && !/[?&]wait=|#/.test(url);
  return withDiscordVersion(url) + (waits ? `${url.includes("?") ? "&" : "?"}wait=true` : "");
}

/**
 * Adapts the placeholder values to the receiver. If Pawl generated the body, {{text}} becomes the detailed message, and {{title}} has the
 * job's name. A custom Discord body may put the text in a code block, where escapes would be visible. So for such a body, the text isn't
 * escaped, but its Markdown links and mentions are disabled.
 */
function valuesFor(url: string, body: unknown, news: Briefing, values: TemplateValues): TemplateValues {
  const service = serviceOf(body);
  if (service !== undefined) return { ...values, title: subjectFor(service, news), text: detailedText(news, styles[service]) };
  if (isSlackUrl(url)) {
    const quote: TextStyle["quote"] = (lines) => slackText(plainStyle.quote(lines));
    const details = detailedText(news, { ...plainStyle, escape: slackText, quote });
    return { ...values, title: slackText(values.title), text: truncate(slackText(values.text), limits.alertTextMaxChars), details };
  }
  if (!isDiscordUrl(url)) return values;
  const text = truncate(withoutMentions(values.text.replaceAll("](", "] (")), limits.alertTextMaxChars);
  const details = withoutMentions(detailedText(news, { ...discordStyle, maxChars: limits.alertTextMaxChars }));
  return { ...values, title: withoutMentions(values.title), text, details };
}

function subjectFor(service: Service, news: Briefing): string {
  return service === "slack" ? slackText(alertSubject(news)) : alertSubject(news);
}

/** Otherwise a key like <!channel> would mention everyone. */
function slackText(text: string): string {
  return text.replaceAll("&", "&amp;").replaceAll("<", "&lt;").replaceAll(">", "&gt;");
}

/** Uses the full-width at sign, which Discord doesn't take for a mention. The text keeps its length. */
function withoutMentions(text: string): string {
  return text.replace(/@(?=everyone|here|[!&]?\d{17})/g, "\uff20");
}

/** Fills the body's placeholders. A JSON string is parsed first, so that a quote in an error message can't break the JSON. */
function fillBody(body: unknown, isFormBody: boolean, template: Template): unknown {
  if (typeof body !== "string") return template.fill(body);
  if (isFormBody) return template.fill(body, encodeURIComponent);
  return isJson(body) ? JSON.stringify(template.fill(JSON.parse(body))) : template.fill(body);
}

function isForm(headers: unknown): boolean {
  const types = Object.entries(headers ?? {}).filter(([name]) => name.toLowerCase() === "content-type");
  return types.some(([, type]) => String(type).toLowerCase().startsWith("application/x-www-form-urlencoded"));
}

/** Reduces a value to one line of characters that are valid in a header. */
function escapeHeader(word: string): string {
  return word.replaceAll("\n", "; ").replace(/[^\x20-\x7e\xa0-\xff]/g, "?");
}
