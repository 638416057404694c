// Queries the items that `pawl apply` manages. Comparing job definitions requires `jobs:payload`, because the result reveals payloads.

import { utf8Bytes, utf8Text } from "../../base/bytes.ts";
import { PawlError } from "../../base/errors.ts";
import { specFrom } from "../../definition/stored.ts";
import { everything, type Rights } from "../../jobs/access.ts";
import { itemState } from "../../jobs/managed/apply.ts";
import {
  EVERYWHERE,
  type ClassHeadroom,
  type ItemKind,
  type ItemLookup,
  type ManagedAnswer,
  type ManagedItemState,
  type ManagedQuestion,
} from "../../jobs/managed/types.ts";
import type { State } from "../../jobs/state.ts";
import { findSet, listPrefix, sourceIn } from "../../jobs/managed/table.ts";
import { limits } from "../../limits.ts";
import type { Read } from "./slices.ts";
import type { ColdPages } from "./stores.ts";
import type { ClassSpec } from "../../definition/spec.ts";
import { findJob } from "../../jobs/apply/applychanges.ts";
import { runsMade } from "../../jobs/managed/recreate.ts";
import { selectsNode } from "../../jobs/every-node/rules.ts";
import { jobFlags } from "../../jobs/tables/jobtable.ts";
import { copiesWithOwnSkips, upcomingSkips } from "../../jobs/every-node/skips.ts";
import { findEnded } from "../../jobs/tables/endedrows.ts";
import { wholeDefinition } from "../../jobs/views/bodies.ts";
import { refusal, RefusalError } from "../../jobs/refusals.ts";

const ROWS_PER_STEP = 32;

type ScopedQuery = ManagedQuestion & { readonly reader?: number | undefined };

export async function managedAnswer(state: State, cold: ColdPages, read: Read, query: ScopedQuery): Promise<ManagedAnswer> {
  const { reader = 0, set } = query;
  const rights = reader === 0 ? everything : state.principals.rightsOf(reader);
  if (rights === undefined) throw new RefusalError(refusal("bad_token"));
  const row = findSet(state, set);
  if (row?.counts.some(([namespace]) => !rights.may("jobs:read", namespace)) === true) {
    throw new PawlError("forbidden", `the name ${set} manages objects that you can't access; choose another name`);
  }
  if (query.kind === "managed_items") return { kind: query.kind, looks: await inspectItems(state, read, query, rights) };
  if (query.kind === "managed_room") return capacityFor(state, query.classes);
  const prefix = listPrefix(set);
  const rows = await cold.page({ gt: prefix + (query.cursor ?? ""), lt: `${prefix}~`, limit: query.limit });
  const mayCompare = row?.counts.every(([namespace]) => namespace === EVERYWHERE || rights.may("jobs:payload", namespace)) === true;
  const items: Extract<ManagedAnswer, { kind: "managed_set" }>["items"][number][] = [];
  await read.run(() => {
    for (const [key, listed] of rows.slice(items.length, items.length + ROWS_PER_STEP)) {
      const slash = key.indexOf("/", prefix.length);
      const id = key.slice(slash + 1);
      items.push({ kind: key.slice(prefix.length, slash) as ItemKind, id, source: mayCompare ? sourceIn(state, id, listed) : undefined });
    }
    return items.length === rows.length;
  });
  const isLast = items.length === rows.length && rows.length < query.limit;
  const cursor = isLast ? undefined : rows[items.length - 1]?.[0].slice(prefix.length);
  return { kind: query.kind, row, stateVersion: state.version, items, cursor };
}

function capacityFor({ jobs, jobsMax, everyNode, alerts, links, groups, nodes }: State, classes: readonly ClassSpec[]): ManagedAnswer {
  const cluster = {
    jobs: jobsMax - jobs.pool.count,
    everyNodeJobs: limits.everyNodeJobsMax - everyNode.parents.size,
    alerts: limits.alertsMax - alerts.rows.size,
    dependencies: limits.dependenciesMax - links.count,
  };
  const spaces = new Map(groups.spacesInUse().map((space) => [space.name, space]));
  const classCapacity = (spec: ClassSpec): ClassHeadroom => {
    const space = spaces.get(spec.namespace ?? "default");
    const copies = spec.everyNode === true ? nodes.rows.filter((node) => node.session !== 0 && selectsNode(spec, node)).length : 0;
    return { jobs: space?.jobs ?? 0, jobsMax: space?.jobsMax ?? null, copies };
  };
  return { kind: "managed_room", cluster, classes: classes.map(classCapacity) };
}

/** Apply sees only the outline of a finished job that no apply manages, but a plan compares all of it. */
function withWholeText(state: State, jobId: string, current: ManagedItemState): ManagedItemState {
  const ended = current.job?.hasEnded === true ? findEnded(state, jobId) : undefined;
  return ended?.outline?.uid === current.job?.uid && ended
    ? { ...current, text: utf8Text(wholeDefinition(state, ended).specJson) }
    : current;
}

function withRuntimeState(state: State, jobId: string, current: ManagedItemState): ManagedItemState {
  const job = current.job === undefined ? 0 : findJob(state, jobId);
  if (current.job === undefined || job === 0) return current;
  const { jobs, alerts, everyNode, clockMs } = state;
  const copies = everyNode.copiesOf(job);
  const arranged = {
    skipCount: upcomingSkips(state, job).length,
    ownSkipsCopyCount: copiesWithOwnSkips(state, job).length,
    isMuted: (alerts.rows.get(job)?.mutedUntilMs ?? 0) > clockMs,
    runCount: runsMade(state, job),
    hasDeadLetter: [job, ...copies].some((each) => jobs.has(each, jobFlags.dead)),
    pausedCopyCount: current.job.isPaused ? 0 : copies.filter((copy) => jobs.has(copy, jobFlags.paused)).length,
    rowCount: 1 + copies.length,
  };
  return { ...current, job: { ...current.job, arranged } };
}

async function inspectItems(
  state: State,
  read: Read,
  { set, items }: Extract<ScopedQuery, { kind: "managed_items" }>,
  rights: Rights,
): Promise<ItemLookup[]> {
  const looks: ItemLookup[] = [];
  const seesAll = rights.may("jobs:payload", EVERYWHERE) && rights.may("jobs:read", EVERYWHERE);
  let chars = 0;
  await read.run(() => {
    const item = items[looks.length];
    if (item === undefined) return true;
    const current = withWholeText(state, item.id, itemState(state, item));
    const { row, text, isManaged, job } = current;
    if (!seesAll && !maySee(rights, item.kind, current)) looks.push("hidden");
    else if (isManaged && row?.set === set && text === item.text && row.text === text && job?.isPaused !== true) looks.push("same");
    else {
      looks.push(withRuntimeState(state, item.id, current));
      chars += (text?.length ?? 0) + (row?.text.length ?? 0);
    }
    return chars > limits.applyAnswerMaxChars;
  });
  return looks;
}

function maySee(rights: Rights, kind: ItemKind, { row, text }: ManagedItemState): boolean {
  if (kind !== "job") return rights.may("jobs:read", EVERYWHERE);
  const spaces = [row?.namespace, text === undefined ? undefined : specFrom(utf8Bytes(text)).namespace];
  return spaces.every((space) => space === undefined || (rights.may("jobs:read", space) && rights.may("jobs:payload", space)));
}
