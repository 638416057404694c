// Judges how many members have the bodies of finished jobs (H34). A member with holes may vote, but it isn't a copy of what it lacks.

import { DAY_MS } from "../../base/duration.ts";
import { difference, intersection, sizeOf, union, type Ranges } from "../../base/ranges.ts";
import { segmentOf } from "../finished/bodies.ts";
import { givenUpRecords } from "../finished/lost-runs.ts";
import type { State } from "../state.ts";
import type { HoldersView, JobSpan } from "./holders-view.ts";

/** `missing` has what each member lacks, if it has said so lately. */
export type HolderReports = {
  readonly members: readonly string[];
  readonly voters: readonly string[];
  readonly missing: ReadonlyMap<string, Ranges>;
  /** The same for history records. */
  readonly records?: ReadonlyMap<string, Ranges>;
  readonly repairing?: readonly string[];
  /** Those that are in `missing` without having answered. */
  readonly silent?: readonly string[];
};

function majorityOf(voters: readonly string[]): number {
  return Math.floor(voters.length / 2) + 1;
}

/** Those of `places` that fewer than `count` of these members have. */
function heldByFewer(count: number, places: Ranges, holes: readonly Ranges[]): Ranges {
  const heldByAtLeast: Ranges[] = [places];
  for (const missing of holes) {
    for (let copies = count; copies > 0; copies--) {
      heldByAtLeast[copies] = union(heldByAtLeast[copies] ?? [], difference(heldByAtLeast[copies - 1] ?? [], missing));
    }
  }
  return difference(places, heldByAtLeast[count] ?? []);
}

/** The bodies that would lose a copy with this member, and that fewer than a majority of the rest have. A silent member may have any. */
export function neededOf(state: State, { members, voters, missing }: HolderReports, id: string): JobSpan | undefined {
  const rest = members.flatMap((each) => (each === id || !missing.has(each) ? [] : [missing.get(each) as Ranges]));
  const majority = majorityOf(voters.filter((each) => each !== id));
  if (rest.filter((holes) => holes.length === 0).length >= majority) return undefined;
  return spanOf(state, heldByFewer(majority, difference(state.segments.named(), missing.get(id) ?? []), rest));
}

export function judgeHolders(state: State, { members, voters, missing }: HolderReports): Pick<HoldersView, "scarce" | "lost"> {
  const holes = members.flatMap((id) => (missing.has(id) ? [missing.get(id) as Ranges] : []));
  const lacked = holes.reduce(union, []);
  if (lacked.length === 0) return { scarce: undefined, lost: undefined };
  const places = intersection(state.segments.named(), lacked);
  const ranges = holes.length === members.length ? heldByFewer(1, places, holes) : [];
  const lost = spanOf(state, ranges);
  return { scarce: spanOf(state, difference(heldByFewer(majorityOf(voters), places, holes), ranges)), lost: lost && { ...lost, ranges } };
}

/** The history records that every member says it lacks. */
export function lostRecords(state: State, { members, records }: HolderReports): Ranges {
  const [first = [], ...others] = members.map((id) => records?.get(id) ?? []);
  const lost = others.reduce(intersection, first);
  return lost.length === 0 ? lost : difference(lost, givenUpRecords(state));
}

export function holdersView(state: State, reports: HolderReports): HoldersView {
  const all = state.segments.named();
  const members = reports.members.map((id) => {
    const holes = reports.missing.get(id);
    const isNeeded = neededOf(state, reports, id) !== undefined;
    // Without voters, a majority is one copy.
    const sole = neededOf(state, { ...reports, voters: [] }, id);
    const recordHoles = reports.records?.get(id) ?? [];
    const damage = {
      ...(recordHoles.length > 0 && { missingRecords: sizeOf(recordHoles), recordHoles }),
      ...(reports.repairing?.includes(id) && { isRepairing: true }),
      ...(reports.silent?.includes(id) && { isSilent: true as const }),
    };
    return { id, missing: holes && sizeOf(intersection(all, holes)), isNeeded, ...(sole && { sole }), ...damage };
  });
  const [lost, givenUp] = [lostRecords(state, reports), sizeOf(givenUpRecords(state))];
  return {
    members,
    ...(lost.length > 0 && { lostRecords: lost }),
    ...(givenUp > 0 && { givenUpRecords: givenUp }),
    ...judgeHolders(state, reports),
    givenUp: spanOf(
      state,
      state.segments.list().flatMap(({ lost }) => lost),
    ),
  };
}

function spanOf({ segments }: State, ranges: Ranges): JobSpan | undefined {
  const days = [...new Set(ranges.map(({ from }) => segments.get(segmentOf(from))?.day ?? 0))];
  return days.length === 0
    ? undefined
    : { jobs: sizeOf(ranges), fromMs: Math.min(...days) * DAY_MS, toMs: (Math.max(...days) + 1) * DAY_MS };
}
