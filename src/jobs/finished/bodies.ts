// The body of a finished job: what is kept of it in files, outside the replicated state (H34). Rows name a body by its place, a number that
// is the same on every replica. Where a node stores that place, and whether it has it yet, is its own business (storage/bodies.ts).

import { hashText } from "../../base/checksum.ts";
import { memoized } from "../../base/kept.ts";
import { DEFAULT_QUEUE, type SpecSettings } from "../../definition/spec.ts";
import type { ByteWriter } from "../../base/bytes.ts";
import type { Ranges } from "../../base/ranges.ts";
import type { EarlyRemoval } from "./space.ts";

/** A place is a segment's number times this, plus an index within that segment. Segments are numbered from 1, so 0 is no place. */
export const SEGMENT_PLACES = 2 ** 20;

export function segmentOf(place: number): number {
  return Math.floor(place / SEGMENT_PLACES);
}

export function firstPlaceOf(segment: number): number {
  return segment * SEGMENT_PLACES;
}

export type Body = {
  readonly jobId: string;
  /** What the index finds it by. */
  readonly terms: readonly number[];
  /** The encoded definition. It is empty if the state has the definition, or if it was removed. */
  readonly definition: Uint8Array;
  /** The encoded details of the job's last run, such as its result (about.ts). Often empty. An index entry may have a trace here. */
  readonly details: Uint8Array;
};

/** Why a finished job's payload and result are gone. */
export type Removal = "expired" | "erased" | "lost";

/** All that apply may do with bodies. It never reads them, because a replica may lack some. */
export interface BodySink {
  append(place: number, body: Body): void;
  dropSegment(segment: number): void;
}

export interface BodyReader {
  readonly hasHoles: boolean;
  /** Returns undefined if this node lacks the body, and then fetches it ahead of others. */
  body(place: number): Body | undefined;
  /** The places in a segment whose bodies have a term, in order. Returns undefined if this node lacks a part of the segment. */
  placesWith(segment: number, term: number): ArrayLike<number> | undefined;
}

const NO_BYTES = new Uint8Array(0);

/** A body that only puts a job into the index. */
export function indexEntry(jobId: string, terms: readonly number[]): Body {
  return { jobId, terms, definition: NO_BYTES, details: NO_BYTES };
}

const OPENING_BRACE = 0x7b;

/** Whether it has a job's definition or a run's values (H52). A run's are JSON, while a trace has only digests. */
export function hasData({ definition, details }: Body): boolean {
  return definition.length > 0 || details[0] === OPENING_BRACE;
}

/** Terms are stored in files, so their hashes can never change. Two terms with one hash cost a look at a job, never a wrong answer. */
export function termOf(field: "namespace" | "type" | "queue" | "owner" | "label" | "trace", value: string): number {
  return hashText(`${field} ${value}`);
}

const TERMS_KEPT = 256;
const namespaceTerm = memoized(TERMS_KEPT, (name) => termOf("namespace", name));
const typeTerm = memoized(TERMS_KEPT, (name) => termOf("type", name));
const labelTerm = memoized(TERMS_KEPT, (key) => termOf("label", key));

/** The terms that a job's row can confirm. The default queue has none, because nearly every job would have it. */
export function rowTerms({ namespace, class: { jobType, queue = DEFAULT_QUEUE } }: SpecSettings): number[] {
  const terms = [namespaceTerm(namespace), typeTerm(jobType)];
  if (queue !== DEFAULT_QUEUE) terms.push(termOf("queue", queue));
  return terms;
}

/** The terms that only a job's whole definition can confirm. They are added to `terms`. */
export function traitTerms({ labels, owner }: SpecSettings, terms: number[] = []): number[] {
  if (owner !== undefined) terms.push(termOf("owner", owner));
  for (const key in labels) terms.push(labelTerm(key), termOf("label", `${key}=${labels[key]}`));
  return terms;
}

/** Holds the bodies of a state that has no disk. */
export class MemoryBodies implements BodySink, BodyReader {
  readonly hasHoles: boolean = false;
  readonly bodies: Map<number, Body>;

  constructor(bodies: Iterable<[number, Body]> = []) {
    this.bodies = new Map(bodies);
  }

  append(place: number, body: Body): void {
    this.bodies.set(place, body);
  }

  dropSegment(segment: number): void {
    for (const place of this.bodies.keys()) if (segmentOf(place) === segment) this.bodies.delete(place);
  }

  body(place: number): Body | undefined {
    return this.bodies.get(place);
  }

  placesWith(segment: number, term: number): number[] {
    const places: number[] = [];
    for (let place = firstPlaceOf(segment); this.bodies.has(place); place++)
      if (this.bodies.get(place)?.terms.includes(term)) places.push(place);
    return places;
  }
}

// The commands that move, drop and give up the bodies of finished jobs (H34). finished/apply-bodies.ts has what they do.

type Keyed = { readonly key: { readonly scope: string; readonly bodyHash: string } | undefined };

export type BodyCommand =
  /** Counts some more finished jobs (migrations/recount.ts). */
  | { readonly kind: "recount" }
  /** Drops these segments, if they have expired. */
  | { readonly kind: "dropBodies"; readonly segments: readonly number[] }
  | ({ readonly kind: "freeSpace"; readonly freeing: EarlyRemoval } & Keyed)
  /** Gives these finished jobs of earlier state versions their places. */
  | { readonly kind: "moveBodies"; readonly jobIds: readonly string[] }
  /** Takes a job's previous revision back into the state, because its segment is about to expire. */
  | { readonly kind: "carryBody"; readonly jobId: string; readonly place: number; readonly definition: Uint8Array }
  | ({ readonly kind: "giveUpBodies"; readonly ranges: Ranges } & Keyed)
  /** Gives up these history records, as well as the bodies. */
  | ({ readonly kind: "giveUpHistory"; readonly ranges: Ranges; readonly records: Ranges } & Keyed);

const kinds: ReadonlySet<string> = new Set<BodyCommand["kind"]>([
  "recount",
  "dropBodies",
  "freeSpace",
  "moveBodies",
  "carryBody",
  "giveUpBodies",
  "giveUpHistory",
]);

export function givingUp({ ranges, records }: { readonly ranges: Ranges; readonly records?: Ranges }, key: Keyed["key"]): BodyCommand {
  return records === undefined ? { kind: "giveUpBodies", key, ranges } : { kind: "giveUpHistory", key, ranges, records };
}

export function isOfBodies(command: { readonly kind: string }): command is BodyCommand {
  return kinds.has(command.kind);
}

/** The key of a keyed command has been written already. */
export function encodeBodyCommand(out: ByteWriter, command: BodyCommand): void {
  if (command.kind === "recount") return;
  if (command.kind === "dropBodies") return out.string(JSON.stringify(command.segments));
  if (command.kind === "freeSpace") return out.string(JSON.stringify(command.freeing));
  if (command.kind === "moveBodies") return out.string(JSON.stringify(command.jobIds));
  if (command.kind === "giveUpHistory") out.string(JSON.stringify(command.records));
  if (command.kind === "giveUpBodies" || command.kind === "giveUpHistory") return out.string(JSON.stringify(command.ranges));
  out.string(command.jobId);
  out.f64(command.place);
  out.bytes(command.definition);
}
