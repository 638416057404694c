// Fills an alert's placeholders in a payload: {{text}}, {{details}}, {{title}}, {{severity}} and {{execution_id}}.
// - Substitution is a single pass, so event text is never treated as a placeholder.
// - Each field supplies its own escaping, so a value can't break out of the surrounding syntax.

import { limits } from "../../limits.ts";
import { isRunProblem, reportedJob, type Briefing, type FailedRun } from "./context.ts";
import { alertText, alertTitle, lineOf, linkTo, logsCommand, notesOf, plain, severityOf, truncate, withName } from "./message.ts";
import { unprocessable } from "../payload.ts";
import { localTime, localTimeText, withTimes } from "../../base/local-time.ts";
import { formatInstant } from "../../base/time.ts";
import { formatCount, pawlCommand } from "../../base/values.ts";
import { withChildNames } from "../../definition/job-names.ts";
import { parentText } from "../../descriptions/parents.ts";
import type { StoredNewsEvent } from "../../jobs/about.ts";

const PLACEHOLDERS = /\{\{\s*(text|details|title|severity|execution_id)\s*\}\}/g;

export type TemplateValues = Readonly<Record<"text" | "details" | "title" | "severity" | "execution_id", string>>;

export function wordsOf(news: Briefing, executionId: string): TemplateValues {
  return {
    text: alertText(news),
    details: detailedText(news),
    title: alertTitle(news),
    severity: severityOf(news),
    execution_id: executionId,
  };
}

export function firstPlaceholder(text: string): keyof TemplateValues | undefined {
  return [...text.matchAll(PLACEHOLDERS)][0]?.[1] as keyof TemplateValues | undefined;
}

export class Template {
  readonly words: TemplateValues;
  private places = 0;

  constructor(words: TemplateValues) {
    this.words = words;
  }

  /** Fills the placeholders in every string within `value`. Object keys are left alone. */
  fill(value: unknown, encode: (word: string) => string = (word) => word): unknown {
    if (typeof value === "string")
      return value.replace(PLACEHOLDERS, (_, name: keyof TemplateValues) => this.take(encode(this.words[name])));
    if (Array.isArray(value)) return value.map((part) => this.fill(part, encode));
    if (typeof value !== "object" || value === null) return value;
    return Object.fromEntries(Object.entries(value).map(([name, part]) => [name, this.fill(part, encode)]));
  }

  private take(word: string): string {
    if (++this.places <= limits.alertPlacesMax) return word;
    throw unprocessable("payload", `at most ${limits.alertPlacesMax} placeholders like {{text}} are allowed`);
  }
}

// Formats an alert's detailed message, with readable times. For each failed run, it gives the node, the last output and the next step. The
// text never exceeds the length limit of the receiver's format. Output is quoted, so that it can't pose as part of the message.

export type TextStyle = {
  readonly maxChars: number;
  escape(text: string): string;
  quote(lines: readonly string[]): string;
  link(url: string): string;
};

export const plainStyle: TextStyle = {
  maxChars: limits.alertDetailsMaxChars,
  escape: (text) => text,
  quote: (lines) => lines.map((line) => `| ${line}`).join("\n"),
  link: (url) => url,
};

export const slackStyle: TextStyle = { ...plainStyle, maxChars: limits.slackTextMaxChars };

/** Discord renders Markdown everywhere except in code blocks. Angle brackets around a link stop Discord from fetching a preview. */
export const discordStyle: TextStyle = {
  maxChars: limits.discordTextMaxChars,
  escape: (text) => text.replace(/[\\`*_~|[\]<>]|:(?=\/\/)/g, "\\$&"),
  quote: (lines) => ["```", ...lines.map((line) => line.replaceAll("```", "'''")), "```"].join("\n"),
  link: (url) => `<${url}>`,
};

/** A message needs at least this much room for each run that it shows in detail. */
const RUN_MIN_CHARS = 1_400;
/** The fraction of the message that is reserved for events without details. */
const OTHERS_SHARE = 0.25;
const LINE_MIN_CHARS = 160;
const HEADLINE_MIN_CHARS = 120;
const COUNT_CHARS = 40;
/** A node on loopback has no address that a recipient could open. */
const NO_LINK = "Dashboard: pawl dashboard prints its address; search for the job's id there";
const GAP = "\n\n";

export function detailedText(content: Briefing, style: TextStyle = plainStyle): string {
  const { events, more } = content;
  const notes = notesOf(content)
    .map((note) => truncate(style.escape(note), limits.alertNoteMaxChars))
    .join("\n");
  let roomChars = style.maxChars - notes.length - COUNT_CHARS;
  const blocks = blocksOf(content, style, roomChars);
  for (const block of blocks.values()) roomChars -= block.length + 2 * GAP.length;
  const lineMaxChars = Math.max(LINE_MIN_CHARS, Math.floor(roomChars / Math.max(1, events.length - blocks.size)) - 1);
  const parts = events.flatMap((event) => {
    const block = blocks.get(event);
    if (block !== undefined) return [`\n${block}\n`];
    const ids = idsOf(event, content, style);
    const line = truncate(headline(event, content, style), Math.max(HEADLINE_MIN_CHARS, lineMaxChars - ids.length)) + ids;
    roomChars -= line.length + 1;
    return roomChars < 0 ? [] : [line];
  });
  const others = events.length - parts.length + more;
  const body = [...parts, ...(others === 0 ? [] : [`and ${formatCount(others)} more`])].join("\n").replaceAll("\n\n\n", GAP).trim();
  return notes === "" ? body : `${notes}${GAP}${body}`;
}

/** Like " (job default:order:7, run k3x9a2bq-7f)", for an event that gets only one line. */
function idsOf(event: StoredNewsEvent, content: Briefing, style: TextStyle): string {
  const ids = [
    ...((reportedJob(content, event.jobId)?.name ?? event.jobId) === event.jobId ? [] : [style.escape(`job ${event.jobId}`)]),
    ...(isRunProblem(event) && event.executionId !== undefined ? [`run ${event.executionId}`] : []),
  ];
  return ids.length === 0 ? "" : ` (${ids.join(", ")})`;
}

function blocksOf(content: Briefing, style: TextStyle, roomChars: number): ReadonlyMap<StoredNewsEvent, string> {
  const { events, runs = [] } = content;
  const shown = runs.slice(0, Math.floor(style.maxChars / RUN_MIN_CHARS));
  const maxChars = Math.floor((roomChars * (events.length > shown.length ? 1 - OTHERS_SHARE : 1)) / shown.length) - 2 * GAP.length;
  return new Map(
    shown.flatMap((run) => {
      const event = events.find((each) => isRunProblem(each) && each.executionId === run.executionId);
      return event === undefined ? [] : [[event, truncate(blockOf(event, run, content, style, maxChars), maxChars)] as const];
    }),
  );
}

function blockOf(event: StoredNewsEvent, run: FailedRun, content: Briefing, style: TextStyle, maxChars: number): string {
  const { executionId, nodeId, output, outputError } = run;
  const url = linkTo(content, executionId);
  const job = reportedJob(content, event.jobId);
  const named = job?.name === job?.jobId ? undefined : job;
  // Resuming a workflow, or giving it up, also settles the child that failed it.
  const decidedId = (job?.parent?.role === "child" && job.parent.status === "failed" && job.parent.jobId) || job?.jobId;
  const head = [
    truncate(headline(event, content, style), Math.floor(maxChars / 3)),
    ...(job?.parent ? [truncate(style.escape(plain(parentText(job.parent))), Math.floor(maxChars / 4))] : []),
    style.escape(`Run ${executionId}${named ? ` of job ${named.jobId}` : ""}${nodeId === undefined ? "" : ` on node ${nodeId}`}`),
  ];
  const foot = [
    `Full output: ${logsCommand(executionId)}`,
    ...(named?.isDeadLetter ? [style.escape(`What you can do: ${pawlCommand`dead-letter show ${decidedId ?? ""}`}`)] : []),
    ...(url === undefined ? (named ? [NO_LINK] : []) : [`Dashboard: ${style.link(url)}`]),
  ];
  const around = (middle: readonly string[]): string => [...head, ...middle, ...foot].join("\n");
  if (outputError !== undefined) return around([truncate(style.escape(`The output ${outputError}.`), LINE_MIN_CHARS)]);
  if (output === "") return around(["No output was found."]);
  for (const lines = output?.split("\n") ?? []; lines.length > 0; lines.shift()) {
    const block = around(["Last lines of output:", style.quote(lines)]);
    if (block.length <= maxChars) return block;
  }
  return around([]);
}

function headline(event: StoredNewsEvent, content: Briefing, style: TextStyle): string {
  const time = (instant: string): string => readableTime(instant, content.timeZone ?? "UTC");
  // Only a cluster event's text is Pawl's own. The times in a job's error stay as the job wrote them.
  const text = event.event === "cluster" ? withTimes(event.text, time) : withChildNames(event.text, (id) => reportedJob(content, id)?.name);
  return style.escape(lineOf({ ...withName(event, content), text }, (atMs) => time(formatInstant(atMs))));
}

/** Falls back to UTC if this process doesn't recognize the time zone. */
function readableTime(instant: string, timeZone: string): string {
  const local = localTime(instant, timeZone) ?? localTime(instant, "UTC");
  return local === undefined ? instant : localTimeText(local);
}
