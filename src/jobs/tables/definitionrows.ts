// Owns: where the definitions of jobs in the table are stored: a cold row each, by number and version, or a block of the first versions of
// consecutive numbers, for jobs that were made together. What a definition holds is definition.ts's.
// (D1) A job's flag says that its first version is in a block; the block of a number follows from the number. It goes with the last job
//      of it that needs it: until then it also holds definitions that nobody needs any more.
// (D2) What is needed of a block never changes, so one that was read lately is kept by its number: each of its jobs needs it when it
//      ends, and jobs that were made together often end together, though seldom one behind the other.
// (D3) More is kept of one-shots during a peak, which reads their blocks in no order. They go when their jobs are archived.
// (D4) A one-shot's first version stays decoded from its first start until its row changes, or other such jobs need the room.
// A row of a database costs about 10 us in all, most of it for the row, not for its bytes: jobs that come by the hundred thousand share it.

import { ByteReader, ByteWriter } from "../../base/bytes.ts";
import { PawlError } from "../../base/errors.ts";
import { limits } from "../../limits.ts";
import { coldKeys } from "./cold.ts";
import type { ColdRows } from "./cold.ts";
import { decodeDefinition, encodeDefinition, HeldDefinition } from "../definition.ts";
import type { Definition } from "../definition.ts";
import { jobFlags } from "./jobtable.ts";
import type { JobTable } from "./jobtable.ts";
import type { Kept } from "../../base/kept.ts";

/** Jobs in a block: its first number is a multiple of this. */
export const BLOCK_JOBS = 16;
const FIRST_VERSION = 1;
const FORMAT = 1;
const BLOCK_HEADER_BYTES = 15;
/** Of a job in a block: its id and its spec. */
const FIELDS = 2;

/** What the jobs of one command have in common. */
export type Origin = { readonly uid: number; readonly createdAtMs: number };

/** A block as it is read: where each of its jobs begins is looked for once. */
export class Block {
  /** What it counts as among those that are kept (D3). */
  readonly weight: number;
  private readonly input: ByteReader;
  private readonly uid: number;
  private readonly createdAtMs: number;
  private readonly begins = new Uint32Array(BLOCK_JOBS);

  constructor(bytes: Uint8Array, isOfPeak = false) {
    const input = (this.input = new ByteReader(bytes));
    input.u8();
    this.weight = bytes.length / (isOfPeak ? limits.oneShotBlocksKeptTimes : 1);
    this.uid = input.u48();
    this.createdAtMs = input.f64();
    for (let place = 0; place < BLOCK_JOBS; place++) {
      this.begins[place] = input.at;
      for (let fields = 0; fields < FIELDS; fields++) input.skip(input.u32());
    }
  }

  definition(place: number): Definition {
    const { input } = this;
    input.at = this.begins[place] as number;
    return { uid: this.uid, createdAtMs: this.createdAtMs, jobId: input.string(), specJson: input.bytes() };
  }
}

/** Of the state, what definitions are stored in. */
export type Definitions = {
  readonly jobs: JobTable;
  readonly cold: ColdRows;
  readonly blocks: Kept<number, Block>;
  readonly heldDefinitions: Kept<number, HeldDefinition>;
};

/** The definition of a version of a job, undefined when it is not stored. */
export function findDefinition(state: Definitions, job: number, version: number): Definition | undefined {
  if (version !== FIRST_VERSION || !state.jobs.has(job, jobFlags.inBlock)) {
    return (version === FIRST_VERSION ? state.heldDefinitions.get(job) : undefined) ?? readDefinition(state, job, version);
  }
  return findBlock(state, job)?.definition(job % BLOCK_JOBS);
}

/** (D4) */
function readDefinition({ cold, jobs, heldDefinitions }: Definitions, job: number, version: number): Definition | undefined {
  const stored = cold.get(coldKeys.definition(job, version));
  if (stored === undefined) return undefined;
  const definition = decodeDefinition(stored);
  const isRunningOnce = version === FIRST_VERSION && jobs.liveCount[job] !== 0 && jobs.has(job, jobFlags.oneShot);
  if (!isRunningOnce || definition.past !== undefined) return definition;
  const held = new HeldDefinition(definition, stored);
  heldDefinitions.add(job, held);
  return held;
}

/** (D2) */
function findBlock(state: Definitions, job: number): Block | undefined {
  const number = blockOf(job);
  const kept = state.blocks.get(number);
  if (kept !== undefined) return kept;
  const stored = state.cold.get(coldKeys.definitionBlock(number), "once");
  if (stored === undefined) return undefined;
  const block = new Block(stored, state.jobs.pool.parkedCount > 0 && state.jobs.has(job, jobFlags.oneShot));
  state.blocks.add(number, block);
  return block;
}

/** The job's definition won't be needed soon. */
export function uncacheDefinition({ blocks }: Definitions, job: number): void {
  blocks.forget(blockOf(job));
}

/** The newest definition of a job in the table. */
export function definitionOf(state: Definitions, job: number): Definition {
  const definition = findDefinition(state, job, state.jobs.revision[job] as number);
  if (!definition) throw new PawlError("quarantined", `definition of job ${job} is missing; resynchronize this node`);
  return definition;
}

/** Reads the newest definitions of many jobs, one behind the other, within one turn. It keeps no more than the last block in memory. */
export class DefinitionWalk {
  private readonly state: Definitions;
  private number = -1;
  private block: Block | undefined;

  constructor(state: Definitions) {
    this.state = state;
  }

  of(job: number): Definition {
    const { jobs } = this.state;
    const version = jobs.revision[job] as number;
    const isInBlock = version === FIRST_VERSION && jobs.has(job, jobFlags.inBlock);
    const definition = isInBlock ? this.blockAt(blockOf(job))?.definition(job % BLOCK_JOBS) : this.alone(job, version);
    return definition ?? definitionOf(this.state, job);
  }

  private alone(job: number, version: number): Definition | undefined {
    const stored = this.state.cold.get(coldKeys.definition(job, version), "once");
    return stored && decodeDefinition(stored);
  }

  private blockAt(number: number): Block | undefined {
    if (number === this.number) return this.block;
    const stored = this.state.cold.get(coldKeys.definitionBlock(number), "once");
    this.number = number;
    return (this.block = stored && new Block(stored));
  }
}

/** A version that is not there yet. */
export function addDefinition(state: Definitions, job: number, version: number, definition: Definition): void {
  state.jobs.parts.wrote(job);
  state.heldDefinitions.forget(job);
  state.cold.add(coldKeys.definition(job, version), encodeDefinition(definition));
}

/**
 * Stores the first versions of the BLOCK_JOBS jobs from `first` on. `bodies`: of each its id and its spec, as `string` and `bytes`, in as
 * many pieces as they come in.
 */
export function addBlock(state: Definitions, first: number, { uid, createdAtMs }: Origin, bodies: readonly Uint8Array[]): void {
  const out = new ByteWriter(bodies.reduce((sum, body) => sum + body.length, BLOCK_HEADER_BYTES));
  out.u8(FORMAT);
  out.u48(uid);
  out.f64(createdAtMs);
  for (const body of bodies) out.raw(body);
  for (let job = first; job < first + BLOCK_JOBS; job++) state.jobs.flags[job] = (state.jobs.flags[job] as number) | jobFlags.inBlock;
  state.jobs.parts.wrote(first);
  state.cold.add(coldKeys.definitionBlock(blockOf(first)), out.take());
}

/** Removes what is stored of a version. */
export function dropDefinition(state: Definitions, job: number, version: number): void {
  const { jobs, cold } = state;
  state.heldDefinitions.forget(job);
  if (version !== FIRST_VERSION || !jobs.has(job, jobFlags.inBlock)) return cold.del(coldKeys.definition(job, version));
  jobs.flags[job] = (jobs.flags[job] as number) & ~jobFlags.inBlock;
  jobs.rows.touch(job);
  if (hasBlock(state, job)) return;
  state.blocks.forget(blockOf(job));
  cold.del(coldKeys.definitionBlock(blockOf(job)));
}

/** Whether the block of this job's number is stored. */
export function hasBlock({ jobs }: Definitions, job: number): boolean {
  const first = job - (job % BLOCK_JOBS);
  for (let other = first; other < first + BLOCK_JOBS; other++) if (jobs.has(other, jobFlags.inBlock)) return true;
  return false;
}

/** Takes all jobs that have left it out of a block (H50). */
export function scrubBlock(state: Definitions, key: string): void {
  const stored = state.cold.get(key, "once");
  const scrubbed = stored && withoutDeparted(state, key, stored);
  if (scrubbed !== undefined) state.cold.put(key, scrubbed);
}

/** The row of a block without the specs of those chosen jobs that have left it (D1). Returns undefined if it has none of them. */
export function withoutDeparted(
  { jobs }: Definitions, key: string, row: Uint8Array, isChosen: (jobId: string) => boolean = () => true,
): Uint8Array | undefined {
  const first = Number.parseInt(key.slice(coldKeys.definitionBlocks.length), 16) * BLOCK_JOBS;
  const [block, out] = [new Block(row), new ByteWriter(row.length)];
  out.raw(row.subarray(0, BLOCK_HEADER_BYTES));
  for (let place = 0; place < BLOCK_JOBS; place++) {
    const { jobId, specJson } = block.definition(place);
    out.string(jobId);
    out.bytes(jobs.has(first + place, jobFlags.inBlock) || specJson.length === 0 || !isChosen(jobId) ? specJson : specJson.subarray(0, 0));
  }
  return out.length === row.length ? undefined : out.take();
}

export function blockOf(job: number): number {
  return Math.floor(job / BLOCK_JOBS);
}
