// Keeps stored jobs in their time zone when a file that names none is read again, perhaps on a machine in another zone.

import { isDeepStrictEqual } from "node:util";
import type { ImportedFile } from "./imported-jobs.ts";
import { listIn, recordIn, textIn, type Fields } from "./unknown-values.ts";

/** The zone of each rule that has a time of day. */
export function zonesOf(job: Fields | undefined): string[] {
  const schedule = recordIn(job, "schedule");
  const rules = "any_of" in schedule ? listIn(schedule, "any_of").map((rule) => recordIn(rule)) : [schedule];
  return rules.flatMap((rule) => textIn(rule, "timezone") ?? (textIn(rule, "cron") === undefined ? [] : "UTC"));
}

/**
 * `inZone` reads the file with another default zone. `stored` has the stored job for each of the file's jobs. A new job joins the others,
 * if they agree. `former` are the stored jobs whose lines are gone.
 */
export function inStoredZones(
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
