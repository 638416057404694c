// Reads what a finished job has outside the state: its definition, its last run's details, and the revisions from before a `set` (H34).
// A body that was removed says why. One that this node hasn't fetched yet is never taken for a removed one: the read is refused.

import { ByteReader } from "../../base/bytes.ts";
import { PawlError } from "../../base/errors.ts";
import { rangeAt, type Range } from "../../base/ranges.ts";
import { limits } from "../../limits.ts";
import { decodeAbout, type About } from "../about.ts";
import { hasData, indexEntry, rowTerms, segmentOf, traitTerms, type Body, type Removal } from "../finished/bodies.ts";
import { decodeDefinition, specOf, type Definition, type Ended } from "../definition.ts";
import { earlierBodyOf, joinedPast } from "../finished/earlier-revisions.ts";
import type { State } from "../state.ts";
import { coldKeys } from "../tables/cold.ts";
import { findEnded, storedEnded } from "../tables/endedrows.ts";
import { decodeEarlier, detailsPlace } from "../finished/placing.ts";
import { findJob } from "../apply/applychanges.ts";
import { hasAged } from "../apply/applyretention.ts";
import { definitionOf } from "../tables/definitionrows.ts";
import { keepEndOf } from "../finished/leftovers.ts";
import { tracedEntry } from "../erasures/traces.ts";

export function bodyAt(state: State, place: number): Body | Removal {
  const removal = removalAt(state, place);
  if (removal !== undefined) return removal;
  const body = state.bodies.body(place);
  if (body === undefined) throw bodiesIncomplete();
  return hasData(body) ? body : "erased";
}

function removalAt({ segments, erasures }: State, place: number): Removal | undefined {
  if (erasures.hasPlace(place)) return "erased";
  const segment = segments.get(segmentOf(place));
  if (segment === undefined || (segment.dropped && rangeAt(segment.dropped.ranges, place))) return "expired";
  return rangeAt(segment.lost, place) === undefined ? undefined : "lost";
}

export function bodiesIncomplete(): PawlError {
  const why = "this node is still fetching the payloads and results of finished jobs";
  return new PawlError("history_incomplete", `${why}; retry shortly, or try another node. If it lasts, see \`pawl cluster bodies\``);
}

/** The same as `wholeDefinition(...).removal`, without reading the body. */
export function removalOf(state: State, { removal, outline }: Ended): Removal | undefined {
  return removal ?? (outline && removalAt(state, outline.body));
}

/** When the job's `keep` removes its body. */
export function keptUntilOf(state: State, ended: Ended): number | undefined {
  return ended.removal !== undefined || removalOf(state, ended) === "expired" ? undefined : keepEndOf(state, ended);
}

/** If the body was removed, the definition is only the job's outline. */
export function wholeDefinition(state: State, ended: Ended): Definition & { readonly removal?: Removal } {
  const body = ended.removal ?? (ended.outline && bodyAt(state, ended.outline.body));
  if (typeof body === "string") return { ...decodeDefinition(ended.definition), removal: body };
  return decodeDefinition((body ?? ended).definition);
}

/** The details of a run, if they left the state with its job. */
export function filedDetails(state: State, jobId: string, sequence: number, ended: Ended | undefined): About | Removal | undefined {
  const isLast = ended?.outline?.detailsOf === sequence;
  const place = detailsPlace(state, jobId, sequence, ended);
  if (place === undefined) return undefined;
  const body = (isLast ? ended.removal : undefined) ?? bodyAt(state, place);
  return typeof body === "string" ? body : decodeAbout(body.details);
}

/** Returns the definition's `past` as if the job had never left the state. */
export function wholePast(state: State, definition: Definition, depth: number = limits.revisionsKeptMax): string | undefined {
  const earlier = earlierBodyOf(definition);
  if (earlier === undefined) return definition.past;
  const before = depth === 0 ? undefined : earlierDefinition(state, definition.jobId, earlier.body);
  return joinedPast(definition, before && (earlier.hasPast ? { ...before, past: wholePast(state, before, depth - 1) } : before));
}

function earlierDefinition(state: State, jobId: string, place: number): Definition | undefined {
  const body = bodyAt(state, place);
  if (typeof body !== "string") return decodeDefinition(body.definition);
  const carried = state.cold.get(coldKeys.carried(jobId));
  const input = carried && new ByteReader(carried);
  return input?.f64() === place ? decodeDefinition(input.bytes()) : undefined;
}

export function whyRemoved(removal: Removal): string {
  if (removal === "expired") return "it was removed, because the job's keep or history.retention_days has passed, or to free disk space";
  return removal === "erased" ? "it was erased" : "it was lost: no member had it, or the backup left it out";
}

/** Index entries for the first places of a range, made from the rows alone. They stand in for bodies that are gone. */
export function indexEntries(state: State, { from, to }: Range): Body[] {
  const jobIds = state.segments.idsFrom(from).slice(0, to - from);
  if (jobIds.length === 0) return Array.from({ length: Math.min(to - from, limits.bodyFrameJobs) }, () => indexEntry("", []));
  return jobIds.map((jobId, at) => {
    const ended = storedEnded(state, jobId);
    if (ended?.place !== from + at) return indexEntry(jobId, []);
    const spec = specOf(decodeDefinition(ended.definition));
    const terms = [...rowTerms(spec), ...traitTerms(spec)];
    return ended.keptUntilMs === undefined ? indexEntry(jobId, terms) : tracedEntry(state, jobId, spec, terms);
  });
}

/** The body that an "earlier" row points to, if it is the previous revision of the job that has that id now. */
export function neededRevision(
  state: State,
  key: string,
): { jobId: string; place: number; definition: Uint8Array } | "missing" | undefined {
  const stored = state.cold.get(key, "once");
  const { body: place = 0 } = stored === undefined ? {} : decodeEarlier(stored);
  if (removalAt(state, place) !== undefined) return undefined;
  const jobId = key.split("/")[1] ?? "";
  const job = findJob(state, jobId);
  const ended = job === 0 ? findEnded(state, jobId) : undefined;
  if (job === 0 && (ended === undefined || hasAged(state, ended))) return undefined;
  return unlessMissing(() => {
    if (earlierBodyOf(ended === undefined ? definitionOf(state, job) : wholeDefinition(state, ended))?.body !== place) return undefined;
    const body = bodyAt(state, place);
    return typeof body === "string" ? undefined : { jobId, place, definition: body.definition };
  });
}

export function unlessMissing<T>(read: () => T): T | "missing" {
  try {
    return read();
  } catch (error) {
    if (error instanceof PawlError && error.code === "history_incomplete") return "missing";
    throw error;
  }
}
