// Adds names like "order 1009 / label" to what a command prints. A terminal gets them wherever a job appears. A pipe gets only the column
// that scripts know, as the last but for the error.

import { hookedJobId } from "../../base/abilities.ts";
import { GROUP_LABEL } from "../../base/derived-ids.ts";
import type { Client, JobFilter, ListedJob } from "../../client/index.ts";
import { childIdsIn, jobName, nameWithId, splitChildId, withChildNames } from "../../definition/job-names.ts";
import { hasHashedId, subcommandOf } from "../../descriptions/imported-commands.ts";
import { counted, plain, type Display } from "../output.ts";
import type { TableView } from "../views.ts";
import { bestEffort } from "./results.ts";

type Listed = { readonly job_id: string; readonly job_type?: string | null } & Partial<Pick<ListedJob, "depends_on" | "labels">>;
type Found = ListedJob & { readonly payload?: unknown };
type Jobs = Pick<Client, "jobs">;
type Row = Readonly<Record<string, string | undefined>>;

/** This many of the longest ids fit in one request. */
const IDS_AT_ONCE = 50;
const LOOKUPS_MAX = 1_000;

/** Beside names, a terminal gets no column in which every cell is empty or only repeats another. */
const REPEATS: Readonly<Record<string, (cell: string, row: Row) => boolean>> = {
  TYPE: (type, row) => row["NAME"]?.startsWith(`${type} `) === true,
  SCHEDULE: (text, row) => text === `at ${row["NEXT RUN"]}` || text === `at ${row["LAST RUN"]}`,
  "LAST RESULT": (result, row) => result === row["STATUS"],
  RUNNING: (count, row) =>
    count === "0" || (/^(?:1|0 \(1 \w+\))$/.test(count) && /running|queued|retrying|sleeping/.test(row["STATUS"] ?? "")),
  FAILURES: (count) => count === "1",
};

/** `jobs` has the job of each row. */
export async function withNames(view: TableView, jobs: readonly Listed[], client: Jobs, out: Display): Promise<TableView> {
  if (out.width !== undefined) return withoutRepeats(await withAllNames(view, jobs, client));
  const { head, rows } = view;
  const found = await lookUp(
    jobs.map(({ job_id: id }) => id).filter((id) => splitChildId(id) !== undefined),
    client,
  );
  // The name of a generated id only repeats its end.
  const names = jobs.map((job) => (job.job_id.includes(":") ? nameCell(job, found) : ""));
  if (!names.some(Boolean)) return view;
  const at = head.at(-1) === "ERROR" ? head.length - 1 : head.length;
  return { head: head.toSpliced(at, 0, "NAME"), rows: rows.map((row, index) => row.toSpliced(at, 0, names[index] ?? "")) };
}

async function withAllNames({ head, rows }: TableView, jobs: readonly Listed[], client: Jobs): Promise<TableView> {
  const [at, error] = [head.indexOf("JOB") + 1, head.indexOf("ERROR")];
  const related = jobs.map(({ job_id: id }) => id).filter((id) => (splitChildId(id) ?? hookedJobId(id)) !== undefined);
  const found = await lookUp([...related, ...rows.flatMap((row) => childIdsIn(row[error] ?? ""))], client);
  const named = rows.map((row, index) =>
    row.map((cell, column) => {
      if (column === error) return namesIn(cell, found);
      return head[column] === "SCHEDULE" ? (summarySchedule(jobs[index]) ?? cell) : cell;
    }),
  );
  const imported = jobs.flatMap(({ job_id: id, job_type: type }) => (type === "shell" && hasHashedId(id) ? id : []));
  const commands = await lookUp(imported, client, { payload: true });
  const names = jobs.map((job) => subcommandOf(job.job_id, commands.get(job.job_id)?.payload) ?? nameCell(job, found));
  if (at === 0 || !names.some(Boolean)) return { head, rows: named };
  return { head: head.toSpliced(at, 0, "NAME"), rows: named.map((row, index) => row.toSpliced(at, 0, names[index] ?? "")) };
}

/** The ids of its items would only repeat its key. */
function summarySchedule({ depends_on: items, labels }: Partial<Listed> = {}): string | undefined {
  return items && labels?.[GROUP_LABEL] !== undefined ? `after ${counted(items.length, "item")}` : undefined;
}

function withoutRepeats({ head, rows }: TableView): TableView {
  if (!head.includes("NAME")) return { head, rows };
  const byHead = rows.map((row): Row => Object.fromEntries(head.map((name, at) => [name, row[at]])));
  const isKept = head.map((name) => !byHead.every((row) => !row[name] || REPEATS[name]?.(row[name], row)));
  return { head: head.filter((_, at) => isKept[at]), rows: rows.map((row) => row.filter((_, at) => isKept[at])) };
}

/** For one job or run at a terminal: adds its name and its parent after the first field, and names the children in its error. */
export async function withFamily<Fields extends { readonly error?: string | null | undefined }>(
  fields: Fields,
  jobId: string,
  client: Jobs,
  out: Display,
): Promise<object> {
  if (out.width === undefined) return fields;
  const { error } = fields;
  const found = await lookUp([jobId, ...childIdsIn(error ?? "")], client);
  const parent = found.get(jobId)?.belongs_to;
  const family = { name: nameCell({ job_id: jobId }, found), belongs_to: parent && nameWithId(parent.display_name, parent.job_id) };
  const shown = Object.entries({ ...fields, error: error && namesIn(error, found) });
  return Object.fromEntries(shown.toSpliced(1, 0, ...Object.entries(family)));
}

/** Puts names in place of the ids of children, at a terminal. */
export async function textWithNames(text: string, client: Jobs, out: Display): Promise<string> {
  return out.width === undefined ? text : namesIn(text, await lookUp(childIdsIn(text), client));
}

function namesIn(text: string, found: ReadonlyMap<string, ListedJob>): string {
  return withChildNames(text, (id) => nameCell({ job_id: id }, found));
}

/** Empty if the id is the name. */
function nameCell({ job_id: id, job_type: type }: Listed, found: ReadonlyMap<string, ListedJob>): string {
  const name = found.get(id)?.display_name ?? jobName(id, type ?? "");
  return name === id ? "" : plain(name);
}

async function lookUp(wanted: readonly string[], { jobs }: Jobs, more: JobFilter = { actions: true }): Promise<Map<string, Found>> {
  const ids = [...new Set(wanted)].slice(0, LOOKUPS_MAX);
  const found = new Map<string, Found>();
  const read = async (): Promise<void> => {
    while (ids.length > 0) {
      for await (const job of jobs.list({ job_ids: ids.splice(0, IDS_AT_ONCE), ...more })) found.set(job.job_id, job);
    }
  };
  await bestEffort(read());
  return found;
}
