// Applies the commands of an erasure (H35). One entry takes the data out of the job's own rows and hides the rest. Rows that jobs share are
// scrubbed later, because the leader has to look for them.

import type { ByteReader } from "../../base/bytes.ts";
import { erasureLimits } from "../../limits/erasure.ts";
import { decodeAbout, encodeAbout, ownPlaces, type About } from "../about.ts";
import { rowTerms } from "../finished/bodies.ts";
import { decodeDefinition, settingsOf, specOf, type Ended } from "../definition.ts";
import { rowsSearchedFor, type Erase, type ErasedJob, type ScrubPlan } from "./commands.ts";
import { scrubLostRuns } from "../finished/lost-runs.ts";
import { refused, type Reply } from "../reply.ts";
import type { State } from "../state.ts";
import { coldKeys } from "../tables/cold.ts";
import { withoutDeparted } from "../tables/definitionrows.ts";
import { findDeleted } from "../tables/job-ids.ts";
import { archiveIfFinished, findEnded, moveEnded, storedEnded } from "../tables/endedrows.ts";
import type { Erasure } from "./table.ts";
import { jobFlags } from "../tables/jobtable.ts";
import { findItem } from "../managed/table.ts";
import { findJob } from "../apply/applychanges.ts";
import { findDeadLetter } from "../dead-letters/table.ts";
import { hasUnfinishedDescendants } from "../families/relatives.ts";
import { removeBody } from "../apply/applyretention.ts";
import { DAY_MS } from "../../base/duration.ts";
import { supports } from "../../base/state-versions.ts";
import { entryOf } from "./traces.ts";

/** Why a job that exists can't be erased now. */
export function erasureProblem(state: State, jobId: string): string | undefined {
  const job = findJob(state, jobId);
  if (job !== 0 && state.jobs.has(job, jobFlags.held))
    return `${jobId} is held for the jobs that depend on it; finish or delete them first`;
  if (job !== 0) return `${jobId} hasn't finished; delete it first`;
  if (findDeleted(state, jobId) !== 0) return `${jobId} was deleted, but its last attempt still runs`;
  if (findItem(state, { kind: "job", id: jobId }) !== undefined)
    return `${jobId} is managed by \`pawl apply\`; remove it from its file first`;
  if (hasUnfinishedDescendants(state, findDeadLetter(state, jobId)))
    return `${jobId} has unfinished children; let them finish, or delete them first`;
  const ended = findEnded(state, jobId);
  const isShared = ended !== undefined && settingsOf(decodeDefinition(ended.definition)).class.everyNode === true;
  return isShared ? `${jobId} runs on every node, and such jobs can't be erased` : undefined;
}

function isAsPlanned(state: State, { jobId, uid, revision, ordinal }: ErasedJob): boolean {
  const ended = erasureProblem(state, jobId) === undefined ? findEnded(state, jobId) : undefined;
  return ended?.ordinal === ordinal && ended.revision === revision && decodeDefinition(ended.definition).uid === uid;
}

export function applyErase(state: State, body: ByteReader, index: number): Reply {
  const { jobs, isUrgent, wipesAlone, askedIn = [], traces = [] } = JSON.parse(body.string()) as Erase;
  const { erasures } = state;
  const done: Reply = { kind: "done", status: "changed", jobId: undefined, sequence: undefined, index };
  if (jobs.length === 0 && wipesAlone !== true) {
    if (isUrgent) erasures.hurry(supports(state, "oneRemoval"));
    return done;
  }
  const changed = jobs.find((job) => !isAsPlanned(state, job));
  if (changed !== undefined) return refused("changed_during_erasure", { jobId: changed.jobId });
  const runs = jobs.flatMap((job) => job.runs);
  if (erasures.size + Math.max(1, jobs.length) + runs.length > erasureLimits.pendingMax) {
    return refused("too_many_erasures");
  }
  const { jobIds = [], bodies = [], ordinals = [], sequences = [], isUrgent: wasUrgent = false } = erasures.rows.get(index) ?? {};
  const askers = [...(erasures.rows.get(index)?.askedIn ?? []), ...askedIn];
  erasures.put({
    index,
    atMs: state.clockMs,
    isUrgent: isUrgent || wasUrgent,
    jobIds: [...jobIds, ...jobs.map(({ jobId }) => jobId)],
    namespaces: [...(erasures.rows.get(index)?.namespaces ?? []), ...jobs.map(({ jobId }) => namespaceOf(state, jobId))],
    ...(askers.length > 0 && { askedIn: askers }),
    bodies: [...bodies, ...jobs.flatMap((job) => eraseRows(state, job))],
    ordinals: [...ordinals, ...runs.flatMap(([ordinal, , hasNote]) => (hasNote === 1 ? [ordinal] : []))],
    sequences: [...sequences, ...runs.flatMap(([, sequence]) => (sequence === 0 ? [] : [sequence]))],
    wipeIndex: 0,
  });
  const today = Math.max(state.historyFromDay, Math.floor(state.clockMs / DAY_MS));
  for (const trace of traces) state.segments.add(today, entryOf(trace), state);
  scrubUnsentEvents(state);
  return done;
}

function namespaceOf(state: State, jobId: string): string {
  return settingsOf(decodeDefinition((findEnded(state, jobId) as Ended).definition)).namespace;
}

/** Returns the bodies that are left to wipe. */
function eraseRows(state: State, { jobId, runs, earlier }: ErasedJob): Erasure["bodies"] {
  archiveIfFinished(state, jobId);
  const stored = storedEnded(state, jobId) as Ended;
  if (stored.place === undefined) moveEnded(state, jobId, stored, true);
  const ended = storedEnded(state, jobId) as Ended;
  removeBody(state, jobId, ended, "erased");
  const filed = runs.flatMap(([ordinal, sequence]) =>
    eraseDetails(state, sequence === 0 ? coldKeys.aboutRecord(ordinal) : coldKeys.about(sequence)),
  );
  // After a restore, no record leads to the last run, whose result a dependent could still read.
  const lastRun = ended.outline?.detailsOf ?? ended.lastRun;
  if (lastRun && supports(state, "oneRemoval")) filed.push(...eraseDetails(state, coldKeys.about(lastRun)));
  const place = ended.outline?.body ?? (ended.place as number);
  const terms = rowTerms(specOf(decodeDefinition(ended.definition)));
  const trace = place !== ended.place && supports(state, "oneRemoval") ? [[ended.place as number, terms] as const] : [];
  return [[place, place === ended.place ? terms : []], ...trace, ...[...earlier, ...filed].map((body) => [body, []] as const)];
}

/**
 * What links a run to others stays. Each run gets a row, so that it still says "erased" once its job has been set again. Returns the
 * places that are left to wipe.
 */
function eraseDetails({ cold, clockMs }: State, key: string): number[] {
  const stored = cold.get(key);
  const about = stored && decodeAbout(stored);
  const { atMs = clockMs, redriveOf, after, spans, calledBy, aside } = about ?? {};
  const links = {
    ...(redriveOf !== undefined && { redriveOf }),
    ...(after && { after }),
    ...(spans && { spans }),
    ...(calledBy && { calledBy }),
  };
  cold.put(key, encodeAbout({ atMs, ...links, ...(aside && { aside: { ...aside, reason: "" } }), isErased: true }));
  return ownPlaces(about);
}

/** Only these events can still be copied to a new row, which the leader's search might pass by. */
function scrubUnsentEvents(state: State): void {
  const { alerts, erasures, jobs, live } = state;
  for (const [job, alert] of alerts.rows) {
    const events = erasures.scrubbed(alert.events);
    if (events !== undefined) alerts.set(job, { ...alert, events });
    for (let slot = jobs.liveHead[job] as number; slot !== 0; slot = live.nextOfJob[slot] as number)
      scrubRow(state, coldKeys.about(live.sequence[slot] as number));
  }
}

/** The rows that can have an erased job's data beside that of others: blocks of definitions, and alerts' messages. */
export const sharedRows: readonly string[] = rowsSearchedFor("erasure");

/** Returns undefined if the row has nothing to take out. */
export function scrubbedRow(state: State, key: string, value: Uint8Array): Uint8Array | undefined {
  const isTaken = (jobId: string): boolean => supports(state, "oneRemoval") || state.erasures.hasJob(jobId);
  if (key.startsWith(coldKeys.definitionBlocks)) return withoutDeparted(state, key, value, isTaken);
  const about: About = decodeAbout(value);
  const events = about.news && state.erasures.scrubbed(about.news.events);
  return about.news && events && encodeAbout({ ...about, news: { ...about.news, events } });
}

function scrubRow(state: State, key: string): void {
  const stored = state.cold.get(key);
  const scrubbed = stored && scrubbedRow(state, key, stored);
  if (scrubbed !== undefined) state.cold.put(key, scrubbed);
}

export function applyScrubRows(state: State, body: ByteReader): void {
  const { keys, lostRuns } = JSON.parse(body.string()) as ScrubPlan;
  for (const key of keys) scrubRow(state, key);
  scrubLostRuns(state, lostRuns);
  state.removals.scrubs++;
}

export function applyBeginWipe({ erasures }: State, body: ByteReader, index: number): void {
  const upTo = JSON.parse(body.string()) as number;
  for (const each of erasures.rows.values()) if (each.wipeIndex === 0 && each.index <= upTo) erasures.put({ ...each, wipeIndex: index });
}

export function applyEndWipe({ erasures }: State, body: ByteReader): void {
  erasures.forget(JSON.parse(body.string()) as number);
}
