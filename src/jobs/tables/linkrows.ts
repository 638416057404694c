// Owns: the rows of links.ts and their stored forms. A row without run numbers keeps the form of state version 2.

import { ByteReader, ByteWriter } from "../../base/bytes.ts";
import { unnumbered, type DueSpan, type End } from "../spans.ts";

/** One job that another one runs after. */
export type Edge = {
  /** Its number; 0 once no further end of it can come. */
  upstream: number;
  /** An index into `countingEnds`. */
  readonly on: number;
  /** The ends that count and that no run has used, oldest first. Only a join keeps more than one. */
  ends: readonly End[];
};

/** Where a job stands in its chain. */
export type Chain = {
  /** The job at which all its paths begin, as "uid id"; "" if they begin at several, which makes the job a first job itself. */
  readonly first: string;
  /** One bit for each of `countingEnds` that some path asks of the first job. */
  readonly asks: number;
  /** The newest run of the first job that it has used ends for. */
  done: number;
  /** What its newest run was for. */
  last: DueSpan;
  /** The oldest run that it has skipped since then; 0 for none. */
  skippedFrom: number;
};

/** A job that runs after others. Those from before version 3 get their `chain` when it is first needed. */
export type FollowerRow = { readonly edges: readonly Edge[]; chain: Chain | undefined };

/** How far the followers of a job know of its ends: the first of them is being told, from the follower with this number on. */
export type Telling = { from: number; readonly ends: End[]; isStored: boolean };

export const noEnds: readonly End[] = [];

const PLAIN = 1;
const NUMBERED = 2;
const scratch = new ByteWriter(1_024);

export function encodeFollower({ edges, chain }: FollowerRow): Uint8Array {
  scratch.u8(chain === undefined ? PLAIN : NUMBERED);
  if (chain !== undefined) {
    scratch.string(chain.first);
    scratch.u8(chain.asks);
    for (const run of [chain.done, chain.last.from, chain.last.to, chain.skippedFrom]) scratch.u48(run);
  }
  for (const { upstream, on, ends } of edges) {
    scratch.u32(upstream);
    if (chain === undefined) {
      scratch.u8(on | ((ends[0]?.ending ?? 0) << 4));
      scratch.u48(ends[0]?.ordinal ?? 0);
    } else {
      scratch.u8(on | (ends.length << 4));
      for (const end of ends) writeEnd(end, NUMBERED);
    }
  }
  return scratch.copy();
}

export function decodeFollower(value: Uint8Array): FollowerRow {
  const input = new ByteReader(value);
  const form = input.u8();
  const chain = form === PLAIN ? undefined : readChain(input);
  const edges: Edge[] = [];
  while (input.left > 0) {
    const upstream = input.u32();
    const bits = input.u8();
    const ends =
      form === PLAIN
        ? [{ ordinal: input.u48(), ending: bits >>> 4, ...unnumbered }].filter(({ ordinal }) => ordinal !== 0)
        : Array.from({ length: bits >>> 4 }, () => readEnd(input, form));
    edges.push({ upstream, on: bits & 15, ends: ends.length === 0 ? noEnds : ends });
  }
  return { edges, chain };
}

export function encodeTelling({ from, ends }: Telling): Uint8Array {
  const form = ends.some(({ to }) => to !== 0) ? NUMBERED : PLAIN;
  scratch.u8(form);
  scratch.u32(from);
  for (const end of ends) writeEnd(end, form);
  return scratch.copy();
}

export function decodeTelling(value: Uint8Array): Telling {
  const input = new ByteReader(value);
  const form = input.u8();
  const from = input.u32();
  const ends: End[] = [];
  while (input.left > 0) ends.push(readEnd(input, form));
  return { from, ends, isStored: true };
}

function writeEnd({ ordinal, ending, from, to }: End, form: number): void {
  scratch.u48(ordinal);
  scratch.u8(ending);
  if (form === PLAIN) return;
  scratch.u48(from);
  scratch.u48(to);
}

function readEnd(input: ByteReader, form: number): End {
  return { ordinal: input.u48(), ending: input.u8(), ...(form === PLAIN ? unnumbered : readSpan(input)) };
}

function readChain(input: ByteReader): Chain {
  return { first: input.string(), asks: input.u8(), done: input.u48(), last: readSpan(input), skippedFrom: input.u48() };
}

function readSpan(input: ByteReader): DueSpan {
  return { from: input.u48(), to: input.u48() };
}
