// Applies the commands of `pawl apply` (H25), which manages a named set of items such as jobs. `manageBegin` takes control of a set.
// `manageStep` changes one item, and atomically updates the row that tracks the item.

import { ByteReader, utf8Text } from "../../base/bytes.ts";
import { digest } from "../../base/checksum.ts";
import { limits } from "../../limits.ts";
import { decodeDefinition, type Definition } from "../definition.ts";
import { ownCommit, type ApplyBegin, type ApplyStep, type ItemRow, type ManagedItem, type ManagedItemState, type SetRow } from "./types.ts";
import { refused, type Reply } from "../reply.ts";
import type { State } from "../state.ts";
import { definitionOf } from "../tables/definitionrows.ts";
import { findEnded } from "../tables/endedrows.ts";
import { jobFlags } from "../tables/jobtable.ts";
import { dropItem, findItem, findSet, hasRunOut, isUntouched, listAsOutdated, markOf, putItem, putSet, setCount } from "./table.ts";
import { settingNames } from "../tables/settings.ts";
import { findJob } from "../apply/applychanges.ts";

const FINGERPRINT_CHARS = 16;
const gone = { hasEnded: true, isPaused: false, lastScheduledAtMs: 0, followers: 0, isFollower: false } as const;

export function itemState(state: State, item: ManagedItem): ManagedItemState {
  const row = findItem(state, item);
  if (item.kind === "job") return jobItemState(state, item.id, row);
  const text = settingText(state, item);
  if (text === "") return { fingerprint: "", row, text: undefined, isManaged: false };
  return { fingerprint: digest(text).slice(0, FINGERPRINT_CHARS), row, text, isManaged: row !== undefined };
}

function settingText({ calendars, settings }: State, { kind, id }: ManagedItem): string {
  if (kind !== "calendar") return settings.get(kind === "queue" ? settingNames.queue(id) : settingNames.namespace(id));
  const calendar = calendars.rows.get(id);
  return calendar === undefined ? "" : JSON.stringify({ dates: calendar.dates, weekend: calendar.weekend });
}

function jobItemState(state: State, jobId: string, row: ItemRow | undefined): ManagedItemState {
  const { jobs, links } = state;
  const untouched = row?.mark !== undefined && isUntouched(state, jobId, row.mark) ? row : undefined;
  const number = untouched?.mark?.[0] ?? findJob(state, jobId);
  if (number === 0) return endedItemState(state, jobId, row);
  const { uid = 0, text } = untouched ?? storedOf(definitionOf(state, number));
  const job = {
    uid,
    hasEnded: jobs.has(number, jobFlags.held),
    isPaused: jobs.has(number, jobFlags.paused),
    lastScheduledAtMs: jobs.lastAtMs[number] as number,
    followers: jobs.has(number, jobFlags.followed) ? links.followersOf(number).length : 0,
    isFollower: jobs.has(number, jobFlags.follows),
  };
  return { fingerprint: `${uid}.${jobs.revision[number]}`, row, text, isManaged: row?.uid === uid, job };
}

function storedOf({ uid, specJson }: Definition): { readonly uid: number; readonly text: string } {
  return { uid, text: utf8Text(specJson) };
}

function endedItemState(state: State, jobId: string, row: ItemRow | undefined): ManagedItemState {
  const ended = findEnded(state, jobId);
  if (ended !== undefined) {
    const { uid, specJson } = decodeDefinition(ended.definition);
    const isManaged = row?.uid === uid;
    const fingerprint = ended.status === "cancelled" ? "" : `${uid}.${ended.revision}`;
    const counts = fingerprint !== "" || (isManaged && hasRunOut(ended, specJson));
    if (counts) return { fingerprint, row, text: utf8Text(specJson), isManaged, job: { ...gone, uid } };
  }
  if (row?.ended === undefined) return { fingerprint: "", row, text: undefined, isManaged: false };
  return { fingerprint: "", row, text: row.ended, isManaged: true, job: { ...gone, uid: row.uid ?? 0 } };
}

function done(index: number): Reply {
  return { kind: "done", status: "changed", jobId: undefined, sequence: undefined, index };
}

export function applyManageBegin(state: State, body: ByteReader, index: number): Reply {
  const { set, plannedOn, commit, release, isOutdated } = JSON.parse(body.string()) as ApplyBegin;
  const before = findSet(state, set);
  if ((before?.version ?? 0) !== plannedOn) return refused("set_changed", { set });
  if (before === undefined && setCount(state) >= limits.applyNamesMax) {
    return refused("too_many_sets", { max: limits.applyNamesMax });
  }
  if (isOutdated === true && before !== undefined) {
    putSet(state, set, { ...before, outdated: { release: release ?? 0, sinceMs: before.outdated?.sinceMs ?? state.clockMs } });
    listAsOutdated(state, set, true);
    return done(index);
  }
  if (before?.outdated !== undefined) listAsOutdated(state, set, false);
  const by = state.changedBy ?? "";
  const row = { apply: index, version: index, atMs: state.clockMs, by, commit: commit ?? before?.commit, counts: before?.counts ?? [] };
  const inherited = commit === undefined && row.commit !== undefined && { isCommitInherited: true };
  putSet(state, set, { ...row, ...inherited, release }, before === undefined);
  return done(index);
}

type ApplyInner = (kind: number, body: ByteReader, length: number) => Reply | undefined;

export function applyManageStep(state: State, body: ByteReader, index: number, applyInner: ApplyInner): Reply {
  const step = JSON.parse(body.string()) as ApplyStep;
  const set = findSet(state, step.set);
  if (set?.apply !== step.apply) return refused("apply_superseded", { set: step.set });
  const current = itemState(state, step);
  const counts = countsAfter(set, current.row, step);
  const hasCommand = body.left > 0;
  const problem = stepProblem(step, current, hasCommand) ?? capacityProblem(step.set, counts);
  if (problem !== undefined) return problem;
  if (hasCommand) {
    const kind = body.u8();
    const inner = body.raw(body.u32());
    state.appliedBy = { name: step.set, commit: ownCommit(set) };
    const reply = applyInner(kind, new ByteReader(inner), inner.length);
    state.appliedBy = undefined;
    if (reply !== undefined && reply.kind !== "done") return reply;
  }
  writeRow(state, step, current, index);
  putSet(state, step.set, { ...set, version: index, counts });
  return done(index);
}

function stepProblem(step: ApplyStep, { fingerprint, row, isManaged }: ManagedItemState, hasCommand: boolean): Reply | undefined {
  const { kind, id } = step;
  if (fingerprint !== step.from) return refused("item_changed", { kind, id });
  if (row !== undefined && row.set !== step.set) return refused("item_of_other_set", { kind, id });
  const isForeign = fingerprint !== "" && !isManaged;
  const onlyReleases = step.row === "drop" && !hasCommand;
  return isForeign && !step.adopts && !onlyReleases ? refused("item_not_managed", { kind, id }) : undefined;
}

function countsAfter({ counts }: SetRow, before: ItemRow | undefined, step: ApplyStep): SetRow["counts"] {
  if (step.row === "keep") return counts;
  const all = new Map(counts);
  if (before !== undefined) all.set(before.namespace, (all.get(before.namespace) ?? 0) - 1);
  if (step.row !== "drop") all.set(step.namespace, (all.get(step.namespace) ?? 0) + 1);
  return [...all].filter(([, count]) => count > 0);
}

function capacityProblem(set: string, counts: SetRow["counts"]): Reply | undefined {
  const { applyItemsMax: items, applyNamespacesMax: namespaces } = limits;
  if (counts.length <= namespaces && counts.reduce((sum, [, count]) => sum + count, 0) <= items) return undefined;
  return refused("too_many_items", { set, items, namespaces });
}

function writeRow(state: State, step: ApplyStep, { row, job, text: present }: ManagedItemState, index: number): void {
  const { set, namespace, text } = step;
  if (step.row === "keep") return;
  if (step.row === "drop") return row === undefined ? undefined : dropItem(state, step, set);
  // If this step created the job, the job's uid is the index of this log entry.
  const uid = step.row === "reserve" ? 0 : step.row === "renew" ? index : (job?.uid ?? index);
  const wasPaused = step.row === "reserve" && job?.isPaused === true ? true : undefined;
  const ended = step.row === "write" && row?.ended === present ? present : undefined;
  const mark = step.kind === "job" && step.row !== "reserve" ? markOf(state, findJob(state, step.id), text) : undefined;
  const own = step.kind === "job" && { uid, mark, wasPaused, ended };
  putItem(state, step, { set, namespace, text, ...own }, step.source, row === undefined);
}

const manualStatuses: ReadonlySet<string> = new Set(["updated", "cancelled", "paused", "resumed"]);

/** If a manual change affects a managed job, adds the name of the job's set to the reply. */
export function withManager(state: State, reply: Reply | undefined): Reply | undefined {
  if (reply?.kind !== "done" || reply.jobId === undefined || !manualStatuses.has(reply.status)) return reply;
  const row = findItem(state, { kind: "job", id: reply.jobId });
  if (row === undefined) return reply;
  const number = findJob(state, reply.jobId);
  const ended = number === 0 ? findEnded(state, reply.jobId) : undefined;
  const definition = number === 0 ? ended && decodeDefinition(ended.definition) : definitionOf(state, number);
  return definition?.uid === row.uid ? { ...reply, managedBy: row.set } : reply;
}
