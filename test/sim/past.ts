// Finishes, erases and drops jobs while files are damaged, a disk is replaced and a member joins (H35, H48, H49, H52).
// I90  A member reads a job's own payload, or refuses, unless the job was erased, dropped or has expired.
// I91  Once a member has confirmed a wipe, the erased text is never on its disk again. Once the erasure has ended, it is on no member's.
// I92  After the faults, every erasure ends, and no file keeps a dropped body. All else equals the reference (ending.ts).
// I98  A member reads a filed result as its job returned it, or refuses, unless it was erased, dropped or has expired.
// I99  A dead letter's definition is in the state, and each filed result has a row that leads to it, so that it can be removed.

import { PawlError } from "../../src/base/errors.ts";
import { orElse } from "../../src/base/values.ts";
import { spaceView } from "../../src/cluster/bodies/drop-plan.ts";
import { rangeAt } from "../../src/base/ranges.ts";
import { decodeAbout, ownPlaces } from "../../src/jobs/about.ts";
import { hasData, segmentOf, type MemoryBodies } from "../../src/jobs/finished/bodies.ts";
import { BulkWriter } from "../../src/jobs/bulk.ts";
import { coldKeys, lastNumberIn } from "../../src/jobs/tables/cold.ts";
import { BLOCK_JOBS, definitionOf } from "../../src/jobs/tables/definitionrows.ts";
import { extrasOf } from "../../src/jobs/views/abouts.ts";
import { specOf } from "../../src/jobs/definition.ts";
import { findEnded } from "../../src/jobs/tables/endedrows.ts";
import type { Change } from "../../src/jobs/views.ts";
import { removalOf, unlessMissing, wholeDefinition } from "../../src/jobs/views/bodies.ts";
import { DAY_MS } from "../../src/base/duration.ts";
import { PackedFrame } from "../../src/storage/bodies/bodyframe.ts";
import { at, spec } from "../jobs/machine.ts";
import { mayLose } from "./faults/fault.ts";
import { damageFile } from "./faults/rot.ts";
import { ROOM_MIN, type SimNode } from "./node.ts";
import { demand } from "./oracle.ts";
import type { Simulation } from "./run.ts";

const payloadOf = (jobId: string): string => `<data of ${jobId}>`;
const resultOf = (jobId: string): string => JSON.stringify(payloadOf(jobId).padEnd(80));

export class Past {
  filedReads = 0;
  private readonly simulation: Simulation;
  /** Its files are spared, so that a copy of everything is left. */
  private readonly keeper: SimNode;
  private readonly jobIds: string[] = [];
  /** The entry that erased each job. */
  private readonly erased = new Map<string, number>();

  constructor(simulation: Simulation) {
    const { world, nodes, stormMs } = simulation;
    this.simulation = simulation;
    this.keeper = world.pick(nodes);
    for (const node of nodes) node.filingMs = 1_500;
    simulation.face.resultOf = (sequence) => {
      const { state } = simulation.judge.reference;
      const slot = state.live.find(sequence);
      const jobId = slot === 0 ? "" : definitionOf(state, state.live.job[slot] as number).jobId;
      return jobId.startsWith("past-") ? resultOf(jobId) : "";
    };
    this.every(250, () => this.enqueue());
    this.every(9_000, () => this.enqueueBlock());
    this.every(3_000, () => this.submit(world.pick(nodes), { kind: "grow", jobs: ROOM_MIN }));
    this.every(world.pick([1_000, 4_000]), () => this.ask((node) => this.erasure(node)));
    this.every(world.pick([4_000, 15_000]), () => this.ask((node) => this.drop(node)));
    this.every(world.pick([150, 700]), () => this.damage());
    this.every(10_000, () => this.loseDisk());
    world.at(world.between(0.1, 0.7) * stormMs, () => this.join(simulation.newcomer()));
    world.at(1_000, () => this.watch());
  }

  private every(meanMs: number, act: () => void): void {
    const { world } = this.simulation;
    world.at(world.between(0.2, 1.8) * meanMs, () => {
      if (!this.simulation.storming) return;
      act();
      this.every(meanMs, act);
    });
  }

  private submit(node: SimNode, change: Change): void {
    node.assembled?.replica.submit(change, undefined, 200, (outcome) => {
      if (!(outcome instanceof PawlError)) this.simulation.note(change.kind);
      else
        this.simulation.guard(() =>
          demand(outcome.code !== "disk_full" || change.kind.startsWith("create"), "I92", `${change.kind} got a 507`),
        );
    });
  }

  private enqueue(): void {
    const { world, nodes } = this.simulation;
    const jobId = `past-${this.jobIds.length}`;
    this.jobIds.push(jobId);
    const keep = world.chance(0.2) ? { keep: { completedMs: 8_000, failedMs: 8_000 } } : {};
    const upstreams = [{ jobId: this.jobIds.at(-2) ?? "", on: "completion" } as const];
    const kind = world.pick(["one-off", "one-off", "dependent", "summary"]);
    const schedule = kind === "one-off" ? at(Math.floor(world.wallMs) + world.pick([0, 500])) : ({ kind: "after", upstreams } as const);
    const labels = { user: jobId, ...(kind === "summary" && { "pawl-group": "hash" }) };
    const own = spec(schedule, { hasPayload: true }, { payload: payloadOf(jobId), labels, keepsResult: !("keep" in keep), ...keep });
    this.submit(world.pick(nodes), { kind: "create", jobId, spec: own });
  }

  /** A few of its jobs wait, so that a low disk has the block rewritten around them (H49h). */
  private enqueueBlock(): void {
    const { world, nodes } = this.simulation;
    const writer = new BulkWriter();
    for (let place = 0; place < 2 * BLOCK_JOBS; place++) {
      const jobId = `past-${this.jobIds.length}`;
      this.jobIds.push(jobId);
      const schedule = at(Math.floor(world.wallMs) + (place % 8 === 0 ? 10_000 : 0));
      writer.add(jobId, spec(schedule, { hasPayload: true }, { payload: payloadOf(jobId), keepsResult: true }));
    }
    this.submit(world.pick(nodes), { kind: "create_many", batch: writer.take() });
  }

  /** A member may refuse to plan, or die meanwhile. */
  private ask(plan: (node: SimNode) => Promise<Change | undefined>): void {
    const { simulation } = this;
    const node = simulation.world.pick(simulation.nodes);
    const { assembled } = node;
    if (assembled === undefined) return;
    const failed = (error: Error): void => {
      const isExpected = error instanceof PawlError || node.assembled !== assembled || node.isPowerless(error);
      simulation.guard(() => demand(isExpected, "I90", String(error.stack)));
    };
    plan(node).then((change) => change && this.submit(node, change), failed);
    simulation.world.promised();
  }

  private async erasure(node: SimNode): Promise<Change | undefined> {
    const { world, judge } = this.simulation;
    const ended = this.jobIds.filter((jobId) => findEnded(judge.reference.state, jobId) !== undefined && !this.erased.has(jobId));
    const jobIds = ended.slice(-20).filter(() => world.chance(0.15));
    const { answer } = await node.ask({ kind: "erasure_plans", jobIds }, "stale");
    const jobs = answer.kind === "erasure_plans" ? answer.plans.flatMap((plan) => plan.jobs) : [];
    return jobs.length === 0 ? undefined : { kind: "erase", jobs, isUrgent: true };
  }

  private async drop({ assembled }: SimNode): Promise<Change | undefined> {
    const { world } = this.simulation;
    const throughDay = Math.floor(world.wallMs / DAY_MS) - world.pick([0, 0, 1]);
    const ranges = (assembled && (await spaceView(assembled, throughDay)).plan?.ranges) ?? [];
    return ranges.length === 0 ? undefined : { kind: "free_space", freeing: { what: "bodies", throughDay, ranges } };
  }

  /** A running member whose files hold nothing that the keeper's last checkpoint lacks. */
  private victim(): SimNode | undefined {
    const { world, nodes } = this.simulation;
    const node = world.pick(nodes.filter((each) => each !== this.keeper));
    const [kept, own] = [this.keeper.assembled, node.assembled];
    if (kept === undefined || own === undefined || kept.checkpointer.index < own.checkpointer.index) return undefined;
    return kept.history.missing === 0 && kept.history.bodies.durable.missing.length === 0 ? node : undefined;
  }

  private damage(): void {
    const { simulation } = this;
    const node = this.victim();
    if (node === undefined) return;
    if (simulation.world.chance(0.05)) simulation.crash(node);
    const what = damageFile(simulation.world, node);
    if (what !== undefined) simulation.note(what, node);
  }

  private loseDisk(): void {
    const { simulation } = this;
    const node = this.victim();
    if (node === undefined || !mayLose(simulation, node)) return;
    simulation.note("lost its disk", node);
    node.damaged = node.lost = true;
    simulation.crash(node);
    simulation.operator.repair(node);
  }

  private join(node: SimNode): void {
    const { members, operator, world } = this.simulation;
    if (members.has(node.id)) return this.simulation.note("joined", node);
    node.wanted = true;
    operator.ask({ kind: "add", member: { id: node.id, peer: `${node.id}:1`, api: `${node.id}:2` }, as: "voter" });
    world.at(2_000, () => this.join(node));
  }

  private watch(): void {
    const { world, nodes, judge, storming } = this.simulation;
    const { erasures } = judge.reference.state;
    for (const { index, jobIds } of erasures.rows.values())
      for (const jobId of jobIds) if (!this.erased.has(jobId)) this.erased.set(jobId, index);
    const node = world.pick(nodes);
    node.observe(() =>
      this.simulation.guard(() =>
        this.check(
          node,
          this.jobIds.filter(() => world.chance(0.05)),
        ),
      ),
    );
    world.at(storming || erasures.size > 0 ? 150 : 1_000, () => this.watch());
  }

  private check(node: SimNode, jobIds: readonly string[]): void {
    const { replica } = node.assembled ?? {};
    if (replica === undefined) return;
    const { state } = this.simulation.judge.reference;
    for (const jobId of jobIds) {
      const [own, newest] = [findEnded(replica.state, jobId), findEnded(state, jobId)];
      const read = own && unlessMissing(() => wholeDefinition(replica.state, own));
      if (read === undefined || read === "missing" || newest === undefined) continue;
      const isRight = read.removal === undefined ? specOf(read).payload === payloadOf(jobId) : removalOf(state, newest) !== undefined;
      demand(isRight, "I90", `${node.id} reads ${jobId} as ${read.removal ?? "another job"}`);
    }
    this.checkFiled(node, new Set(jobIds));
    const isWiped = (index: number): boolean => {
      const erasure = state.erasures.rows.get(index);
      return erasure === undefined || (erasure.wipeIndex !== 0 && erasure.wipeIndex <= replica.bodies.erasing.wipedIndex);
    };
    const wiped = new Set([...this.erased].flatMap(([jobId, index]) => (isWiped(index) ? jobId : [])));
    for (const [jobId, name] of wiped.size === 0 ? [] : payloadsOn(node))
      demand(!wiped.has(jobId), "I91", `${node.id} has the erased ${jobId} in ${name}`);
  }

  private checkFiled({ id, assembled }: SimNode, jobIds: ReadonlySet<string>): void {
    const { state, rows } = this.simulation.judge.reference;
    const named = new Set<number>();
    for (const key of rows.under(coldKeys.abouts)) {
      const about = decodeAbout(rows.get(key) as Uint8Array);
      const [sequence, jobId = ""] = [lastNumberIn(key), about.filed?.[2]];
      for (const place of ownPlaces(about)) named.add(place);
      const own = assembled?.replica.state;
      if (own === undefined || !jobIds.has(jobId) || findEnded(own, jobId) === undefined) continue;
      const read = unlessMissing(() => extrasOf(own, sequence)?.result);
      const isRemoved = read === undefined && extrasOf(state, sequence)?.removal !== undefined;
      demand(read === "missing" || read === resultOf(jobId) || isRemoved, "I98", `${id} reads the result of ${jobId} as ${read}`);
      if (read === resultOf(jobId)) this.filedReads++;
    }
    for (const [place, body] of (state.bodies as MemoryBodies).bodies) {
      const { day = 0, dropped, isExtra } = state.segments.get(segmentOf(place)) ?? {};
      const isKept = isExtra && day >= state.historyFromDay && !rangeAt(dropped?.ranges ?? [], place) && !state.erasures.hasPlace(place);
      if (isKept && hasData(body) && body.definition.length === 0)
        demand(named.has(place), "I99", `no row leads to a run of ${body.jobId}`);
    }
    for (const key of rows.under(coldKeys.deadLetters))
      demand(findEnded(state, key.slice(coldKeys.deadLetters.length))?.outline === undefined, "I99", `${key} has lost its definition`);
  }

  finished(): void {
    const { nodes, judge } = this.simulation;
    const { state } = judge.reference;
    demand(state.erasures.size === 0, "I92", "an erasure hasn't ended");
    for (const node of nodes) {
      this.check(node, this.jobIds);
      for (const [jobId, name] of payloadsOn(node)) {
        const ended = name.startsWith("bodies/") ? findEnded(state, jobId) : undefined;
        // The file of a `keep` that has just ended goes with the next checkpoint.
        const isDropped = ended !== undefined && ended.outline?.body === ended.place && removalOf(state, ended) !== undefined;
        demand(!isDropped, "I92", `${node.id} has the dropped ${jobId} in ${name}`);
      }
    }
  }
}

/** The jobs whose payloads are on a disk, each with the name of its file or database. */
function payloadsOn({ storage }: SimNode): [jobId: string, name: string][] {
  const files = [...storage.files].map(([name, { data, length }]) => {
    const bytes = Buffer.from(data.subarray(0, length));
    return { name, parts: name.startsWith("bodies/") ? definitionsIn(bytes) : [bytes] };
  });
  const stores = [...storage.stores].map(([name, store]) => ({ name, parts: store.keys().map((key) => store.get(key) as Uint8Array) }));
  return [...files, ...stores].flatMap(({ name, parts }) => {
    const text = Buffer.concat(parts).toString("latin1");
    return Array.from(text.matchAll(/<data of (past-\d+)>/g), ([, jobId = ""]): [string, string] => [jobId, name]);
  });
}

/** Also finds the frames behind a damaged one. */
function definitionsIn(file: Buffer): Uint8Array[] {
  const definitions: Uint8Array[] = [];
  for (let from = file.indexOf("PWB1"); from >= 0; from = file.indexOf("PWB1", from + 1)) {
    const bodies = orElse(() => new PackedFrame(file.subarray(from), (what) => new PawlError("invalid", what)).bodies, []);
    definitions.push(...bodies.flatMap(({ definition, details }) => [definition, details]));
  }
  return definitions;
}
