// Builds the HTTP request that delivers an alert. The alert's text is escaped to suit where it goes: the URL, a header, a JSON body or a
// form.

import { isDeepStrictEqual } from "node:util";
import { isDiscordUrl, isSlackUrl, serviceBodies, withDiscordVersion, type Service } from "../../base/alertservices.ts";
import { limits } from "../../limits.ts";
import type { Briefing } from "./context.ts";
import { detailedText, discordStyle, plainStyle, slackStyle, Template, wordsOf, type TemplateValues, type TextStyle } from "./templates.ts";
import { isJson, type HttpRequest } from "../request.ts";
import { alertSubject, messageForm, plain, truncate } from "./message.ts";
import { digest } from "../../base/checksum.ts";
import { subjectOf, unlistedCount } from "../../jobs/alerts/table.ts";
import type { StoredNewsEvent } from "../../jobs/about.ts";
import { orElse } from "../../base/values.ts";
import { failedWith, type RunContext, type RunOutcome } from "../executor.ts";

const styles: Readonly<Record<Service, TextStyle>> = { slack: slackStyle, teams: plainStyle, discord: discordStyle, pagerduty: plainStyle };

/** Returns the service that Pawl generated this body for, or undefined for a custom body. */
function serviceOf(body: unknown): Service | undefined {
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

// Turns an alert's message into PagerDuty events. All failures of a job share one incident, which is resolved when the job recovers. Each
// kind of event has its own dedup key, so it opens a separate incident. There are two reasons for this:
// - An open warning must not hide a failure.
// - Pawl resolves an incident only if it is about a failure or a cluster issue.

type IncidentEvent =
  | { readonly action: "trigger"; readonly key: string; readonly news: Briefing }
  | { readonly action: "resolve"; readonly key: string };

const KEY_MAX_CHARS = 255;

/** Returns the events in sending order, which is the same on every attempt. `executionId` identifies the alert's own run. */
export function incidentEvents(news: Briefing, executionId: string): readonly IncidentEvent[] {
  const whole = { action: "trigger", key: executionId, news } as const;
  if (news.events.some(({ event }) => event === "test")) return [whole];
  // If there are too many problems to list, a single incident covers them all.
  const isStorm = unlistedCount(news) > 0;
  const triggers: IncidentEvent[] = isStorm ? [whole] : [];
  const resolves: IncidentEvent[] = [];
  for (const [subject, events] of Map.groupBy(news.events, subjectOf)) {
    const key = dedupKey(subject, executionId);
    const problems = events.filter(isProblem);
    if (problems.length > 0 && !isStorm) triggers.push({ action: "trigger", key, news: narrowTo(problems, news) });
    if (events.at(-1)?.event === "recovered") resolves.push({ action: "resolve", key });
  }
  return [...triggers, ...resolves];
}

function isProblem({ event }: StoredNewsEvent): boolean {
  return event !== "recovered";
}

/** Builds a deduplication key that is unique to this cluster, so that one cluster can't resolve another's incidents. */
function dedupKey(subject: string, executionId: string): string {
  const prefix = `pawl/${executionId.split("-", 1).join()}/`;
  return prefix + (Buffer.byteLength(prefix + subject) > KEY_MAX_CHARS ? digest(subject) : subject);
}

function narrowTo(events: readonly StoredNewsEvent[], news: Briefing): Briefing {
  const runs = news.runs?.filter((run) => events.some(({ executionId }) => executionId === run.executionId));
  return { ...news, events, runs, more: 0, counted: undefined, undelivered: undefined };
}

// Reads a chat or paging service's response to find out why it rejected an alert. The reason becomes the attempt's error. Errors are more
// widely visible than payloads or output, so the reason never includes the request's secrets or a run's output.

/** Teams connectors report errors with status 200. */
const TEAMS_REFUSAL = /Microsoft Teams endpoint returned HTTP error|^Webhook message delivery failed/;
/** The minimum length for part of a URL or header to count as a secret. Shorter parts are words like "hooks" or "Bearer". */
const SECRET_MIN_CHARS = 8;

export class BodyReason {
  private readonly chunks: Uint8Array[] = [];
  private bytes = 0;

  write(chunk: Uint8Array): void {
    if (this.bytes < limits.alertReasonReadBytes) this.chunks.push(chunk.slice(0, limits.alertReasonReadBytes - this.bytes));
    this.bytes += chunk.length;
  }

  /** Updates `outcome` with what the response body says. Until now, the outcome was based only on the HTTP status. */
  explain(outcome: RunOutcome, request: HttpRequest, { payload, news }: RunContext): RunOutcome {
    const { body } = payload as { readonly body?: { readonly routing_key?: unknown } | null };
    const service = serviceOf(body);
    const text = Buffer.concat(this.chunks).toString().trim();
    const fields = orElse(() => ({ ...(JSON.parse(text) as Record<string, unknown>) }), undefined);
    const isRefused = (service === "teams" && TEAMS_REFUSAL.test(text)) || (service === "slack" && fields?.["ok"] === false);
    if (outcome.ok && !isRefused) return outcome;
    // Don't quote an unknown receiver's response if the alert included run output, because the response may echo it.
    const mayShowOutput = service === undefined && news?.runs?.some(({ output = "" }) => output !== "") === true;
    const reason = mayShowOutput || text.startsWith("<") ? "" : (fields && reasonIn(fields)) || text;
    const quoted = JSON.stringify(truncate(plain(withoutSecrets(reason, request, body?.routing_key)), limits.alertReasonMaxChars));
    if (outcome.ok) return failedWith(`the receiver refused the message: ${quoted}`);
    return reason === "" ? outcome : { ...outcome, error: `${outcome.error} (${quoted})` };
  }
}

/** Reads the reason from `message` (Discord, PagerDuty), `errors` (PagerDuty), `error` (Slack) or an `error` object (Teams). */
function reasonIn({ error, message, errors }: Readonly<Record<string, unknown>>): string {
  const nested = { ...(typeof error === "object" ? error : {}) } as Readonly<Record<string, unknown>>;
  return [error, nested["code"], nested["message"], message, errors]
    .flat()
    .filter((part) => typeof part === "string")
    .join(": ");
}

function withoutSecrets(text: string, { url, headers }: HttpRequest, key: unknown): string {
  const { "content-type": _type, "user-agent": _agent, ...own } = headers;
  const values = [url.pathname, url.search, ...url.searchParams.values(), ...Object.values(own), typeof key === "string" ? key : ""];
  const secrets = values.flatMap((value) => value.split(/[\s/?&=]+/)).filter((part) => part.length >= SECRET_MIN_CHARS);
  return secrets.sort((a, b) => b.length - a.length).reduce((rest, secret) => rest.replaceAll(secret, "***"), text);
}
