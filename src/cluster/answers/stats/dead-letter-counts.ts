// Counts dead letters by namespace, type, queue and error (H42). The first query reads them all, in id order. From then on, the state
// reports each change.

import type { State } from "../../../jobs/state.ts";
import { coldKeys } from "../../../jobs/tables/cold.ts";
import { placeKey, type CountPlace } from "../../../jobs/places.ts";
import { decodeDeadLetter, findDeadLetter, type DeadLetterRow } from "../../../jobs/dead-letters/table.ts";
import { SortedNumbers } from "../../../jobs/tables/sortednumbers.ts";
import { DEFAULT_QUEUE } from "../../../definition/spec.ts";
import { limits } from "../../../limits.ts";
import { findSpec } from "../namespaces/visibility.ts";
import type { Read } from "../slices.ts";
import type { ColdPages } from "../stores.ts";
import type { FailureSummary, FailureView } from "../../../jobs/followups.ts";

const PREFIX = coldKeys.deadLetters;
const END = `${PREFIX}\u{10ffff}`;
/** More ids are kept than shown, so that a few can leave before others must be looked for. */
const SAMPLE_MAX = 2 * limits.dependantsNamedMax;
/** Every place can have this many groups, however many the others have. */
const GROUPS_MIN = 10;

type ErrorGroup = {
  readonly pattern: string;
  /** What `normalizeError` makes of all its errors, or undefined if they have differed. */
  normalized: string | undefined;
  readonly endedAtMs: SortedNumbers;
  /** Job ids, sorted. */
  sample: string[];
};

/** `ungrouped` counts those whose error found no room. While there are any, no group is added, so each group is complete. */
export type PlaceLetters = {
  readonly place: CountPlace;
  readonly isChild: boolean;
  count: number;
  ungrouped: number;
  readonly groups: Map<string, ErrorGroup>;
};

/** The page that is being counted, last row first. The ids that have `changed` since it was requested are read again. */
type Page = { readonly arrived: Promise<void>; readonly changed: Set<string>; rows?: [string, Uint8Array][]; isLast?: boolean };

export class DeadLetterCounts {
  /** Grows with every change to a dead letter. */
  changes = 0;
  private readonly state: State;
  private readonly cold: ColdPages;
  private readonly byPlace = new Map<string, PlaceLetters>();
  /** Where those from before state version 5 were counted. Their rows don't say, and their job may be gone by the time they are. */
  private readonly earlier = new Map<string, CountPlace>();
  private groups = 0;
  /** The dead letters up to this job id are counted. Undefined once all are. */
  private countedUpTo: string | undefined = "";
  private page: Page | undefined;

  constructor(state: State, cold: ColdPages) {
    this.state = state;
    this.cold = cold;
  }

  /** If the caller leaves first, the next one continues from there. */
  async catchUp(read: Read): Promise<void> {
    this.state.onDeadLetter = this.changed;
    if (this.state.deadLetters === 0 && this.countedUpTo === "") this.countedUpTo = undefined;
    while (this.countedUpTo !== undefined) {
      await (this.page ??= this.readPage(this.countedUpTo)).arrived;
      await read.run(() => this.countNext());
    }
  }

  get isCaughtUp(): boolean {
    return this.countedUpTo === undefined;
  }

  /** Call `catchUp` first. */
  places(): PlaceLetters[] {
    return [...this.byPlace.values()];
  }

  /** Undefined if its job is gone, which state version 2 allowed. */
  placeOf(jobId: string, { namespace, jobType, queue }: DeadLetterRow): CountPlace | undefined {
    if (namespace !== undefined && queue !== undefined) return { namespace, jobType, queue };
    const known = this.earlier.get(jobId);
    const spec = known === undefined ? findSpec(this.state, jobId) : undefined;
    return spec === undefined ? known : { namespace: spec.namespace, jobType, queue: spec.class.queue ?? DEFAULT_QUEUE };
  }

  /** Finds more job ids for the groups whose samples have run short. */
  async refill(read: Read, groups: readonly ErrorGroup[]): Promise<void> {
    const isShort = ({ sample, endedAtMs }: ErrorGroup): boolean => sample.length < Math.min(limits.dependantsNamedMax, endedAtMs.length);
    const short = new Set(groups.filter(isShort));
    for (let after: string | undefined = PREFIX; after !== undefined && short.size > 0;) {
      const rows: [string, Uint8Array][] = await this.cold.page({ gt: after, lt: END, limit: limits.pageMax });
      after = rows.at(-1)?.[0];
      const left = rows.values();
      await read.run(() => {
        const [key, value] = left.next().value ?? [];
        if (key === undefined || value === undefined) return true;
        const jobId = key.slice(PREFIX.length);
        const group = this.groupOf(jobId, decodeDeadLetter(value));
        if (group === undefined || !short.has(group)) return false;
        if (this.groupOf(jobId, findDeadLetter(this.state, jobId)) === group) addToSample(group, jobId);
        if (!isShort(group)) short.delete(group);
        return short.size === 0;
      });
      for (const group of short) if (!isShort(group)) short.delete(group);
    }
  }

  private groupOf(jobId: string, letter: DeadLetterRow | undefined): ErrorGroup | undefined {
    const place = letter && this.placeOf(jobId, letter);
    return place && this.byPlace.get(keyOf(place, letter))?.groups.get(errorPattern(letter.error));
  }

  private readPage(after: string): Page {
    const arrived = this.cold.page({ gt: PREFIX + after, lt: END, limit: limits.pageMax }).then((rows) => {
      page.isLast = rows.length < limits.pageMax;
      page.rows = rows.reverse();
    });
    const page: Page = { arrived, changed: new Set() };
    return page;
  }

  /** Counts the page's next row, and whatever was added before it meanwhile. Returns true when the page is done. */
  private countNext(): boolean {
    const { page, countedUpTo } = this;
    if (page?.rows === undefined || countedUpTo === undefined) return true;
    const [key, value] = page.rows.pop() ?? [];
    const jobId = key?.slice(PREFIX.length);
    const upTo = jobId ?? (page.isLast ? undefined : countedUpTo);
    if (jobId !== undefined && value !== undefined && !page.changed.has(jobId)) this.add(jobId, decodeDeadLetter(value));
    for (const id of page.changed) {
      if (upTo !== undefined && id > upTo) continue;
      page.changed.delete(id);
      this.add(id, findDeadLetter(this.state, id));
    }
    this.countedUpTo = upTo;
    if (jobId === undefined) this.page = undefined;
    return jobId === undefined;
  }

  private readonly changed = (jobId: string, before: Uint8Array | undefined): void => {
    this.changes++;
    if (this.countedUpTo !== undefined && jobId > this.countedUpTo) {
      // A page that nobody is counting any more is read again, so that its changes don't pile up.
      if ((this.page?.changed.add(jobId).size ?? 0) > limits.pageMax) this.page = undefined;
      return;
    }
    if (before !== undefined) this.remove(jobId, decodeDeadLetter(before));
    this.add(jobId, findDeadLetter(this.state, jobId));
  };

  private add(jobId: string, letter: DeadLetterRow | undefined): void {
    const place = letter && this.placeOf(jobId, letter);
    if (place === undefined || letter === undefined) return;
    const key = keyOf(place, letter);
    const letters = this.byPlace.get(key) ?? {
      place,
      isChild: letter.parent !== undefined,
      count: 0,
      ungrouped: 0,
      groups: new Map<string, ErrorGroup>(),
    };
    this.byPlace.set(key, letters);
    if (letter.namespace === undefined) this.earlier.set(jobId, letters.place);
    letters.count++;
    const pattern = errorPattern(letter.error);
    const group = letters.groups.get(pattern) ?? this.addGroup(letters, pattern, letter.error);
    if (group === undefined) return void letters.ungrouped++;
    if (group.normalized !== undefined && group.normalized !== normalizeError(letter.error)) group.normalized = undefined;
    group.endedAtMs.add(letter.endedAtMs);
    addToSample(group, jobId);
  }

  private addGroup({ groups, ungrouped }: PlaceLetters, pattern: string, error: string): ErrorGroup | undefined {
    if (ungrouped > 0 || (this.groups >= limits.errorKindsMax && groups.size >= GROUPS_MIN)) return undefined;
    const group = { pattern, normalized: normalizeError(error), endedAtMs: new SortedNumbers(), sample: [] };
    groups.set(pattern, group);
    this.groups++;
    return group;
  }

  private remove(jobId: string, letter: DeadLetterRow): void {
    const place = letter.namespace === undefined ? this.earlier.get(jobId) : this.placeOf(jobId, letter);
    if (place === undefined) return;
    this.earlier.delete(jobId);
    const letters = this.byPlace.get(keyOf(place, letter)) as PlaceLetters;
    if (--letters.count === 0) this.byPlace.delete(keyOf(place, letter));
    const group = letters.groups.get(errorPattern(letter.error));
    if (group === undefined) return void letters.ungrouped--;
    group.endedAtMs.remove(letter.endedAtMs);
    group.sample = group.sample.filter((id) => id !== jobId);
    if (group.endedAtMs.length > 0) return;
    letters.groups.delete(group.pattern);
    this.groups--;
  }
}

/** Children are counted apart, so that a failure that reached their parent can be shown once. */
function keyOf(place: CountPlace, { parent }: DeadLetterRow): string {
  return `${parent === undefined ? "own" : "child"} ${placeKey(place)}`;
}

/** Keeps the lowest ids. */
function addToSample(group: ErrorGroup, jobId: string): void {
  const { sample } = group;
  if ((sample.length === SAMPLE_MAX && jobId > (sample.at(-1) as string)) || sample.includes(jobId)) return;
  group.sample = [...sample, jobId].sort().slice(0, SAMPLE_MAX);
}

// Decides which errors are alike, so that they can be grouped.

const PATTERN_MAX_CHARS = 200;

/** Masks numbers and ids. HTTP statuses and exit codes are kept. `error_like` selects by this, so it must never mask more. */
export function normalizeError(error: string): string {
  return error.trim().replace(/\b((?:HTTP|exit code) \d+)|[0-9a-f]{8,}|\d+/gi, (_, cause?: string) => cause ?? "#");
}

/** The first alternative that matches wins. Each can begin only at the start of a word, which keeps the search linear. */
const masks: Readonly<Record<string, RegExp>> = {
  url: /(?<![\w+.-])[a-zA-Z][\w+.-]*:\/\/(?:[^\s"'<>]*[^\s"'<>.,:;!?)\]])?/,
  email: /(?<![^\s"<>()[\]{},;:=@])[^\s"<>()[\]{},;:=@]+@[\p{L}\p{N}-]+(?:\.[\p{L}\p{N}-]+)*/u,
  time: /\b\d{4}-\d\d-\d\d(?:[T ]\d\d:\d\d[\d:.]*(?:Z|[+-][\d:]+)?)?/,
  address: /\b\d{1,3}(?:\.\d{1,3}){3}(?::\d+)?\b|(?<![\w:])\[?(?=[\da-f:]*\d)(?:[\da-f]{0,4}:){2,7}[\da-f]{1,4}\]?(?::\d+)?(?![\w:])/,
  // An exit code or an HTTP status says what went wrong.
  cause: /\b(?:exit code|HTTP) \d+/,
  status: /(?:^|: |\b(?:HTTP\/[\d.]+|[Ss]tatus|[Cc]ode|[Ee]rror|with|returned)[ :=]{0,2})[45]\d\d(?![\w-]|\.\d)/,
  // A long word with a digit, like a UUID or a hash, or a random text after a prefix, like cus_NffrFeUfNV.
  id: /(?<![\w-])(?:(?=[\w-]*\d)(?=[\w-]*[A-Za-z])(?!\d+(?:ms|s)\b)[\w-]{8,}|[a-z]+_(?=[a-z]*[A-Z][a-z]*[A-Z])[A-Za-z]{10,}|[a-f]{8,}\b)/,
  n: /\d+(?:[.,]\d+)*/,
};
const names = Object.keys(masks);
const anyMask = new RegExp(names.map((name) => `(${masks[name]?.source})`).join("|"), "gu");

/** Also masks URLs, addresses and times, as in "CRM rejected contact <email>: 422". */
export function errorPattern(error: string): string {
  const masked = error.replace(anyMask, (text, ...groups: unknown[]) => {
    const name = names[groups.findIndex((group) => group !== undefined)];
    return name === "cause" || name === "status" ? text : `<${name}>`;
  });
  return masked.replace(/\s+/g, " ").trim().slice(0, PATTERN_MAX_CHARS).toWellFormed();
}

// Groups dead letters by their errors: from the kept counts where those can tell, and otherwise one by one.

type Letter = {
  readonly jobId: string;
  readonly jobType: string;
  readonly error: string;
  readonly endedAtMs: number;
  readonly isPaused?: boolean;
};
type Group = { -readonly [Name in keyof FailureView]: FailureView[Name] } & { jobs: string[] };

/** Collects dead letters, in id order. `isByType` groups them by type and pattern, instead of by `normalizeError`. */
export class FailureGroups {
  private readonly isByType: boolean;
  private readonly groups = new Map<string, Group>();
  private matching = 0;
  private paused = 0;

  constructor(isByType: boolean) {
    this.isByType = isByType;
  }

  add({ jobId, jobType, error, endedAtMs, isPaused }: Letter): void {
    this.matching++;
    if (isPaused) this.paused++;
    const pattern = this.isByType ? errorPattern(error) : undefined;
    const key = pattern === undefined ? normalizeError(error) : JSON.stringify([jobType, pattern]);
    const kind = pattern === undefined ? undefined : { jobType, pattern, oldestAtMs: endedAtMs };
    const group = this.groups.get(key) ?? { error, count: 0, newestAtMs: 0, jobs: [], ...(kind && { kind }) };
    if (this.groups.size < limits.errorKindsMax) this.groups.set(key, group);
    group.count++;
    group.newestAtMs = Math.max(group.newestAtMs, endedAtMs);
    if (group.kind !== undefined && endedAtMs < group.kind.oldestAtMs) group.kind = { ...group.kind, oldestAtMs: endedAtMs };
    if (group.jobs.length < limits.dependantsNamedMax) group.jobs.push(jobId);
  }

  summary(): FailureSummary {
    const failures = [...this.groups.values()].sort((a, b) => b.count - a.count).slice(0, limits.errorGroupsMax);
    return { matching: this.matching, paused: this.paused, failures };
  }
}

/** The same error in several namespaces or queues. */
type Merged = { readonly jobType: string; readonly parts: ErrorGroup[]; count: number; firstId: string };

/** Returns undefined if the kept groups aren't the ones that were asked for, are too many, or some errors found no room among them. */
export async function keptFailures(
  { state, counts, read }: { readonly state: State; readonly counts: DeadLetterCounts; readonly read: Read },
  selected: () => readonly PlaceLetters[],
  isByType: boolean,
): Promise<Pick<FailureSummary, "failures" | "matching"> | undefined> {
  const before = largestGroups(selected(), isByType);
  if (before === undefined) return undefined;
  await counts.refill(
    read,
    before.flatMap(({ parts }) => parts),
  );
  const places = selected();
  const failures = largestGroups(places, isByType)?.map(({ jobType, parts, count }): FailureView => {
    const jobs = parts.flatMap(({ sample }) => sample).sort();
    const { pattern } = parts[0] as ErrorGroup;
    const times = parts.flatMap(({ endedAtMs }) => [endedAtMs.from(0), endedAtMs.last() ?? 0]).sort((a, b) => a - b);
    return {
      // A sample can run out again while it is refilled.
      error: (jobs[0] === undefined ? undefined : findDeadLetter(state, jobs[0])?.error) ?? pattern,
      count,
      newestAtMs: times.at(-1) as number,
      jobs: jobs.slice(0, limits.dependantsNamedMax),
      ...(isByType && { kind: { jobType, pattern, oldestAtMs: times[0] as number } }),
    };
  });
  return failures && { failures, matching: places.reduce((sum, { count }) => sum + count, 0) };
}

function largestGroups(places: readonly PlaceLetters[], isByType: boolean): Merged[] | undefined {
  if (places.length > limits.mergedPlacesMax) return undefined;
  const merged = new Map<string, Merged>();
  for (const { place, ungrouped, groups } of places) {
    if (ungrouped > 0) return undefined;
    for (const group of groups.values()) {
      const key = isByType ? JSON.stringify([place.jobType, group.pattern]) : group.normalized;
      if (key === undefined) return undefined;
      const [firstId = "~"] = group.sample;
      const known = merged.get(key) ?? { jobType: place.jobType, parts: [], count: 0, firstId };
      merged.set(key, known);
      known.parts.push(group);
      known.count += group.endedAtMs.length;
      if (firstId < known.firstId) known.firstId = firstId;
    }
  }
  return [...merged.values()].sort((a, b) => b.count - a.count || (a.firstId < b.firstId ? -1 : 1)).slice(0, limits.errorGroupsMax);
}
