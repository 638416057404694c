// Adds names like "order 1009 / label" to a table, as its last column but for the error. Ids stay where scripts expect them.

import type { Client } from "../../client/index.ts";
import { fullJobName, jobName, splitChildId } from "../../definition/job-names.ts";
import { plain } from "../output.ts";
import type { TableView } from "../views.ts";
import { bestEffort } from "./results.ts";

type Listed = { readonly job_id: string; readonly job_type?: string | null };

/** This many of the longest ids fit in one request. */
const IDS_AT_ONCE = 50;
const CHILDREN_MAX = 1_000;

/** `jobs` has the job of each row. */
export async function withNames({ head, rows }: TableView, jobs: readonly Listed[], client: Pick<Client, "jobs">): Promise<TableView> {
  const children = await childNames(jobs, client);
  const names = jobs.map(({ job_id: id, job_type: type }) => {
    const name = children.get(id) ?? jobName(id, type ?? "");
    // The name of a generated id only repeats its end.
    return name === id || !id.includes(":") ? "" : plain(name);
  });
  if (!names.some(Boolean)) return { head, rows };
  const at = head.at(-1) === "ERROR" ? head.length - 1 : head.length;
  return { head: head.toSpliced(at, 0, "NAME"), rows: rows.map((row, index) => row.toSpliced(at, 0, names[index] ?? "")) };
}

async function childNames(listed: readonly Listed[], { jobs }: Pick<Client, "jobs">): Promise<Map<string, string>> {
  const ids = [...new Set(listed.map((job) => job.job_id))].filter((id) => splitChildId(id) !== undefined).slice(0, CHILDREN_MAX);
  const names = new Map<string, string>();
  const read = async (): Promise<void> => {
    while (ids.length > 0) {
      for await (const job of jobs.list({ job_ids: ids.splice(0, IDS_AT_ONCE), actions: true })) names.set(job.job_id, fullJobName(job));
    }
  };
  await bestEffort(read());
  return names;
}
