// Handles imported lines whose job already exists. A line is skipped if it matches the job. A line that differs is applied only with
// --update.
// (E2) If several lines have the same job id, the last line wins, as if they had been sent one by one.

import { checkNotWidened, placed, scoped } from "../../api/access/new-jobs.ts";
import { forEachLimited } from "../../base/concurrency.ts";
import { PawlError } from "../../base/errors.ts";
import type { Client, Job, NewJob, RefusedLine } from "../../client/index.ts";
import { everything, Rights } from "../../jobs/access.ts";
import { limits } from "../../limits.ts";
import { managerText } from "../../definition/managers.ts";
import { isDeepStrictEqual } from "node:util";
import { isObject } from "../../base/values.ts";
import { submissionOf } from "../../api/job-input/round-trip.ts";
import { parseText } from "../../api/json.ts";
import { checkedJobBody, jobSpecOf } from "../../api/parse.ts";
import { presentJob } from "../../api/present.ts";
import { newJob } from "../../api/schemas.ts";
import { bodyCheck } from "../../api/validation.ts";
import { definitionOf } from "../../protocol/definition.ts";
import { allFields, groupNames, type FieldValues } from "../../definition/table.ts";

export type OnExisting = "refuse" | "update" | "keep";
export type Settled = "unchanged" | "updated" | "kept";

/** Returns each line's outcome, or an error for a line that still conflicts with an existing job. */
export async function settle(
  lines: readonly RefusedLine[],
  onExisting: OnExisting,
  client: Client,
  nowMs: number,
): Promise<(Settled | RefusedLine)[]> {
  if (onExisting === "keep") return lines.map(() => "kept");
  return mapWithExisting(lines, client, nowMs, (line, job, existing) => settleOne(line, job, existing, onExisting === "update", client));
}

type ParsedLine<Line> = { readonly at: number; readonly line: Line; readonly job: NewJob | PawlError };

type Visitor<Line, Result> = (line: Line, job: NewJob | PawlError, existing: Job | undefined) => Promise<Result>;

/** Calls `visit` concurrently with each line and its existing job, and returns the results in line order. */
export async function mapWithExisting<Line extends { readonly text: string }, Result>(
  lines: readonly Line[],
  client: Client | undefined,
  nowMs: number,
  visit: Visitor<Line, Result>,
): Promise<Result[]> {
  const results: Result[] = [];
  const duplicates: ParsedLine<Line>[] = [];
  let cachedRights: Promise<Rights> | undefined;
  const visitBatch = async (batch: readonly ParsedLine<Line>[]): Promise<void> => {
    const ids = batch.map(({ job }) => idOf(job)).filter((id) => id !== undefined);
    const existing = await client?.jobs.find(ids);
    await forEachLimited(batch, limits.importLooksAtOnce / limits.findRequestsAtOnce, async ({ at, line, job }) => {
      const current = existing?.get(idOf(job) ?? "");
      const isElsewhere = client !== undefined && current !== undefined && current.namespace !== (job as NewJob).namespace;
      // The default namespace depends on the user's permissions, so fetch them and parse the line again.
      const rights = isElsewhere ? await (cachedRights ??= client.auth.me().then(({ grants }) => new Rights(grants))) : undefined;
      results[at] = await visit(line, rights === undefined ? job : jobOf(line.text, nowMs, rights), current);
    });
  };
  await forEachLimited(batchLines(lines, nowMs, duplicates), limits.findRequestsAtOnce, visitBatch);
  for (const each of duplicates) await visitBatch([each]); // One at a time, so the last line wins (E2).
  return results;
}

/** Yields one batch per lookup request. Lines that repeat an earlier job id go to `duplicates`. */
function* batchLines<Line extends { readonly text: string }>(
  lines: readonly Line[],
  nowMs: number,
  duplicates: ParsedLine<Line>[],
): Generator<readonly ParsedLine<Line>[], void, undefined> {
  const seen = new Set<string>();
  let batch: ParsedLine<Line>[] = [];
  for (const [at, line] of lines.entries()) {
    const job = jobOf(line.text, nowMs);
    const id = idOf(job);
    if (id !== undefined && seen.has(id)) duplicates.push({ at, line, job });
    else batch.push({ at, line, job });
    if (id !== undefined) seen.add(id);
    if (batch.length < limits.listedIdsMax) continue;
    yield batch;
    batch = [];
  }
  yield batch;
}

function idOf(job: NewJob | PawlError): string | undefined {
  return job instanceof PawlError ? undefined : job.job_id;
}

function jobOf(text: string, nowMs: number, rights?: Rights): NewJob | PawlError {
  try {
    return normalizeJob(text, nowMs, rights);
  } catch (error) {
    if (error instanceof PawlError) return error;
    throw error;
  }
}

async function settleOne(
  line: RefusedLine,
  wanted: NewJob | PawlError,
  existing: Job | undefined,
  isUpdate: boolean,
  client: Client,
): Promise<Settled | RefusedLine> {
  try {
    if (wanted instanceof PawlError) throw wanted;
    if (existing === undefined) return { ...line, message: "it was deleted during the import; import it again" };
    const names = differences(wanted, existing);
    if (names.length === 0) return "unchanged";
    if (existing.managed_by) return { ...line, message: `it differs, and \`${managerText(existing.managed_by)}\` manages it` };
    if (!isUpdate) return { ...line, message: `it exists and differs in ${names.join(", ")}; use --update or --keep` };
    await change(client, existing, wanted, names);
    return "updated";
  } catch (error) {
    if (!(error instanceof PawlError) || error.outcome === "unknown") throw error;
    return { ...line, code: error.code, message: error.message, field: error.field };
  }
}

async function change({ jobs }: Client, existing: Job, wanted: NewJob, names: readonly (keyof NewJob)[]): Promise<void> {
  const { job_id: jobId } = existing;
  if (names.includes("namespace")) {
    throw new PawlError("conflict", "namespace: can't be changed; delete the job first, or use another id", { field: "namespace" });
  }
  if (wanted.alert) checkNotWidened(existing.namespace, existing.alert?.match?.namespace, wanted.alert.match?.namespace);
  const fields = names.filter((name) => name !== "paused");
  if (fields.length > 0) await jobs.update(jobId, Object.fromEntries(fields.map((name) => [name, replacementFor(name, wanted, existing)])));
  if (names.includes("paused")) await (wanted.paused === true ? jobs.pause(jobId) : jobs.resume(jobId));
}

// Compares an imported job with the existing one field by field, with all defaults filled in.

/** Mutually exclusive schedule kinds: setting one replaces the others. */
const kindNames: ReadonlySet<string> = new Set(["cron", "every", "rrule", "at", "any_of", "at_boot"]);
const checkJob = bodyCheck(newJob, "the job", submissionOf);

/** Parses and validates a job offline, filling in the server's defaults. `rights` determines the default namespace. */
export function normalizeJob(text: string, nowMs: number, rights: Rights = everything): NewJob {
  const value = parseText(text, "the job");
  // The cast is safe, because jobTypes is called only after job_type has been validated.
  const known = { jobTypes: () => [(value as NewJob).job_type], validatePayload: () => undefined };
  const given = placed(checkedJobBody(value, checkJob, known, nowMs), { rights });
  const parsed = jobSpecOf(given, known, nowMs);
  const spec = scoped(parsed, parsed.namespace, { rights });
  const view = { jobId: given.job_id ?? "", spec, status: "scheduled", uid: 0, createdAtMs: 0, revision: 0, runningCount: 0 } as const;
  const whole = JSON.parse(JSON.stringify({ ...emptyFields(given), ...definitionOf(presentJob(view)) })) as NewJob;
  if (given.job_id === undefined) delete whole.job_id;
  // Include `paused` only if the file sets it, so that an import doesn't resume a job that was paused by hand.
  return given.paused === undefined ? whole : { ...whole, paused: given.paused };
}

/** Returns the optional fields that are explicitly set to an empty value, which the server leaves out of its responses. */
function emptyFields(body: FieldValues): FieldValues {
  const fields = allFields.filter(({ name, optional, omitted }) => optional && body[name] === omitted);
  return Object.fromEntries(fields.map(({ name, omitted }) => [name, omitted]));
}

/** Returns the names of the fields that differ, including those that only the existing job has. */
export function differences(wanted: NewJob, existing: Job): (keyof NewJob)[] {
  const current: Readonly<Record<string, unknown>> = {
    ...emptyFields(wanted),
    ...existing,
    paused: existing.status === "paused",
    schedule_time: existing.schedule === null ? existing.schedule_time : undefined,
  };
  const own: FieldValues = definitionOf({ ...existing, status: "scheduled", running: 0 }) ?? {};
  const dropped = allFields.filter(({ name, optional }) => optional && name in own && !(name in wanted)).map(({ name }) => name);
  const names = [...Object.keys(wanted), ...dropped] as (keyof NewJob)[];
  return names.filter((name) => !isDeepStrictEqual(wanted[name], current[name]));
}

/** Builds an update value that replaces the field exactly. The server merges objects, so removed parts are set to null. */
export function replacementFor(name: keyof NewJob, wanted: NewJob, existing: Job): unknown {
  const isMerged = name === "schedule" || name === "alert" || (groupNames as readonly string[]).includes(name);
  return isMerged ? withNulls(wanted[name], (existing as FieldValues)[name]) : (wanted[name] ?? null);
}

function withNulls(wanted: unknown, current: unknown): unknown {
  if (!isObject(wanted) || !isObject(current)) return wanted ?? null;
  const names = Object.keys({ ...current, ...wanted }).filter((name) => name in wanted || !kindNames.has(name));
  // Recurse only into an alert's `match`, the one nested object that the server merges.
  return Object.fromEntries(names.map((name) => [name, withNulls(wanted[name], name === "match" ? current[name] : undefined)]));
}
