// Owns: roughly, what the jobs of each part of the table are called and how they are labelled, so that a search by prefix or label passes
// over the parts in which none can fit. Learned from definitions that a search reads anyway (tablesearch.ts): who never
// searches pays nothing.
// (N1) It says "no" only where that is sure. What it says of a part holds until a definition is written there (tableparts.ts).
// - Each part has a Bloom filter of the beginnings of its ids and of its labels, as large as there are different ones: some ten bytes
//   where ids count on, a kilobyte where each is unlike all others. A search for a text learns other filters (textfilter.ts).

import { hashText } from "../../../base/checksum.ts";
import { Kept } from "../../../base/kept.ts";
import { specOf, type Definition } from "../../../jobs/definition.ts";
import type { TableParts } from "../../../jobs/tables/tableparts.ts";
import type { JobFilter } from "../../../jobs/views.ts";
import { storedTexts, type SearchedTexts } from "../../../jobs/views/searchtext.ts";
import { limits } from "../../../limits.ts";
import { mayContain, TextFilterWriter } from "./textfilter.ts";

const TRAIT_KEYS = [Buffer.from('"labels":{'), Buffer.from('"owner":"')];
/** The owner is learned like a label with this name, which no label can have. */
const OWNER = "@owner";
/** Beginnings of ids that are told apart. */
const LENGTHS = [1, 2, 3, 4, 6, 8, 12, 16] as const;
const BITS_EACH = 12;
const BITS_MAX = 8_192;
/** Each text sets three bits, chosen by parts of its hash. */
const SHIFTS = [0, 9, 19] as const;

/** A number of bits that is a power of two. */
type Filter = Uint32Array;

/** Texts that a job must have, as hashes. */
export type NameHashes = readonly number[];

/** Learns one part, of which every job must be added before it is finished. `texts` are the job's, if the search has them at hand. */
export type Learning = { add(definition: Definition, texts: SearchedTexts | undefined): void; finish(): void };

/** One filter for each part that a search has read whole. */
abstract class LearnedParts<Learned> {
  private readonly parts: TableParts;
  private readonly filters: Learned[] = [];
  /** By part: how often definitions were written there when its names were learned, plus one. */
  private readonly learnedAt: Float64Array;
  /** By row: what pages ended in the midst of, for those that go on from there. */
  private readonly left = new Kept<number, Learning>(limits.searchesKeptMax);

  constructor(parts: TableParts) {
    this.parts = parts;
    this.learnedAt = new Float64Array(parts.defined.length);
  }

  protected abstract learning(keep: (filter: Learned) => void): Learning;

  isKnown(part: number): boolean {
    return this.learnedAt[part] === (this.parts.defined[part] as number) + 1;
  }

  /** (N1) */
  protected filterOf(part: number): Learned | undefined {
    return this.isKnown(part) ? this.filters[part] : undefined;
  }

  begin(part: number): Learning {
    const learnedAt = (this.parts.defined[part] as number) + 1;
    return this.learning((filter) => {
      this.filters[part] = filter;
      this.learnedAt[part] = learnedAt;
    });
  }

  leave(at: number, learning: Learning): void {
    this.left.add(at, learning);
  }

  /** What was left at this row, for one who goes on with it. */
  goOn(at: number): Learning | undefined {
    const learning = this.left.get(at);
    this.left.forget(at);
    return learning;
  }
}

export class NamedParts extends LearnedParts<Filter> {
  mayHave(part: number, hashes: NameHashes): boolean {
    const filter = this.filterOf(part);
    return filter === undefined || hasAll(filter, hashes);
  }

  protected learning(keep: (filter: Filter) => void): Learning {
    return new NameLearning(keep);
  }
}

/** Payloads have a filter of their own, so that they don't even change how long a search takes for a caller who may see none. */
export type TextFilters = { readonly open: Filter; readonly payload: Filter };

export class TextParts extends LearnedParts<TextFilters> {
  mayHave(part: number, hashes: NameHashes, withPayloads: boolean): boolean {
    const filters = this.filterOf(part);
    return filters === undefined || mayContain(filters.open, hashes) || (withPayloads && mayContain(filters.payload, hashes));
  }

  protected learning(keep: (filters: TextFilters) => void): Learning {
    const [open, payload] = [new TextFilterWriter(), new TextFilterWriter()];
    return {
      add: (definition, texts = storedTexts(definition)) => {
        open.add(texts.open);
        payload.add(texts.payload);
      },
      finish: () => keep({ open: open.finish(), payload: payload.finish() }),
    };
  }
}

class NameLearning {
  private readonly keep: (filter: Filter) => void;
  private readonly hashes = new Set<number>();
  private idBefore = "";

  constructor(keep: (filter: Filter) => void) {
    this.keep = keep;
  }

  add(definition: Definition): void {
    const { jobId } = definition;
    // Ids that stand together often begin alike.
    const isNew = (length: number): boolean => length <= jobId.length && !this.idBefore.startsWith(jobId.slice(0, length));
    for (const length of LENGTHS) if (isNew(length)) this.hashes.add(hashText(jobId.slice(0, length)));
    this.idBefore = jobId;
    if (!mayHaveTraits(definition)) return;
    const { labels, owner } = specOf(definition);
    for (const [key, value] of Object.entries(owner ? { ...labels, [OWNER]: owner } : labels)) {
      this.hashes.add(labelHash(key, undefined));
      this.hashes.add(labelHash(key, value));
    }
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

/** What the filter of a part must have for a job of it to have this beginning and this label. */
export function hashesOf({ prefix = "", label, owner }: JobFilter): NameHashes {
  const hashes = LENGTHS.filter((length) => length <= prefix.length).map((length) => hashText(prefix.slice(0, length)));
  if (owner !== undefined) hashes.push(labelHash(OWNER, owner));
  return label === undefined ? hashes : [...hashes, labelHash(label.key, label.value)];
}

/** Whether a job may have labels or an owner, without reading its whole spec: one that has none says nothing of them. */
export function mayHaveTraits({ specJson }: Definition): boolean {
  const text = Buffer.from(specJson.buffer, specJson.byteOffset, specJson.byteLength);
  return TRAIT_KEYS.some((key) => text.includes(key));
}

/** No id has a space in it, so it is never taken for the beginning of one. */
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
