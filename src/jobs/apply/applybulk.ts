// Owns: what a batch of new jobs does to the rows: each of its jobs as applychanges.ts would make it alone, the texts that they share
// looked up once. Its jobs stand in consecutive numbers, so that their definitions can be stored together (definitionrows.ts).
// (B1) A job that is refused is refused alone; what was done of the others is durable with the entry.

import { ByteReader } from "../../base/bytes.ts";
import { calendarProblem } from "../schedules/apply-calendars.ts";
import { copier, endIfPassed, findJob, notAnInstant } from "./applychanges.ts";
import { hashText } from "../../base/checksum.ts";
import { Bulk, mayReplace } from "../bulk.ts";
import { isSeriesText, splitText, untimedIn, parseClass } from "../../definition/stored.ts";
import { BLOCK_JOBS, definitionOf, addBlock, addDefinition } from "../tables/definitionrows.ts";
import type { Origin } from "../tables/definitionrows.ts";
import { forgetEnded, makeRoom, findEnded, storedEnded } from "../tables/endedrows.ts";
import type { Interned } from "../tables/interned.ts";
import { fillRow, isTaken, quotaProblem, roomFor, tableIsFull, identityProblem, typeProblem } from "./newjob.ts";
import { limitRuns } from "../schedules/run-counts.ts";
import { tie, tieProblem } from "../chains/linking.ts";
import type { ExistingJob, RefusedJob, Reply } from "../reply.ts";
import type { State } from "../state.ts";
import { firstCopyProblem, parentProblem, runsOnEveryNode } from "../every-node/rules.ts";
import { assignParts, classParts, scheduleParts } from "../policies.ts";
import type { PolicyParts } from "../policies.ts";
import { setHold } from "./holding.ts";
import { applyUpserts } from "./upsert.ts";
import { decodeDefinition, settingsOf } from "../definition.ts";
import type { ClassSpec } from "../../definition/spec.ts";
import { supports } from "../../base/state-versions.ts";

export function applyCreateMany(state: State, body: ByteReader, index: number): Reply {
  const bulk = new Bulk(body.bytes());
  const reply = mayReplace(bulk.mode) ? applyUpserts(state, bulk, index) : createAll(state, bulk, index);
  if (reply.kind === "done") updateHolds(state, bulk, reply);
  return reply;
}

/** A refused job keeps whatever hold it has, because the id may belong to another namespace. */
function updateHolds(state: State, bulk: Bulk, { refused = [], existing = [] }: Extract<Reply, { kind: "done" }>): void {
  if (bulk.mode?.hold === true) {
    const refusedAt = new Set(refused.map(({ at }) => at));
    for (let at = 0; at < bulk.count; at++) if (!refusedAt.has(at)) setHold(state, findJob(state, bulk.jobId(at)), true);
  } else if (state.holds.jobs.size > 0) for (const { at } of existing) setHold(state, findJob(state, bulk.jobId(at)), false);
}

function createAll(state: State, bulk: Bulk, index: number): Reply {
  const maker = new Maker(state, bulk, { uid: index, createdAtMs: state.clockMs });
  const done = { kind: "done", status: "submitted", jobId: undefined, sequence: undefined, index, refused: maker.run() } as const;
  const mayChange = supports(state, "begunJobsKeepIds") && done.refused.some(({ code }) => code === "conflict");
  if (mayChange && done.refused.length === bulk.count) return { ...done, isVoid: true };
  return bulk.mode === undefined ? done : { ...done, existing: maker.kept };
}

/** A cancelled attempt has yet to decide whether the id is taken. */
function isUndecided(taken: Reply): boolean {
  return taken.kind === "refused" && taken.code === "conflict";
}

type Untimed = NonNullable<ReturnType<typeof untimedIn>>;

class Maker {
  readonly kept: ExistingJob[] = [];
  /** The classes of a batch that declares its types. */
  private readonly declared: readonly ClassSpec[] | undefined;
  private readonly state: State;
  private readonly bulk: Bulk;
  private readonly origin: Origin;
  private readonly texts: readonly ReturnType<typeof splitText>[];
  private readonly schedules: Shared;
  private readonly classes: Shared;
  /** Numbers that were given, in ascending order, and the place of each in the batch. */
  private readonly numbers: number[] = [];
  private readonly places: number[] = [];
  private asked = 0;
  /** Those that run on every node; undefined if no class of the batch does. */
  private readonly parents: number[] | undefined;
  /** What makes those due that have no due times of their own; by the place of their schedules, and of each that was made. */
  private readonly untimed = new Map<number, Untimed | undefined>();
  private readonly tied: [number, Untimed][] = [];
  private readonly found = new Map<string, readonly [job: number, generation: number]>();
  private readonly ahead = { edges: 0, followers: new Map<number, number>() };

  constructor(state: State, bulk: Bulk, origin: Origin) {
    this.state = state;
    this.bulk = bulk;
    this.origin = origin;
    this.declared = bulk.mode?.declaresType ? bulk.classes.map(parseClass) : undefined;
    this.texts = bulk.schedules.map(splitText);
    this.schedules = new Shared(state, state.schedules, this.texts.map(({ shared }) => scheduleParts(state, shared)));
    this.classes = new Shared(state, state.classes, bulk.classes.map((text) => classParts(state, text)));
    this.parents = bulk.classes.some(runsOnEveryNode) ? [] : undefined;
  }

  run(): readonly RefusedJob[] {
    const refusals: RefusedJob[] = [];
    makeRoom(this.state, this.bulk.count);
    for (let i = 0; i < this.bulk.count; i++) {
      const reply = this.make(i);
      if (reply?.kind === "refused") refusals.push({ at: i, code: reply.code, name: reply.name, values: reply.values });
    }
    this.storeDefinitions();
    for (const [job, when] of this.tied) tie(this.state, job, when, this.find);
    for (const job of this.parents ?? []) copier.spread(this.state, job);
    if (this.bulk.schedules.some(isSeriesText)) for (const job of this.numbers) endIfPassed(this.state, job);
    return refusals;
  }

  /** The refusal, if there is one. */
  private make(i: number): Reply | undefined {
    const { state, bulk } = this;
    const { jobs } = state;
    const idHash = bulk.idHash(i);
    this.asked = i;
    const dueMs = bulk.dueMs(i);
    const found = jobs.ids.find(idHash, this.isAsked);
    // The text of an id is made only for what needs it. A new id is looked up once, and is "" from then on.
    const text = found !== 0 || state.endedJobs > 0 ? bulk.jobId(i) : "";
    const jobId = found !== 0 || (text !== "" && storedEnded(state, text) !== undefined) ? text : "";
    const when = this.whenOf(i);
    const taken = jobId === "" ? undefined : isTaken(state, found, jobId);
    if (taken) return bulk.mode === undefined || isUndecided(taken) ? taken : this.keep(i, found, jobId);
    const problem =
      (this.declared && typeProblem(state, this.declared[bulk.class(i)] as ClassSpec)) ??
      notAnInstant(dueMs) ??
      quotaProblem(state, bulk.classes[bulk.class(i)] as string) ??
      this.roomForTexts(i) ??
      calendarProblem(state, bulk.scheduleText(i), bulk.isPaused(i) || dueMs !== 0) ??
      (when && tieProblem(state, bulk.jobId(i), when, this.find, this.ahead)) ??
      (this.parents && parentProblem(state, bulk.classes[bulk.class(i)] as string, bulk.body(i).length, 0, this.parents.length)) ??
      tableIsFull(state) ??
      (this.parents && firstCopyProblem(state, bulk.classes[bulk.class(i)] as string, 2));
    if (problem) return problem;
    const job = jobs.pool.take();
    if (jobId !== "") forgetEnded(state, jobId);
    const schedule = when === undefined ? bulk.schedule(i) : 0;
    fillRow(state, job, {
      idHash,
      dueMs,
      oneShot: schedule === 0 && when === undefined,
      paused: bulk.isPaused(i),
      class: this.classes.acquire(bulk.class(i), job),
      schedule: schedule === 0 ? 0 : this.schedules.acquire(schedule - 1, job),
    });
    if (schedule !== 0) limitRuns(state, job, this.texts[schedule - 1]?.runsMax);
    this.numbers.push(job);
    this.places.push(i);
    if (this.parents && state.classOf(job).spec.everyNode === true) this.parents.push(job);
    // The next one is counted with it; those before a job need their definitions.
    if (when?.kind === "alert") tie(state, job, when, this.find);
    else if (when !== undefined) this.tieLater(job, when);
    return undefined;
  }

  private keep(at: number, found: number, jobId: string): Reply | undefined {
    const { state, bulk } = this;
    const place = this.places[this.numbers.indexOf(found)];
    const ended = found === 0 ? findEnded(state, jobId) : undefined;
    const spec =
      place === undefined ? settingsOf(ended ? decodeDefinition(ended.definition) : definitionOf(state, found)) : bulk.settings(place);
    const problem = identityProblem(jobId, spec, bulk.settings(at));
    if (problem !== undefined) return problem;
    state.kept++;
    return void this.kept.push({ at, status: "kept", afterMs: 0, ordinal: 0 });
  }

  private tieLater(job: number, when: Extract<Untimed, { kind: "after" }>): void {
    const { ahead } = this;
    this.tied.push([job, when]);
    ahead.edges += when.upstreams.length;
    for (const { jobId } of when.upstreams) {
      const upstream = this.find(jobId);
      ahead.followers.set(upstream, (ahead.followers.get(upstream) ?? 0) + 1);
    }
  }

  /** Of a job that others make due. */
  private whenOf(i: number): Untimed | undefined {
    const schedule = this.bulk.schedule(i);
    if (schedule === 0) return undefined;
    if (!this.untimed.has(schedule)) this.untimed.set(schedule, untimedIn(this.bulk.schedules[schedule - 1] as string));
    return this.untimed.get(schedule);
  }

  /** Also among those of the batch, of which thousands may run after the same one. */
  private readonly find = (jobId: string): number => {
    const { jobs } = this.state;
    const [known = 0, generation] = this.found.get(jobId) ?? [];
    if (jobs.pool.has(known) && jobs.generation[known] === generation) return known;
    const job = jobs.ids.find(hashText(jobId), (each) => {
      if (!jobs.pool.has(each)) return false;
      const place = this.places[this.numbers.indexOf(each)];
      return (place === undefined ? definitionOf(this.state, each).jobId : this.bulk.jobId(place)) === jobId;
    });
    if (job !== 0) this.found.set(jobId, [job, jobs.generation[job] as number]);
    return job;
  };

  /** One function for all jobs of a batch. Definitions of this batch are not stored yet. */
  private readonly isAsked = (job: number): boolean => {
    const place = this.places[this.numbers.indexOf(job)];
    const jobId = place === undefined ? definitionOf(this.state, job).jobId : this.bulk.jobId(place);
    return jobId === this.bulk.jobId(this.asked);
  };

  private roomForTexts(i: number): Reply | undefined {
    const schedule = this.whenOf(i) === undefined ? this.bulk.schedule(i) : 0;
    return roomFor(this.state, this.classes.fits(this.bulk.class(i)), schedule === 0 || this.schedules.fits(schedule - 1));
  }

  /** In blocks where the numbers fill one, else one by one. */
  private storeDefinitions(): void {
    const { state, numbers, places, bulk, origin } = this;
    for (let at = 0; at < numbers.length; ) {
      const job = numbers[at] as number;
      if (job % BLOCK_JOBS === 0 && numbers[at + BLOCK_JOBS - 1] === job + BLOCK_JOBS - 1) {
        addBlock(state, job, origin, bulk.bodies(places, at, at + BLOCK_JOBS));
        at += BLOCK_JOBS;
        continue;
      }
      const input = new ByteReader(bulk.body(places[at] as number));
      addDefinition(state, job, 1, { ...origin, jobId: input.string(), specJson: input.bytes() });
      at++;
    }
  }
}

type Texts = Pick<Interned<unknown>, "fits" | "again" | "acquire">;

/** Texts of a batch and their references, each looked up once. */
class Shared {
  private readonly state: State;
  private readonly interned: Texts;
  private readonly texts: readonly PolicyParts[];
  /** 0 while the text was not acquired by a job of this batch. */
  private readonly refs: Uint32Array;

  constructor(state: State, interned: Texts, texts: readonly PolicyParts[]) {
    this.state = state;
    this.interned = interned;
    this.texts = texts;
    this.refs = new Uint32Array(texts.length);
  }

  fits(place: number): boolean {
    return this.refs[place] !== 0 || this.interned.fits((this.texts[place] as PolicyParts).shared);
  }

  acquire(place: number, job: number): number {
    const parts = this.texts[place] as PolicyParts;
    assignParts(this.state, job, parts);
    const known = this.refs[place] as number;
    if (known !== 0) {
      this.interned.again(known);
      return known;
    }
    const ref = this.interned.acquire(parts.shared);
    this.refs[place] = ref;
    return ref;
  }
}
