// Owns: which jobs searches by prefix, label or text found, so that who asks the same again reads the definitions of what is shown,
// and no others. How the table is looked through is tablesearch.ts's; what parts of it can have is namefilter.ts's.
// (F1) What is kept of a part holds until a definition is written there (tableparts.ts). Whether a job still fits by its columns, or is
//      there at all, is looked at each time.
// (F2) A part is kept from its first row on, as far as a search came: one whose page was full stops in the midst of it.
// (F3) A job that contains "repo" contains "rep", so a search starts from what one for a part of its text found, if all else is equal.

import { Kept } from "../../../base/kept.ts";
import { PART_ROWS, partOf, type TableParts } from "../../../jobs/tables/tableparts.ts";
import type { JobFilter } from "../../../jobs/views.ts";
import { isWithin, searchOf, type Search as Text } from "../../../jobs/views/searchtext.ts";
import { limits } from "../../../limits.ts";

/** Of one part: the jobs that are named so among its rows before `upTo`. */
export type Seen = { readonly jobs: readonly number[]; readonly upTo: number };
type Noted = { readonly part: number; readonly jobs: number[]; upTo: number; readonly writes: number };

/** `scope` is everything that a search asks for besides its text. */
type Search = { readonly number: number; readonly scope: string; readonly text: Text; readonly empty: Uint32Array };

export class FoundNames {
  private readonly parts: TableParts;
  /** The one that was used last is at the end. */
  private readonly searches: Search[] = [];
  private readonly noted = new Kept<string, Noted>(limits.searchPartsKeptMax);
  private made = 0;

  constructor(parts: TableParts) {
    this.parts = parts;
  }

  by({ prefix = "", label, owner, search, byWords, payloadsIn, namespaces, jobType, queue }: JobFilter): FoundJobs {
    const { searches } = this;
    const text = searchOf({ search, byWords });
    const ofText = search === undefined ? [] : [payloadsIn, namespaces, jobType, queue];
    const scope = JSON.stringify([prefix, label?.key, label?.value, owner, ...ofText]);
    // (F3)
    const within = searches.filter((each) => each.scope === scope && isWithin(text, each.text));
    const rankOf = (each: Search): number => (isWithin(each.text, text) ? Number.MAX_SAFE_INTEGER : each.text.terms.join().length);
    const [longest, next] = within.sort((a, b) => rankOf(b) - rankOf(a));
    const isKept = longest !== undefined && isWithin(longest.text, text);
    const own = isKept ? longest : { number: this.made++, scope, text, empty: longest?.empty.slice() ?? this.nothingKnown() };
    if (isKept) searches.splice(searches.indexOf(own), 1);
    if (searches.push(own) > limits.searchesKeptMax) searches.shift();
    return new FoundJobs(own, (isKept ? next : longest)?.number, this.parts, this.noted);
  }

  private nothingKnown(): Uint32Array {
    return new Uint32Array(this.parts.defined.length);
  }
}

/** What one search found, by all who made it. */
export class FoundJobs {
  private readonly number: number;
  /** Of a search for a part of this one's text (F3). */
  private readonly broader: number | undefined;
  private readonly parts: TableParts;
  /** By part in which there is none: how often definitions were written there when that was found, plus one. */
  private readonly empty: Uint32Array;
  private readonly noted: Kept<string, Noted>;
  /** What was looked at last. */
  private last: Noted | undefined;

  constructor({ number, empty }: Search, broader: number | undefined, parts: TableParts, noted: Kept<string, Noted>) {
    this.number = number;
    this.broader = broader;
    this.parts = parts;
    this.empty = empty;
    this.noted = noted;
  }

  /** The first row from `from` on whose part may have one; `end` if there is none before it. */
  skip(from: number, end: number): number {
    const { empty } = this;
    const { defined } = this.parts;
    let part = partOf(from);
    if (empty[part] !== (defined[part] as number) + 1) return from;
    const last = partOf(end - 1);
    while (part <= last && empty[part] === (defined[part] as number) + 1) part++;
    return Math.min(part * PART_ROWS, end);
  }

  /** (F1) */
  in(part: number, search: number = this.number): Seen | undefined {
    const noted = this.noted.get(this.keyOf(part, search));
    return noted?.writes === this.parts.defined[part] ? noted : undefined;
  }

  /** What a broader search found in a part: no other job before `upTo` can match (F3). */
  candidatesIn(part: number): Seen | undefined {
    return this.broader === undefined ? undefined : this.in(part, this.broader);
  }

  none(part: number): void {
    this.empty[part] = (this.parts.defined[part] as number) + 1;
  }

  /** The rows in [from, to), of one part, were looked at: none is named so, but the last one if `isLast`. (F2) */
  looked(from: number, to: number, isLast: boolean): void {
    const part = partOf(from);
    if (this.last?.part !== part || this.last.upTo !== from) this.last = this.begun(part, from);
    const noted = this.last;
    if (noted === undefined || noted.writes !== this.parts.defined[part]) return;
    noted.upTo = to;
    if (isLast) noted.jobs.push(to - 1);
    if (noted.jobs.length > 0 || partOf(to) === part) return;
    this.none(part);
    this.noted.forget(this.keyOf(part));
  }

  private begun(part: number, from: number): Noted | undefined {
    const known = this.noted.get(this.keyOf(part));
    if (known?.upTo === from && known.writes === this.parts.defined[part]) return known;
    if (from !== Math.max(1, part * PART_ROWS)) return undefined;
    const noted = { part, jobs: [], upTo: from, writes: this.parts.defined[part] as number };
    this.noted.add(this.keyOf(part), noted);
    return noted?.writes === this.parts.defined[part] ? noted : undefined;
  }

  private keyOf(part: number, search: number = this.number): string {
    return `${part} ${search}`;
  }
}
