// Queries the cluster before an import, to match the file with the jobs that already exist, and with the nodes that would run it.

import { ignoreErrors } from "../../base/fallbacks.ts";
import { advice, joinWithAnd } from "../../base/values.ts";
import type { Client, Job, Node } from "../../client/index.ts";
import { KEEP_BACKGROUND } from "../../definition/background.ts";
import { mailVariables } from "./crontab/variables.ts";
import { refusing, type ImportedFile, type ImportedJob } from "./imported-jobs.ts";
import { nodeIn, requiredTags, runsOnEveryNode, tagsOf, type ImportPlace } from "./placement.ts";
import type { BroughtSource, SourceOptions } from "./source.ts";
import { definedFields, listIn, recordIn, textIn, type Fields } from "./unknown-values.ts";
import { vanishedJobs } from "./vanished-lines.ts";
import { isDeepStrictEqual } from "node:util";

/** `added` are the jobs that don't exist yet. `vanished` are the active jobs that seem to be from lines that the crontab no longer has. */
export type MatchedFile = { readonly imported: ImportedFile; readonly added: readonly ImportedJob[]; readonly vanished: readonly Job[] };

/** Stored jobs keep their ids and zones. `isUpdate` says whether they may change. */
export async function matchedWithCluster(
  source: BroughtSource,
  options: SourceOptions,
  isUpdate: boolean,
  client: Client,
): Promise<MatchedFile> {
  const { brought, isCrontab, inZone } = source;
  const mayMove = inZone !== undefined && options.namedZone === undefined && brought.jobs.some((each) => each.hasDefaultZone === true);
  if (!isCrontab && !mayMove) return { imported: await onSameMachine(brought, options, client), added: [], vanished: [] };
  const idsOf = ({ job, line }: ImportedJob): string[] => [job.job_id ?? "", ...(brought.formerIdsAt?.(line) ?? [])];
  const ids = brought.jobs.flatMap(idsOf).filter((id) => /^[\w.:-]{1,128}$/.test(id));
  // Ignore a "forbidden" error, so that a user who can submit jobs but can't read them can still import.
  const existing = await client.jobs.find(ids).catch(ignoreErrors("forbidden"));
  const stored = brought.jobs.map((each) => idsOf(each).flatMap((id) => existing?.get(id) ?? [])[0]);
  const firstNew = brought.formerIdsAt && brought.jobs.find((_, at) => stored[at] === undefined);
  const namespace = firstNew?.job.namespace ?? stored.find((job) => job !== undefined)?.namespace;
  const vanished = firstNew === undefined ? [] : await vanishedJobs(firstNew, new Set(ids), namespace, options, client);
  // Without an update, a file that shares no job with the cluster is another file.
  const { imported: zoned, zones } = mayMove
    ? inStoredZones(brought, inZone, stored, isUpdate ? vanished : [])
    : { imported: brought, zones: [] };
  const jobs = zoned.jobs.map((each, at) => (isCrontab ? asStored(each, stored[at], isUpdate) : each));
  const notes =
    zones.length === 0 ? [] : [`times stay in ${joinWithAnd([...zones])}, like those of the stored jobs; use --tz to change that`];
  const storedOf = ({ job }: ImportedJob): Job | undefined => existing?.get(job.job_id ?? "");
  const staying = refusing({ ...zoned, jobs, notes: [...zoned.notes, ...notes] }, (each) =>
    isCrontab ? whyMoved(each, storedOf(each)) : undefined,
  );
  const imported = await onSameMachine(staying, options, client);
  return { imported, added: imported.jobs.filter((each) => storedOf(each) === undefined), vanished };
}

/** Imports up to 0.7.0 left out some environment variables. Their jobs count as unchanged, and get those with an update. */
function asStored(each: ImportedJob, stored: Job | undefined, isUpdate: boolean): ImportedJob {
  if (stored === undefined) return each;
  const job = { ...each.job, job_id: stored.job_id };
  if (isUpdate || KEEP_BACKGROUND in recordIn(stored, "payload", "env")) return { ...each, job };
  const env = Object.entries(recordIn(job, "payload", "env")).filter(
    ([name]) => name in recordIn(stored, "payload", "env") || ![KEEP_BACKGROUND, ...mailVariables].includes(name),
  );
  const payload = definedFields({ ...recordIn(job, "payload"), env: env.length === 0 ? undefined : Object.fromEntries(env) });
  return { ...each, job: { ...job, payload } as ImportedJob["job"] };
}

/** An update would move a job that already runs on another node. */
function whyMoved({ job }: ImportedJob, stored: Job | undefined): string | undefined {
  const [here, there] = [nodeIn(tagsOf(job)), nodeIn(tagsOf(stored ?? {}))];
  if (here === undefined || there === undefined || here === there) return undefined;
  const hint = `For a second job on ${here}, add --prefix ${here}-. To move it: ${advice`job update ${job.job_id ?? ""} --node ${here}`}`;
  return `${job.job_id} already runs on ${there}. ${hint}`;
}

/** Returns a note for each placement that matches no node. Placements come from both the flags and the file. */
export async function placeNotes(place: ImportPlace | undefined, jobs: readonly ImportedJob[], client: Client): Promise<string[]> {
  const inFile = jobs.filter(({ job }) => job.placement?.mode !== "any").map(({ job }) => requiredTags(job));
  const given = place?.tags ?? [];
  // Check whether the placement flags apply to any job. They don't apply to jobs that specify their own nodes.
  const isGivenUsed = jobs.length === 0 || jobs.some(({ job }) => given.every((tag) => tagsOf(job).includes(tag)));
  const places = [isGivenUsed ? given : [], ...inFile].filter((tags) => tags.length > 0);
  const nodes = places.length === 0 ? undefined : await client.nodes.list().catch(ignoreErrors("forbidden"));
  const fits = (tags: readonly string[]): boolean =>
    nodes?.some((node) => tags.every((tag) => node.tags.includes(tag) || nodeIn([tag]) === node.node_id)) ?? true;
  return [...new Map(places.map((tags) => [tags.join(), tags])).values()]
    .filter((tags) => !fits(tags))
    .map((tags) => {
      const what = tags.length === 1 && nodeIn(tags) !== undefined ? `is named ${nodeIn(tags)}` : `is tagged ${tags.join(" and ")}`;
      const which = tags.join() === place?.tags.join() ? "these jobs" : "jobs that need it";
      return `no node ${what}, so ${which} won't run until one joins; \`pawl node ls\` lists nodes and their tags`;
    });
}

// Refuses the jobs of one machine's file that the cluster would run on another machine, or as another user.

type Choices = Pick<SourceOptions, "isOneNode" | "runAs">;

const CHOOSE = "so choose where: --node NAME, --tag TAG, --every-node, or --one-node for any one";

async function onSameMachine(imported: ImportedFile, choices: Choices, client: Client): Promise<ImportedFile> {
  if (!imported.jobs.some((each) => mayRoam(each, choices) || userOf(each, choices) !== undefined)) return imported;
  const nodes = await client.nodes.list().catch(ignoreErrors("forbidden"));
  return refusing(imported, (each) => whyElsewhere(each, choices, nodes));
}

/** `nodes` is undefined if the caller may not list them. */
function whyElsewhere(each: ImportedJob, choices: Choices, nodes: readonly Node[] | undefined): string | undefined {
  const tags = tagsOf(each.job);
  const fitting = nodes?.filter(
    ({ node_id: id, types, tags: own }) =>
      (types?.includes(each.job.job_type) ?? true) && tags.every((tag) => own.includes(tag) || nodeIn([tag]) === id),
  );
  if (mayRoam(each, choices) && fitting === undefined) return `it ran on one machine, and you may not list the nodes, ${CHOOSE}`;
  if (mayRoam(each, choices) && (fitting?.length ?? 0) > 1) return `it ran on one machine, but several nodes could run it, ${CHOOSE}`;
  const user = userOf(each, choices);
  const other = fitting?.find((node) => node.shell_user !== user);
  if (user === undefined || (other === undefined && (fitting?.length ?? 0) > 0)) return undefined;
  const now =
    other?.shell_user === undefined ? "Pawl can't tell who would run it" : `${other.node_id} runs commands as ${other.shell_user}`;
  return `it ran as ${user}, but ${now}; add --run-as root, which runs each job as its own user`;
}

function mayRoam({ job, isOfOneMachine }: ImportedJob, { isOneNode }: Choices): boolean {
  return isOfOneMachine === true && isOneNode !== true && tagsOf(job).length === 0 && !runsOnEveryNode(job);
}

function userOf({ formerUser }: ImportedJob, { runAs }: Choices): string | undefined {
  return runAs === undefined ? formerUser : undefined;
}

// Keeps stored jobs in their time zone when a file that names none is read again, perhaps on a machine in another zone.

/** The zone of each rule that has a time of day. */
function zonesOf(job: Fields | undefined): string[] {
  const schedule = recordIn(job, "schedule");
  const rules = "any_of" in schedule ? listIn(schedule, "any_of").map((rule) => recordIn(rule)) : [schedule];
  return rules.flatMap((rule) => textIn(rule, "timezone") ?? (textIn(rule, "cron") === undefined ? [] : "UTC"));
}

/**
 * `inZone` reads the file with another default zone. `stored` has the stored job for each of the file's jobs. A new job joins the others,
 * if they agree. `former` are the stored jobs whose lines are gone.
 */
function inStoredZones(
  imported: ImportedFile,
  inZone: (timezone: string) => ImportedFile,
  stored: readonly (Fields | undefined)[],
  former: readonly Fields[],
): { readonly imported: ImportedFile; readonly zones: readonly string[] } {
  const readings = new Map<string, ReadonlyMap<unknown, ImportedFile["jobs"][number]>>();
  const read = (at: number, zone: string): ImportedFile["jobs"][number] | undefined => {
    if (!readings.has(zone)) readings.set(zone, new Map(inZone(zone).jobs.map((each) => [each.job.job_id, each])));
    return readings.get(zone)?.get(imported.jobs[at]?.job.job_id);
  };
  const own = imported.jobs.map(({ hasDefaultZone }, at) => {
    const zones = hasDefaultZone === true ? zonesOf(stored[at]) : [];
    // A timer can name a zone for only some of its rules.
    return zones.find((zone) => isDeepStrictEqual(zonesOf(read(at, zone)?.job), zones)) ?? zones[0];
  });
  const kept = own.filter((zone) => zone !== undefined);
  const zones = [...new Set(kept.length > 0 ? kept : former.flatMap(zonesOf))];
  const shared = zones.length === 1 ? zones[0] : undefined;
  const jobs = imported.jobs.map((each, at) => {
    const zone = each.hasDefaultZone === true ? (own[at] ?? shared) : undefined;
    return zone === undefined ? each : { ...(read(at, zone) ?? each), hasDefaultZone: false };
  });
  return { imported: { ...imported, jobs }, zones: jobs.some((each, at) => each !== imported.jobs[at]) ? zones : [] };
}
