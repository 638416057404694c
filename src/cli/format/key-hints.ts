// Suggests a job's id to somebody who typed its key or its name. Commands never act on such a guess, because types can share a key.

import type { Command } from "commander";
import { PawlError } from "../../base/errors.ts";
import type { Client, JobFilter } from "../../client/index.ts";
import { jobName } from "../../definition/job-names.ts";
import { plain, type Io } from "../output.ts";
import { bestEffort } from "./results.ts";
import { advice } from "../../base/values.ts";
import { splitAbilityType } from "../../base/abilities.ts";

/** A search lists exact keys first, so a typo isn't worth a scan of every job. */
const PAGES_MAX = 3;
const SHOWN_MAX = 5;
/** A type and a key, which an item's number, a hook or a child's name can follow. */
const NAME = /^\S+ …?(.+?)(?:….*| #\d+| \/ .*)?(?: onFailure| onCancel)?$/;

/** The job that a command names, if it names exactly one. */
export function namedJob(command: Command): string | undefined {
  const typed: unknown[] = [command.registeredArguments[0]?.name() === "job" ? command.processedArgs[0] : command.opts()["job"]].flat();
  return typed.length === 1 && typeof typed[0] === "string" ? typed[0] : undefined;
}

/** A key can have characters that no id has, which a query refuses as invalid. An email address is taken for a per-node copy. */
export function isAboutUnknownId(error: unknown, typed: string): boolean {
  if (!(error instanceof PawlError)) return false;
  const isMalformed = error.code === "invalid" && /^(?:job_ids?|prefix)$/.test(error.field ?? "");
  const mayBeAddress = typed.includes("@") && (error.code === "conflict" || error.code === "unprocessable");
  return isMalformed || mayBeAddress || error.reason === "no_such_job";
}

export async function suggestIds(typed: string, client: Client, { stderr }: Io): Promise<void> {
  for (const match of [typed, ...(NAME.exec(typed)?.slice(1) ?? [])]) {
    const found = await jobsCalled(typed, { match }, client);
    for (const [id, name] of [...found].slice(0, SHOWN_MAX)) stderr.write(`the id of ${plain(name)} is ${plain(id)}\n`);
    if (found.size > SHOWN_MAX) stderr.write("`pawl job ls --match` finds more\n");
    if (found.size > 0) return;
  }
}

/** Returns names by id. A group's key finds its items. */
async function jobsCalled(typed: string, filter: JobFilter, client: Client): Promise<Map<string, string>> {
  const found = new Map<string, string>();
  let cursor: string | undefined;
  for (let pages = 0; pages < PAGES_MAX && found.size === 0; pages++) {
    const page = await bestEffort(client.jobs.page({ ...filter, ...(cursor !== undefined && { cursor }) }));
    for (const { job_id: id, job_type: type } of page?.items ?? []) {
      const name = jobName(id, type);
      const isMeant = [name, name.replace(/ #\d+$/, "")].some((each) => each === typed || each === `${type} ${typed}`);
      if (id !== typed && (isMeant || typed.startsWith(`${name} / `))) found.set(...(await descend(typed, id, name, client)));
    }
    cursor = page?.cursor;
    if (cursor === undefined) break;
  }
  return found;
}

/** Follows the calls in a name like "order 1009 / parcel / label". Returns the id and name of the last job that it finds. */
async function descend(typed: string, id: string, name: string, client: Client): Promise<[id: string, name: string]> {
  if (!typed.startsWith(`${name} / `)) return [id, name];
  const runId = (await bestEffort(client.jobs.get(id)))?.execution_id;
  const run = runId ? await bestEffort(client.executions.get(runId)) : undefined;
  // A call's own name can contain a slash, so the longest one wins.
  const [call] = [...(run?.steps ?? []), ...(run?.waits ?? []), ...(run?.children ?? [])]
    .filter((each) => each.job_id !== undefined && `${typed} / `.startsWith(`${name} / ${each.name} / `))
    .sort((a, b) => b.name.length - a.name.length);
  return call?.job_id === undefined ? [id, name] : descend(typed, call.job_id, `${name} / ${call.name}`, client);
}

// Tells somebody who wants to stop a job type which queue to pause. Only a queue's pause holds new jobs, retries and sleeping runs.

const NAMED_MAX = 5;

/** Judges by one page of the type's jobs. Undefined if that is empty. */
export async function howToHold(type: string, namespace: string | undefined, { jobs }: Client): Promise<string | undefined> {
  const page = await bestEffort(jobs.page({ job_type: type, ...(namespace !== undefined && { namespace }) }));
  const ways: string[] = [];
  for (const queue of [...new Set(page?.items.flatMap((job) => job.queue ?? []))].slice(0, NAMED_MAX)) {
    const types = (await bestEffort(jobs.types({ queue }))) ?? [];
    const others = types.map((each) => each.job_type).filter((name) => name !== type && splitAbilityType(name) === undefined);
    const names = `${others.slice(0, NAMED_MAX).join(", ")}${others.length > NAMED_MAX ? ", ..." : ""}`;
    ways.push(`${advice`queue pause ${queue}`} holds everything in that queue${others.length > 0 ? `, including ${names}` : ""}`);
  }
  return ways.length === 0 ? undefined : plain(ways.join("; "));
}
