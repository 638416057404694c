// Prints what an action sets off, in the sentences of the dashboard's dialogs. The facts must be read before the action.

import { batchIds } from "../../client/find-jobs.ts";
import type { Client, DeadLetter, ListedJob } from "../../client/index.ts";
import * as words from "../../descriptions/consequences.ts";
import type { Context, GlobalOptions } from "../context.ts";
import { stepChoice, type StepFlags } from "../flags/redrive.ts";
import { plain } from "../output.ts";
import { bestEffort } from "./results.ts";

type Asking = GlobalOptions & { readonly dryRun?: boolean; readonly final?: boolean };

/** Looking them up takes requests, which a script doesn't pay for unless it asks what happens. */
export function tellsConsequences({ json, dryRun, final }: Asking, { io }: Context): boolean {
  return !json && (dryRun === true || final === true || io.stderr.isTTY === true);
}

export function tell(text: string | undefined, { io }: Context): void {
  // The sentences name no flag, because the dashboard shows them too.
  if (text) io.stderr.write(`${plain(text.replace("cancel permanently", "$& (`pawl job rm --final`)"))}\n`);
}

export function timeIn({ out }: Context): (instant: string) => string {
  return (instant) => `at ${out.time(instant)}`;
}

/** The jobs with what their actions would set off. It is empty if the caller may not read them. */
export async function jobsWithActions(ids: readonly string[], { jobs }: Client): Promise<ListedJob[]> {
  const read = async (): Promise<ListedJob[]> => {
    const found: ListedJob[] = [];
    for (const some of batchIds(ids)) for await (const job of jobs.list({ job_ids: some, actions: true })) found.push(job);
    return found;
  };
  return (await bestEffort(read())) ?? [];
}

/** What to know before these jobs run again. */
export async function tellOfRedrives(ids: readonly string[], flags: StepFlags, client: Client, context: Context): Promise<void> {
  for (const letter of await lettersOfJobs(ids, client)) {
    const text = words.redriveText(letter, stepChoice(flags).steps, timeIn(context));
    tell(text && (ids.length === 1 ? text : `${letter.job_id}: ${text}`), context);
  }
}

export async function lettersOfJobs(ids: readonly string[], { deadLetters }: Client): Promise<DeadLetter[]> {
  const letters: DeadLetter[] = [];
  for (const id of ids) {
    // An id sorts before all others that begin with it.
    const [letter] = (await bestEffort(deadLetters.page({ prefix: id, limit: 1 })))?.items ?? [];
    if (letter?.job_id === id) letters.push(letter);
  }
  return letters;
}

/** Returns what deleting these jobs means, as a function of those that are then deleted, since some may be refused. */
export async function foreseeDeletion(
  ids: readonly string[],
  isFinal: boolean,
  client: Client,
  context: Context,
): Promise<(deleted: readonly string[]) => string> {
  const jobs = await jobsWithActions(ids, client);
  const failed = jobs.filter(words.endsDeadLetter).map(({ job_id: id }) => id);
  const letters = await lettersOfJobs(failed, client);
  return (deleted) => {
    const wanted = new Set(deleted);
    const isDeleted = ({ job_id: id }: { readonly job_id: string }): boolean => wanted.has(id);
    return jobs.some(isDeleted) ? words.namedDeletionText(jobs.filter(isDeleted), letters.filter(isDeleted), isFinal, timeIn(context)) : "";
  };
}
