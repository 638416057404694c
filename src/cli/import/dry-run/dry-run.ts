// `pawl job import --dry-run`: previews each job. The cluster, if available, validates the jobs and reports which ones already exist.

import { typeable } from "../../../base/values.ts";
import { utf8Bytes } from "../../../base/bytes.ts";
import { PawlError } from "../../../base/errors.ts";
import type { Client, Job, NewJob, RefusedLine } from "../../../client/index.ts";
import { limits } from "../../../limits.ts";
import type { Context, GlobalOptions } from "../../context.ts";
import { plain } from "../../output.ts";
import { ClusterCalendars } from "./calendars.ts";
import { differences, normalizeJob } from "../compare.ts";
import { mapWithExisting } from "../existing.ts";
import { listIn } from "../unknown-values.ts";
import { whereOf } from "../placement.ts";
import { runAsText } from "../run-as.ts";
import type { Source } from "../source.ts";
import type { ImportTally } from "../report.ts";
import { specOf, timesOf, type Times } from "./next-runs.ts";
import { KnownUpstreams, triggerOf } from "./untimed.ts";

type Line = { readonly line: number; readonly text: string };
type State = "new" | "unchanged" | "differs" | "unknown";
type JobPreview = Times & {
  readonly line: number;
  readonly job_id: string | undefined;
  readonly state: State;
  readonly differs: readonly string[];
  readonly runs: string;
  readonly where: string;
};

const RUNS_CHARS = 100;

/** Prints each job. With --json, it returns the jobs instead. If there is no client, they are validated only locally. */
export async function dryRunImport(
  source: Source,
  tally: ImportTally,
  client: Client | undefined,
  flags: GlobalOptions,
  context: Context,
): Promise<{ readonly sum: string; readonly jobs: readonly object[] }> {
  const upstreams = new KnownUpstreams(client);
  const nowMs = context.io.system.wallMs();
  const calendars = client && new ClusterCalendars(client, nowMs);
  const all: JobPreview[] = [];
  const counts = new Map<State, number>();
  for await (const lines of chunksOf(source)) {
    const refused = await checkLines(lines, client, calendars, nowMs);
    refused.push(...(await upstreams.refused(without(lines, refused))));
    tally.add({ cursor: lines.at(-1)?.line ?? 0, bytes: 0, submitted: 0, refused: refused.length, errors: refused }, refused, []);
    const valid = without(lines, refused);
    const previews = await mapWithExisting(valid, client, nowMs, async (line, job, existing): Promise<JobPreview> => {
      if (job instanceof PawlError) throw job;
      const what = { ...whenOf(job, line.text, calendars, nowMs), runs: workOf(job), where: whereOf(job) };
      return { line: tally.originOf(line).line, job_id: job.job_id, ...compared(job, client, existing), ...what };
    });
    for (const preview of previews) {
      counts.set(preview.state, (counts.get(preview.state) ?? 0) + 1);
      if (flags.json) all.push(preview);
      else for (const line of previewLines(preview)) context.out.line(line);
    }
  }
  const words = { new: "new", unchanged: "unchanged", differs: "changed", unknown: "read" };
  const totals = [...counts].map(([state, count]) => `${count} ${words[state]}`);
  return { sum: [...totals, ...(tally.refused > 0 ? [`${tally.refused} refused`] : [])].join(", "), jobs: all };
}

/** Validates each job without printing it. Falls back to local validation if the cluster doesn't respond. */
export async function checkEach(source: Source, tally: ImportTally, client: Client | undefined, nowMs: number): Promise<void> {
  // Probe with a read first, because an import would wait a long time for a cluster that is down.
  let remote = await client?.calendars.list().then(
    () => client,
    () => undefined,
  );
  for await (const lines of chunksOf(source)) {
    const serverErrors = await checkOnServer(lines, remote).catch((error: unknown) => {
      if (!(error instanceof PawlError)) throw error;
      return undefined;
    });
    if (serverErrors === undefined) remote = undefined;
    const errors = serverErrors ?? checkLocally(lines, nowMs);
    tally.add({ cursor: 0, bytes: 0, submitted: 0, refused: errors.length, errors }, errors, []);
  }
}

function without(lines: readonly Line[], refused: readonly RefusedLine[]): Line[] {
  const failed = new Set(refused.map(({ line }) => line));
  return lines.filter(({ line, text }) => !failed.has(line) && text.trim() !== "");
}

function whenOf(job: NewJob, text: string, calendars: ClusterCalendars | undefined, nowMs: number): Times {
  const trigger = triggerOf(job);
  if (trigger !== undefined) return { schedule: trigger, next: [], notes: [] };
  const spec = specOf(job);
  return timesOf(calendars?.withDays(spec) ?? spec, job.job_id, text, nowMs);
}

async function* chunksOf(source: Source): AsyncGenerator<readonly Line[], void, undefined> {
  if ("brought" in source) {
    const lines = source.brought.jobs.map(({ job }, at) => ({ line: at + 1, text: JSON.stringify(job) }));
    for (let at = 0; at < lines.length; at += limits.bulkChunkLinesMax) yield lines.slice(at, at + limits.bulkChunkLinesMax);
    return;
  }
  const decoder = new TextDecoder();
  let rest = "";
  let line = 0;
  for await (const piece of source.listed.text) {
    const texts = (rest + decoder.decode(piece, { stream: true })).split("\n");
    rest = texts.pop() ?? "";
    const lines = texts.map((text) => ({ line: ++line, text }));
    for (let at = 0; at < lines.length; at += limits.bulkChunkLinesMax) yield lines.slice(at, at + limits.bulkChunkLinesMax);
  }
  if (rest !== "") yield [{ line: line + 1, text: rest }];
}

async function checkLines(
  lines: readonly Line[],
  client: Client | undefined,
  calendars: ClusterCalendars | undefined,
  nowMs: number,
): Promise<RefusedLine[]> {
  const refused = (await checkOnServer(lines, client)) ?? checkLocally(lines, nowMs);
  return [...refused, ...((await calendars?.refused(without(lines, refused))) ?? [])];
}

/** Validates the lines on the server. Returns undefined if there is no server. */
async function checkOnServer(lines: readonly Line[], client: Client | undefined): Promise<RefusedLine[] | undefined> {
  if (client === undefined) return undefined;
  const text = async function* (): AsyncGenerator<Uint8Array, void, undefined> {
    yield utf8Bytes(lines.map((line) => `${line.text}\n`).join(""));
  };
  const refused: RefusedLine[] = [];
  for await (const { errors } of client.jobs.importLines(text(), { dryRun: true })) refused.push(...errors);
  return refused.map((error) => ({ ...error, line: error.line - 1 + (lines[0]?.line ?? 1) }));
}

function checkLocally(lines: readonly Line[], nowMs: number): RefusedLine[] {
  return lines.flatMap((line) => {
    try {
      if (line.text.trim() !== "") normalizeJob(line.text, nowMs);
      return [];
    } catch (error) {
      if (!(error instanceof PawlError)) throw error;
      return [{ ...line, code: error.code, message: error.message, field: error.field }];
    }
  });
}

function compared(job: NewJob, client: Client | undefined, existing: Job | undefined): Pick<JobPreview, "state" | "differs"> {
  const differs = existing === undefined ? [] : differences(job, existing);
  if (client === undefined) return { state: "unknown", differs };
  return { state: existing === undefined ? "new" : differs.length === 0 ? "unchanged" : "differs", differs };
}

function workOf({ job_type: type, payload }: NewJob): string {
  const fields = typeof payload === "object" && payload !== null ? payload : {};
  if ("image" in fields) return typeable([type, fields.image, ...listIn(fields, "entrypoint"), ...listIn(fields, "command")].map(String));
  if ("command" in fields) return String(fields.command);
  if ("argv" in fields && Array.isArray(fields.argv)) return runAsText(fields.argv) ?? typeable(fields.argv.map(String));
  return "url" in fields ? `${type} ${"method" in fields ? String(fields.method) : "GET"} ${String(fields.url)}` : type;
}

function previewLines({ line, job_id: jobId, state, differs, schedule, next, notes, runs, where }: JobPreview): string[] {
  const verdict = state === "unknown" ? "" : state === "differs" ? `: exists and differs in ${differs.join(", ")}` : `: ${state}`;
  const times = next.map((time, at) => (at === next.length - 1 ? time : time.slice(0, time.lastIndexOf(" "))));
  return [
    `line ${line}: ${jobId ?? "without an id"}${verdict}${next.length === 0 ? `${verdict === "" ? ":" : ","} ${plain(schedule)}` : ""}`,
    ...(next.length === 0 ? [] : [`  ${plain(schedule)}; next ${times.join(", ")}`]),
    ...notes.map((note) => `  ${plain(note)}`),
    `  ${plain(runs.length > RUNS_CHARS ? `${runs.slice(0, RUNS_CHARS)}...` : runs)}`,
    `  runs ${plain(where)}`,
  ];
}
