// Counts dead letters by namespace, type, queue and error (H42). The first query reads them all, in id order. From then on, the state
// reports each change.

import type { State } from "../../../jobs/state.ts";
import { coldKeys } from "../../../jobs/tables/cold.ts";
import { placeKey, type CountPlace } from "../../../jobs/places.ts";
import { decodeDeadLetter, findDeadLetter, type DeadLetterRow } from "../../../jobs/tables/deadletters.ts";
import { SortedNumbers } from "../../../jobs/tables/sortednumbers.ts";
import { DEFAULT_QUEUE } from "../../../definition/spec.ts";
import { limits } from "../../../limits.ts";
import { findSpec } from "../namespaces/visibility.ts";
import type { Read } from "../slices.ts";
import type { ColdPages } from "../stores.ts";
import { errorPattern, normalizeError } from "./error-patterns.ts";

const PREFIX = coldKeys.deadLetters;
const END = `${PREFIX}\u{10ffff}`;
/** More ids are kept than shown, so that a few can leave before others must be looked for. */
const SAMPLE_MAX = 2 * limits.dependantsNamedMax;
/** Every place can have this many groups, however many the others have. */
const GROUPS_MIN = 10;

export type ErrorGroup = {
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
