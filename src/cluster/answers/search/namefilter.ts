// Keeps a Bloom filter of id prefixes and labels for each part of the job table, so that searches can skip parts with no match. A filter is
// built when a search has to read the part's job definitions anyway. It takes from about ten bytes for sequential ids to 1 KB for random
// ids.
// (N1) A filter never rules out a part that has a match. The filter is valid until a job definition in its part is written.

import { hashText } from "../../../base/checksum.ts";
import { Kept } from "../../../base/kept.ts";
import { traitsFrom, type Traits } from "../../../definition/stored.ts";
import type { Definition } from "../../../jobs/definition.ts";
import type { TableParts } from "../../../jobs/tables/tableparts.ts";
import type { JobFilter } from "../../../jobs/views.ts";
import { labelsIn } from "../../../jobs/views/filters.ts";
import { requiredTexts, storedTexts, type Search, type SearchedTexts } from "../../../jobs/views/searchtext.ts";
import { limits } from "../../../limits.ts";

const TRAIT_KEYS = [Buffer.from('"labels":{'), Buffer.from('"owner":"')];
/** The owner is indexed as a label with this reserved name. */
const OWNER = "@owner";
const PREFIX_LENGTHS = [1, 2, 3, 4, 6, 8, 12, 16] as const;
const BITS_EACH = 12;
const BITS_MAX = 8_192;
/** Each prefix or label sets three bits in the filter, chosen by shifting its hash by these amounts. */
const SHIFTS = [0, 9, 19] as const;

/** A bit set whose size is a power of two. */
type Filter = Uint32Array;

/** Hashes of the prefixes and labels that a job must have. */
export type NameHashes = readonly number[];

/** Builds one part's filter. Add every job in the part before calling `finish`. Pass `texts` if they are already decoded. */
export type FilterBuilder = { add(definition: Definition, texts: SearchedTexts | undefined): void; finish(): void };

abstract class PartFilters<Learned> {
  private readonly parts: TableParts;
  private readonly filters: Learned[] = [];
  /** For each part, its write count when its filter was built, plus 1. If the count has changed since, the filter is outdated. */
  private readonly learnedAt: Float64Array;
  /** Partly built filters, saved for the next page of results to continue. The key is the row where the last page ended. */
  private readonly left = new Kept<number, FilterBuilder>(limits.searchesKeptMax);

  constructor(parts: TableParts) {
    this.parts = parts;
    this.learnedAt = new Float64Array(parts.defined.length);
  }

  protected abstract learning(keep: (filter: Learned) => void): FilterBuilder;

  isKnown(part: number): boolean {
    return this.learnedAt[part] === (this.parts.defined[part] as number) + 1;
  }

  /** Returns undefined if the filter is missing or outdated (N1). */
  protected filterOf(part: number): Learned | undefined {
    return this.isKnown(part) ? this.filters[part] : undefined;
  }

  begin(part: number): FilterBuilder {
    const learnedAt = (this.parts.defined[part] as number) + 1;
    return this.learning((filter) => {
      this.filters[part] = filter;
      this.learnedAt[part] = learnedAt;
    });
  }

  leave(at: number, builder: FilterBuilder): void {
    this.left.add(at, builder);
  }

  /** If an earlier search stopped at this row with a half-built filter, removes that filter from the cache and returns it. */
  goOn(at: number): FilterBuilder | undefined {
    const builder = this.left.get(at);
    this.left.forget(at);
    return builder;
  }
}

export class NameIndex extends PartFilters<Filter> {
  mayHave(part: number, hashes: NameHashes): boolean {
    const filter = this.filterOf(part);
    return filter === undefined || hasAll(filter, hashes);
  }

  protected learning(keep: (filter: Filter) => void): FilterBuilder {
    return new NameFilterBuilder(keep);
  }
}

/** Payloads get a separate filter, so a caller who may not read payloads can't infer their contents from how long a search takes. */
export type TextFilters = { readonly open: Filter; readonly payload: Filter };

export class TextIndex extends PartFilters<TextFilters> {
  mayHave(part: number, hashes: NameHashes, withPayloads: boolean): boolean {
    const filters = this.filterOf(part);
    return filters === undefined || mayContain(filters.open, hashes) || (withPayloads && mayContain(filters.payload, hashes));
  }

  protected learning(keep: (filters: TextFilters) => void): FilterBuilder {
    const [open, payload] = [new TextFilterWriter(), new TextFilterWriter()];
    return {
      add: (definition, texts = storedTexts(definition)) => {
        open.add(texts.open);
        open.add(texts.shown());
        payload.add(texts.payload);
      },
      finish: () => keep({ open: open.finish(), payload: payload.finish() }),
    };
  }
}

class NameFilterBuilder {
  private readonly keep: (filter: Filter) => void;
  private readonly hashes = new Set<number>();
  private idBefore = "";
  private readonly valuesBefore = new Map<string, string>();

  constructor(keep: (filter: Filter) => void) {
    this.keep = keep;
  }

  add(definition: Definition): void {
    const { jobId } = definition;
    // Adjacent ids often share a prefix, which only needs hashing once.
    const isNew = (length: number): boolean => length <= jobId.length && !this.idBefore.startsWith(jobId.slice(0, length));
    for (const length of PREFIX_LENGTHS) if (isNew(length)) this.hashes.add(hashText(jobId.slice(0, length)));
    this.idBefore = jobId;
    const { labels, owner } = traitsOf(definition);
    for (const key in labels) this.addLabel(key, labels[key] as string);
    if (owner) this.addLabel(OWNER, owner);
  }

  private addLabel(key: string, value: string): void {
    const before = this.valuesBefore.get(key);
    if (before === value) return;
    if (before === undefined) this.hashes.add(labelHash(key, undefined));
    this.hashes.add(labelHash(key, value));
    this.valuesBefore.set(key, value);
  }

  finish(): void {
    let bits = 32;
    while (bits < this.hashes.size * BITS_EACH && bits < BITS_MAX) bits *= 2;
    const filter = new Uint32Array(bits >>> 5);
    for (const hash of this.hashes) {
      for (const shift of SHIFTS) {
        const bit = (hash >>> shift) & (bits - 1);
        filter[bit >>> 5] = (filter[bit >>> 5] as number) | (1 << (bit & 31));
      }
    }
    this.keep(filter);
  }
}

/** Returns the hashes that a part's filter must contain for any of its jobs to match. */
export function requiredHashes(filter: JobFilter): NameHashes {
  const { prefix = "", owner } = filter;
  const hashes = PREFIX_LENGTHS.filter((length) => length <= prefix.length).map((length) => hashText(prefix.slice(0, length)));
  if (owner !== undefined) hashes.push(labelHash(OWNER, owner));
  return [...hashes, ...labelsIn(filter).map(({ key, value }) => labelHash(key, value))];
}

/**
 * Quickly checks whether a job may have labels or an owner. A job's JSON omits these fields when they are empty, so it is enough to search
 * the raw text for the field names.
 */
export function mayHaveTraits({ specJson }: Definition): boolean {
  const text = Buffer.from(specJson.buffer, specJson.byteOffset, specJson.byteLength);
  return TRAIT_KEYS.some((key) => text.includes(key));
}

const NO_TRAITS: Traits = { labels: {} };
/** A scan that builds a filter asks twice for each job. */
let lastRead: { readonly definition: Definition; readonly traits: Traits } | undefined;

export function traitsOf(definition: Definition): Traits {
  if (lastRead?.definition !== definition) {
    lastRead = { definition, traits: mayHaveTraits(definition) ? traitsFrom(definition.specJson) : NO_TRAITS };
  }
  return lastRead.traits;
}

/** The leading space keeps labels distinct from id prefixes, which can't contain spaces. */
function labelHash(key: string, value: string | undefined): number {
  return hashText(value === undefined ? ` ${key}` : ` ${key}=${value}`);
}

function hasAll(filter: Filter, hashes: NameHashes): boolean {
  const mask = filter.length * 32 - 1;
  for (const hash of hashes) {
    for (const shift of SHIFTS) {
      const bit = (hash >>> shift) & mask;
      if (((filter[bit >>> 5] as number) & (1 << (bit & 31))) === 0) return false;
    }
  }
  return true;
}

// A Bloom filter for text searches in one part of the job table. It records every substring of one to three characters, and never rules out
// a text that is present. A filter with few bits set is shrunk to save memory.

/** Longer texts aren't indexed, as that would block the event loop. Instead, their filter matches every search. */
const TEXT_MAX_CHARS = 16_384;
/** A filter is shrunk by merging its two halves. We stop if that would leave more than one bit in `SPARSE` set. */
const SPARSE = 8;
const HASH_SHIFT = 16;

/** Hashes the last 1, 2 and 3 characters. The 3-character substring is the most selective, so it is hashed twice. */
function hashInto(hashes: Uint32Array, first: number, second: number, third: number): void {
  const one = Math.imul(third + 1, 0x9e3779b1);
  const two = Math.imul(one ^ (one >>> 15) ^ second, 0x85ebca6b);
  const three = Math.imul(two ^ (two >>> 13) ^ first, 0xc2b2ae35);
  hashes[0] = one >>> HASH_SHIFT;
  hashes[1] = two >>> HASH_SHIFT;
  hashes[2] = three >>> HASH_SHIFT;
  hashes[3] = Math.imul(three ^ (three >>> 16), 0x27d4eb2f) >>> HASH_SHIFT;
}

const scratch = new Uint32Array(4);

/** Returns the hashes to look for when searching for `text`. If a filter lacks any of them, the text isn't there. */
export function textHashes(text: string): number[] {
  const hashes = new Set<number>();
  for (let at = 0; at < text.length; at++) {
    hashInto(scratch, text.charCodeAt(at - 2), text.charCodeAt(at - 1), text.charCodeAt(at));
    for (const hash of scratch.subarray(0, at < 2 ? at + 1 : scratch.length)) hashes.add(hash);
  }
  return [...hashes];
}

export function searchHashes(search: Search): number[] {
  return requiredTexts(search).flatMap(textHashes);
}

export function mayContain(filter: Uint32Array, hashes: readonly number[]): boolean {
  const mask = filter.length - 1;
  for (const hash of hashes) if (((filter[(hash >>> 5) & mask] as number) & (1 << (hash & 31))) === 0) return false;
  return true;
}

export class TextFilterWriter {
  private readonly words = new Uint32Array(limits.searchFilterMaxBytes / Uint32Array.BYTES_PER_ELEMENT);

  add(text: string): void {
    const { words } = this;
    if (text.length > TEXT_MAX_CHARS) return void words.fill(0xffff_ffff);
    const mask = words.length - 1;
    for (let at = 0, first = 0, second = 0; at < text.length; at++) {
      const third = text.charCodeAt(at);
      hashInto(scratch, first, second, third);
      for (let each = 0; each < 4; each++) {
        const hash = scratch[each] as number;
        const word = (hash >>> 5) & mask;
        words[word] = (words[word] as number) | (1 << (hash & 31));
      }
      first = second;
      second = third;
    }
  }

  finish(): Uint32Array {
    const { words } = this;
    let set = 0;
    for (const word of words) for (let rest = word | 0; rest !== 0; rest &= rest - 1) set++;
    let { length } = words;
    while (length > 1 && set * SPARSE <= (length / 2) * 32) {
      length /= 2;
      for (let at = 0; at < length; at++) words[at] = (words[at] as number) | (words[at + length] as number);
    }
    return words.slice(0, length);
  }
}
