// Applies --node, --every-node and --tag to imported jobs, and describes their placement for a dry run.

import { isObject, joinWithAnd } from "../../base/values.ts";
import { parseText } from "../../api/json.ts";
import { PawlError } from "../../base/errors.ts";
import { unlessRefused } from "../../base/fallbacks.ts";
import { templateTag } from "../../definition/pod-templates.ts";
import type { ReadingFlags } from "../flags/import-options.ts";
import { listIn, recordIn, textIn, type Fields } from "./unknown-values.ts";

export type ImportPlace = { readonly tags: readonly string[]; readonly isEveryNode: boolean };

export const NEEDS_A_PLACE = "it runs at boot, so choose where: --node NAME, --every-node or --tag TAG";
/** This note is omitted if a placement flag is given. */
export const DKRON_PLACE_ADVICE = "it runs on every member, because its tags have no count; for one node, add --one-node";
const NODE_TAG = "node:";

export function importPlaceOf({ node, everyNode = false, tag }: ReadingFlags): ImportPlace | undefined {
  if (node !== undefined && everyNode) throw new PawlError("invalid", "give only one of --node and --every-node");
  if (node !== undefined && !/^[\w.-]+$/.test(node)) {
    const several = "for several nodes, use --every-node with a --tag that they share";
    throw new PawlError("invalid", `--node: expected the name of one node, got ${JSON.stringify(node)}; ${several}`);
  }
  const named = (tag ?? []).flatMap((text) => text.split(",")).map((text) => text.trim());
  if (named.includes("")) throw new PawlError("invalid", "--tag: a tag can't be empty");
  const tags = [...new Set([...named, ...(node === undefined ? [] : [`${NODE_TAG}${node}`])])].sort();
  return tags.length === 0 && !everyNode ? undefined : { tags, isEveryNode: everyNode };
}

/** Applies the placement to a job, unless the job has its own tags. `isEveryNode` is ignored for alerts. */
export function placedJob<Job extends Fields>(job: Job, { tags, isEveryNode }: ImportPlace): Job {
  if (!("job_type" in job) || tagsOf(job).length > 0) return job;
  return { ...job, ...(tags.length === 0 ? {} : { placement: { tags } }), ...(isEveryNode && !job["alert"] ? { every_node: true } : {}) };
}

export function jobInLine(text: string): Fields | undefined {
  const value = unlessRefused(() => parseText(text, "the job"));
  return isObject(value) ? value : undefined;
}

export function tagsOf(job: Fields): string[] {
  return listIn(recordIn(job, "placement"), "tags").map(String).sort();
}

/** Returns the tags that a node needs to run the job: its placement tags, plus the tag that the server adds for its pod template. */
export function requiredTags(job: Fields): string[] {
  const template = job["job_type"] === "container" ? textIn(recordIn(job, "payload"), "template") : undefined;
  return template === undefined ? tagsOf(job) : [...new Set([...tagsOf(job), templateTag(template)])];
}

export function nodeIn(tags: readonly string[]): string | undefined {
  return tags.find((tag) => tag.startsWith(NODE_TAG))?.slice(NODE_TAG.length);
}

export function runsOnEveryNode(job: Fields): boolean {
  return job["every_node"] === true || recordIn(job, "schedule")["at_boot"] === true;
}

export function recursWithOverlap(job: Fields): boolean {
  const isRecurring = ["cron", "every", "rrule", "any_of", "when"].some((key) => key in recordIn(job, "schedule"));
  return job["overlap"] === "allow" && (isRecurring || job["depends_on"] !== undefined);
}

/** The lock file follows the options, of which those in the inner group take a value. A number is a file descriptor. */
const FLOCK = /\bflock\s+(?:(?:-[a-z]*[wE]|--wait|--timeout|--conflict-exit-code)\s+\S+\s+|-\S+\s+)*["']?([^\s"';&|)]+)/;
const OTHER_LOCK = /(?:^|[\s/])(run-one|setlock|lockf|lockrun|lckdo|dotlockfile|lockfile-create)\s/;

/** Warns of locks that no longer keep runs apart, because the runs can be on different machines. */
export function localLockNotes(jobs: readonly Fields[]): string[] {
  const roaming = jobs.filter((job) => !runsOnEveryNode(job) && nodeIn(tagsOf(job)) === undefined && job["concurrency_key"] === undefined);
  return [...Map.groupBy(roaming, lockOf)].flatMap(([lock, own]) => {
    if (lock === undefined || (own.length === 1 && !own.some(recursWithOverlap))) return [];
    const effect = `so runs of ${joinWithAnd(own.map((job) => String(job["job_id"])))} can overlap on different nodes`;
    return `${lock} protects only one machine, ${effect}. To prevent that, import with --node NAME, or set a concurrency key`;
  });
}

function lockOf(job: Fields): string | undefined {
  const payload = recordIn(job, "payload");
  const command = textIn(payload, "command") ?? listIn(payload, "argv").join(" ");
  const file = FLOCK.exec(command)?.[1];
  if (file === undefined) return OTHER_LOCK.exec(command)?.[1];
  return /^\d+$/.test(file) ? "flock" : `the lock ${file}`;
}

/** Describes a placement, like "on web1" or "on every node with the tag web". */
export function whereOf(job: Fields): string {
  const tags = requiredTags(job);
  const isEveryNode = runsOnEveryNode(job);
  if (tags.length === 0) return isEveryNode ? "on every member" : "on any one node";
  if (tags.length === 1 && nodeIn(tags) !== undefined) return `on ${nodeIn(tags)}`;
  const listed = tags.join(recordIn(job, "placement")["mode"] === "any" ? " or " : " and ");
  return `on ${isEveryNode ? "every" : "any one"} node with the ${tags.length === 1 ? "tag" : "tags"} ${listed}`;
}
