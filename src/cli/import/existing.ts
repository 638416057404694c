// Owns: what becomes of a line whose job exists: nothing when it is the same job, else what the person who imports has asked for; and many
// lines with the jobs that there are of them.
// - Without --update nothing that exists is changed.
// (E2) Of a job that several lines name the last one wins, as if they had been sent one by one.

import { checkNotWidened } from "../../api/access/new-jobs.ts";
import { atOnce } from "../../base/concurrency.ts";
import { PawlError } from "../../base/errors.ts";
import type { Client, Job, NewJob, RefusedLine } from "../../client/index.ts";
import { Rights } from "../../jobs/access.ts";
import { limits } from "../../limits.ts";
import { differences, replacing, wholeJob } from "./compare.ts";

export type OnExisting = "refuse" | "update" | "keep";
export type Settled = "unchanged" | "updated" | "kept";

/** What is not settled is an error still. */
export async function settle(
  lines: readonly RefusedLine[],
  onExisting: OnExisting,
  client: Client,
  nowMs: number,
): Promise<(Settled | RefusedLine)[]> {
  if (onExisting === "keep") return lines.map(() => "kept");
  return lookAtEach(lines, client, nowMs, (line, job, existing) => settleOne(line, job, existing, onExisting === "update", client));
}

/** A line with the job that it makes, or why it makes none. */
type ReadLine<Line> = { readonly at: number; readonly line: Line; readonly job: NewJob | PawlError };

/** `existing`: the job of that id, if there is one. */
type Look<Line, Result> = (line: Line, job: NewJob | PawlError, existing: Job | undefined) => Promise<Result>;

/** Looks at all lines, many at once; the results are in their order. Without a client nothing exists. */
export async function lookAtEach<Line extends { readonly text: string }, Result>(
  lines: readonly Line[],
  client: Client | undefined,
  nowMs: number,
  look: Look<Line, Result>,
): Promise<Result[]> {
  const results: Result[] = [];
  const repeated: ReadLine<Line>[] = [];
  let asking: Promise<Rights> | undefined;
  const lookAt = async (group: readonly ReadLine<Line>[]): Promise<void> => {
    const ids = group.map(({ job }) => idOf(job)).filter((id) => id !== undefined);
    const existing = await client?.jobs.find(ids);
    await atOnce(group, limits.importLooksAtOnce / limits.findRequestsAtOnce, async ({ at, line, job }) => {
      const there = existing?.get(idOf(job) ?? "");
      const isElsewhere = client !== undefined && there !== undefined && there.namespace !== (job as NewJob).namespace;
      // A line without a namespace means another one to each caller.
      const rights = isElsewhere ? await (asking ??= client.auth.me().then(({ grants }) => new Rights(grants))) : undefined;
      results[at] = await look(line, rights === undefined ? job : jobOf(line.text, nowMs, rights), there);
    });
  };
  await atOnce(groupsOf(lines, nowMs, repeated), limits.findRequestsAtOnce, lookAt);
  for (const each of repeated) await lookAt([each]); // (E2)
  return results;
}

/** So many as one request asks for. What names a job that an earlier line has goes to `repeated`. */
function* groupsOf<Line extends { readonly text: string }>(
  lines: readonly Line[],
  nowMs: number,
  repeated: ReadLine<Line>[],
): Generator<readonly ReadLine<Line>[], void, undefined> {
  const seen = new Set<string>();
  let group: ReadLine<Line>[] = [];
  for (const [at, line] of lines.entries()) {
    const job = jobOf(line.text, nowMs);
    const id = idOf(job);
    if (id !== undefined && seen.has(id)) repeated.push({ at, line, job });
    else group.push({ at, line, job });
    if (id !== undefined) seen.add(id);
    if (group.length < limits.listedIdsMax) continue;
    yield group;
    group = [];
  }
  yield group;
}

function idOf(job: NewJob | PawlError): string | undefined {
  return job instanceof PawlError ? undefined : job.job_id;
}

function jobOf(text: string, nowMs: number, rights?: Rights): NewJob | PawlError {
  try {
    return wholeJob(text, nowMs, rights);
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
    if (existing.managed_by) return { ...line, message: `it differs, and \`pawl apply --name ${existing.managed_by}\` manages it` };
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
  if (fields.length > 0) await jobs.update(jobId, Object.fromEntries(fields.map((name) => [name, replacing(name, wanted, existing)])));
  if (names.includes("paused")) await (wanted.paused === true ? jobs.pause(jobId) : jobs.resume(jobId));
}
