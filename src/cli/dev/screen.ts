// Owns: how `pawl dev` looks: lines of text from what is known. Writing them is src/cli/dev.ts.

import type { ListedMail } from "../../client/index.ts";
import { roughDuration } from "../durations.ts";
import { plain, statusText, tableLines } from "../output.ts";
import type { Paint } from "../output.ts";
import type { OwnCommand } from "./invocation.ts";
import { hasEnded } from "./live.ts";
import type { Attempt } from "./live.ts";
import type { DevPlan } from "./plan.ts";

export type NodeLine = {
  readonly id: string;
  readonly api: string;
  readonly pid: number;
  readonly ended: string | undefined;
};

export type Picture = {
  readonly nodes: readonly NodeLine[];
  readonly leaderId: string | undefined;
  /** A link that opens the dashboard signed in. */
  readonly page?: string | undefined;
  readonly plan: Pick<DevPlan, "folder" | "isTemporary" | "tokenFile" | "shell" | "hasInbox" | "takenPorts">;
  readonly invocation: OwnCommand;
  readonly newestMail: ListedMail | undefined;
  readonly attempts: readonly Attempt[];
  readonly notice: string | undefined;
  /** The machine's when absent. */
  readonly timeZone?: string | undefined;
};

const ROWS_DEFAULT = 24;
export const ATTEMPTS_SHOWN_MAX = 20;

/** The whole screen, at most `rows` lines. */
export function screenLines(picture: Picture, paint: Paint, rows = ROWS_DEFAULT): string[] {
  const head = headLines(picture, paint);
  const room = Math.max(1, Math.min(ATTEMPTS_SHOWN_MAX, rows - head.length - 2));
  const { timeZone } = picture;
  const clock = new Intl.DateTimeFormat("en-GB", { timeZone, timeStyle: "long" });
  const cells = picture.attempts.slice(0, room).map((attempt) => attemptCells(attempt, clock, paint));
  const table = tableLines(paint, ["TIME", "JOB", "NODE", "ATTEMPT", "TOKEN", "LATE", "STATUS"], cells);
  return [...head, "", ...table].slice(0, rows);
}

function headLines(picture: Picture, paint: Paint): string[] {
  const { plan, page, invocation, notice } = picture;
  const fact = (name: string, text: string): string => `${paint("bold", name.padEnd("Dashboard".length))}  ${plain(text)}`;
  const nodes = picture.nodes.map((node) => [node.id, node.api, String(node.pid), nodeState(node, picture.leaderId, paint)]);
  const warnings = [portsNotice(picture), notice].filter((text) => text !== undefined);
  return [
    `${paint("bold", "Pawl is running on this machine.")} Press Ctrl-C to stop it.`,
    ...(page === undefined ? [] : [fact("Dashboard", page)]),
    fact("Data", plan.isTemporary ? `${plan.folder} (deleted on exit; --data-dir keeps it)` : plan.folder),
    fact("API token", plan.tokenFile),
    fact("Inbox", inboxText(picture)),
    "",
    ...tableLines(paint, ["NODE", "API", "PID", "STATE"], nodes),
    ...warnings.map((text) => paint("yellow", plain(text))),
    "",
    ...(invocation.install === undefined ? [] : [paint("yellow", plain(installNotice(invocation.install)))]),
    "Try these in another terminal:",
    ...suggestions(picture, paint),
  ];
}

function inboxText({ plan, newestMail: mail, invocation: { command } }: Picture): string {
  if (!plan.hasInbox) return "off: email is sent through the server in PAWL_EMAIL_URL";
  if (mail === undefined) return "empty; email from jobs and alerts is caught here, not sent";
  return `run \`${command} inbox ${mail.mail_id}\` to read "${mail.subject}"`;
}

function suggestions(picture: Picture, paint: Paint): string[] {
  const { plan: { shell }, invocation: { command } } = picture;
  const leader = leaderOf(picture);
  const rows: readonly (readonly [typed: string, effect: string])[] = [
    [`${command} job add --every 10s ${shell ? "-- echo hello" : "--type noop"}`, "add a job"],
    [`${command} job ls`, "list the jobs"],
    [`${command} worker`, "add a worker that runs jobs too"],
    ...(leader !== undefined && canLoseOne(picture) ? [[`kill -9 ${leader.pid}`, "crash the leader; jobs keep running"] as const] : []),
  ];
  const width = Math.max(...rows.map(([typed]) => typed.length));
  return rows.map(([typed, effect]) => `  ${plain(typed.padEnd(width))}  ${paint("dim", `# ${effect}`)}`);
}

function leaderOf({ nodes, leaderId }: Pick<Picture, "nodes" | "leaderId">): NodeLine | undefined {
  return nodes.find((node) => node.id === leaderId && node.ended === undefined);
}

/** Whether a majority is left after one more crash. */
function canLoseOne({ nodes }: Picture): boolean {
  return nodes.filter((node) => node.ended === undefined).length - 1 > nodes.length / 2;
}

export function portsNotice({ plan: { takenPorts: taken }, nodes }: Pick<Picture, "plan" | "nodes">): string | undefined {
  if (taken === undefined) return undefined;
  const used = nodes.map(({ api }) => new URL(api).port).join(", ");
  if (taken.length === 1) return `Port ${taken[0]} is in use, so this cluster uses ${used}.`;
  return `Ports ${taken.join(", ")} aren't all free, so this cluster uses ${used}.`;
}

export function installNotice(install: string): string {
  return `To get the \`pawl\` command: ${install}`;
}

function nodeState(node: NodeLine, leaderId: string | undefined, paint: Paint): string {
  if (node.ended !== undefined) return `${statusText(paint, "down")} (${node.ended})`;
  return node.id === leaderId ? statusText(paint, "leader") : "follower";
}

/** For where there is no terminal: what one can try, and how to kill the leader. Scripts read these lines. */
export function hints(picture: Pick<Picture, "nodes" | "leaderId">): string[] {
  const leader = leaderOf(picture);
  return [
    "Try: pawl job ls | pawl job add --type noop --every 3s | pawl execution ls | pawl cluster status",
    ...(leader ? [`Kill the leader: kill -9 ${leader.pid}`] : []),
    "Ctrl-C ends all of it.",
  ];
}

function attemptCells(attempt: Attempt, clock: Intl.DateTimeFormat, paint: Paint): string[] {
  const lateMs = hasEnded(attempt) ? attempt.recordedLatenessMs : attempt.latenessMs;
  const late = typeof lateMs === "number" ? roughDuration(lateMs) : "";
  const texts = [clock.format(Date.parse(attempt.at)), attempt.job, attempt.node, String(attempt.attempt || ""), attempt.token, late];
  return [...texts.map(plain), statusText(paint, attempt.outcome)];
}

/** A new mail as a line, for where there is no terminal. */
export function mailLine({ mail_id: id, to, subject }: ListedMail): string {
  return plain(`mail ${id} to ${to.join(", ")}: ${subject}`);
}

/** One attempt as a line, for where there is no terminal. */
export function attemptLine(attempt: Attempt): string {
  const late = attempt.latenessMs === undefined ? "" : ` late=${Math.round(attempt.latenessMs)}ms`;
  const where = `node=${attempt.node} token=${attempt.token} attempt=${attempt.attempt}`;
  return plain(`${attempt.at} ${attempt.job} ${attempt.outcome} ${where}${late}`);
}
