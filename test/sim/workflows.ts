// Submits random workflows, and signals, wakes, cancels, restarts and redrives them and their children. HTTP workers perform them
// (workflow-face.ts), and a ledger checks them (workflow-ledger.ts). At the end, every run must have finished and left nothing behind.

import assert from "node:assert/strict";
import { utf8Text } from "../../src/base/bytes.ts";
import { supports } from "../../src/base/state-versions.ts";
import { executionId } from "../../src/base/token.ts";
import type { JobSpec } from "../../src/definition/spec.ts";
import { findJob } from "../../src/jobs/apply/applychanges.ts";
import { logOf, waitsOf } from "../../src/jobs/workflows/rules.ts";
import { coldKeys } from "../../src/jobs/tables/cold.ts";
import { decodeDeadLetter } from "../../src/jobs/dead-letters/table.ts";
import { definitionOf } from "../../src/jobs/tables/definitionrows.ts";
import { hasDescendants, type Family } from "../../src/jobs/families/family-table.ts";
import { settingNames } from "../../src/jobs/tables/settings.ts";
import type { Change } from "../../src/jobs/views.ts";
import { at, spec } from "../jobs/machine.ts";
import { checkStepRows, liveSlots } from "../jobs/stepplay.ts";
import type { SimNode } from "./node.ts";
import { demand } from "./oracle.ts";
import type { Reference } from "./reference.ts";
import { WorkflowLedger } from "./workflow-ledger.ts";
import { FLOW_TYPE, TOPIC, drawActions } from "./workflow-programs.ts";
import type { World } from "./world.ts";

const UNFINISHED_MAX = 10;
/** How long the programs go on after the cluster's faults have stopped. With some seeds, few get to run during the faults. */
const AFTERMATH_MS = 15_000;

type LiveRun = { readonly slot: number; readonly jobId: string; readonly executionId: string };

export class Workflows {
  readonly ledger: WorkflowLedger;
  readonly counts = { signalledDeadLetters: 0, blockedCalls: 0 };
  isCalm = false;
  /** Drawn by the first worker. */
  stopsOnFailure: boolean | undefined;
  private stormEndMs = 0;
  private readonly reference: Reference;
  private readonly jobIds: string[] = [];
  /** How often each dead letter was resumed in the calm. */
  private readonly resumed = new Map<string, number>();
  private turns = 0;
  private signals = 0;
  private lastSignal: Change | undefined;

  constructor(reference: Reference) {
    this.reference = reference;
    reference.usesReserve = true;
    this.ledger = new WorkflowLedger(reference.state);
  }

  begin(world: World, nodes: readonly SimNode[], isOver: () => boolean): void {
    if (++this.turns % 10 === 0) this.checkRows();
    if (!isOver()) this.stormEndMs = world.nowMs;
    this.isCalm = world.nowMs > this.stormEndMs + AFTERMATH_MS;
    const up = nodes.filter(({ up: isUp, assembled }) => isUp && assembled !== undefined);
    const changes = !supports(this.reference.state, "workflows") || up.length === 0 ? [] : this.isCalm ? this.help() : [this.next(world)];
    for (const change of changes) if (change) world.pick(up).assembled?.replica.submit(change, undefined, 200, () => undefined);
    world.at(world.between(0, this.isCalm ? 1_000 : 150), () => this.begin(world, nodes, isOver));
  }

  private get runs(): LiveRun[] {
    const { state } = this.reference;
    const own = liveSlots(state).filter((slot) => state.spaceOf(state.live.job[slot] as number).name === FLOW_TYPE);
    return own.map((slot) => ({
      slot,
      jobId: definitionOf(state, state.live.job[slot] as number).jobId,
      executionId: executionId(state.idSpace, state.live.sequence[slot] as number),
    }));
  }

  private get deadIds(): string[] {
    const { rows } = this.reference.rows;
    const keys = [...rows.keys()].filter((key) => key.startsWith(coldKeys.deadLetter("")));
    const own = keys.filter((key) => decodeDeadLetter(rows.get(key) as Uint8Array).namespace === FLOW_TYPE);
    return own.map((key) => key.slice(coldKeys.deadLetter("").length)).sort();
  }

  private waitsOf({ slot }: LiveRun): ReturnType<typeof waitsOf> {
    const log = logOf(this.reference.state, slot);
    return log === undefined ? [] : waitsOf(log);
  }

  private next(world: World): Change | undefined {
    const { state } = this.reference;
    const name = settingNames.namespace(FLOW_TYPE);
    if (state.settings.get(name) === "") return { kind: "set", name, value: { stepRuns: 8, jobsMax: 14 }, what: "quota" };
    const { deadIds, runs } = this;
    if (deadIds.length > 0 && world.chance(0.12)) return this.decide(world, world.pick(deadIds));
    const unfinished = this.jobIds.filter((jobId) => findJob(state, jobId) !== 0);
    if (unfinished.length < UNFINISHED_MAX && world.chance(0.5)) return this.create(world);
    if (unfinished.length > 0 && world.chance(0.1)) return this.signal(world.pick(unfinished), TOPIC);
    if (runs.length === 0) return undefined;
    const run = world.pick(runs);
    const waits = this.waitsOf(run);
    this.counts.blockedCalls += Number(waits.some(({ blocked }) => blocked !== undefined));
    return run.jobId.includes("~") ? undefined : this.disturb(world, run, waits);
  }

  private disturb(world: World, { jobId, executionId: id }: LiveRun, waits: ReturnType<typeof waitsOf>): Change | undefined {
    const { signals } = this.ledger;
    const fate = world.random();
    const isRepeatable = this.lastSignal?.kind === "signal" && !signals.mayStartOver.has(this.lastSignal.jobId);
    if (fate < 0.55) return this.signal(jobId, waits.find(({ topics }) => topics)?.topics?.[0] ?? TOPIC, fate < 0.1 ? id : undefined);
    if (fate < 0.6) return isRepeatable ? this.lastSignal : undefined;
    if (fate < 0.66) return { kind: "cancel", jobId, running: "leave" };
    if (fate < 0.7) return { kind: "cancel_execution", executionId: id };
    const restart = { kind: "trigger", jobId, restart: true, ...(fate < 0.71 && { keepsSignals: true as const }) } as const;
    if (restart.keepsSignals) signals.mayKeepSignals.add(jobId);
    if (fate < 0.72 && !jobId.includes(":")) return signals.mayStartOver.add(jobId) && restart;
    const wait = fate < 0.8 ? waits.find(({ name }) => name !== "forever")?.name : undefined;
    return wait === undefined ? undefined : signals.mayBeWoken.add(`${jobId} ${wait}`) && { kind: "wake", executionId: id, wait };
  }

  private decide(world: World, jobId: string): Change {
    const fate = world.random();
    this.counts.signalledDeadLetters += Number(fate < 0.2);
    if (fate < 0.2) return this.signal(jobId, TOPIC);
    if (fate > 0.4) return this.resume(jobId);
    this.ledger.signals.mayStartOver.add(jobId);
    if (fate < 0.3) return { kind: "redrive", jobId, steps: "fresh", force: true };
    const final = fate < 0.35 && !jobId.includes(":") && supports(this.reference.state, "hooksInTurn");
    return { kind: "cancel", jobId, running: "leave", ...(final && { final }) };
  }

  private resume(jobId: string): Change {
    return { kind: "redrive", jobId, steps: "resume", force: true };
  }

  private signal(jobId: string, topic: string, id?: string, start?: JobSpec): Change {
    const value = String(++this.signals);
    const change = { kind: "signal", jobId, topic, value, id: value, executionId: id, start } as const;
    // Only the same run ignores a repeated id.
    if (start === undefined && !jobId.includes(":")) this.lastSignal = change;
    return change;
  }

  private create(world: World): Change {
    const isOnce = world.chance(0.15);
    const jobId = `${FLOW_TYPE}-${this.jobIds.length}${isOnce ? "once" : ""}`;
    this.jobIds.push(jobId);
    const delivery = isOnce ? "at_most_once" : "at_least_once";
    const policy = { jobType: FLOW_TYPE, namespace: FLOW_TYPE, delivery, timeoutMs: 5_000, hasPayload: true } as const;
    const when = at(this.reference.state.clockMs + world.pick([0, 0, 1_000]));
    const own = spec(when, policy, { namespace: FLOW_TYPE, payload: drawActions(world) });
    return world.chance(0.2) ? this.signal(jobId, TOPIC, undefined, own) : { kind: "create", jobId, spec: own };
  }

  /** Gives every run what it needs to finish, except for the children that only their parent's end should stop. */
  private help(): Change[] {
    const waiting = this.runs.filter((run) => this.waitsOf(run).some(({ topics }) => topics?.[0] === TOPIC));
    const decisions = this.deadIds.map((jobId): Change => {
      const tries = (this.resumed.get(jobId) ?? 0) + 1;
      this.resumed.set(jobId, tries);
      // A failure that a later step follows stays, so such a run fails again.
      return tries < 3 ? this.resume(jobId) : { kind: "cancel", jobId, running: "leave" };
    });
    return [...waiting.map(({ jobId }) => this.signal(jobId, TOPIC)), ...decisions];
  }

  get isIdle(): boolean {
    return this.isCalm && this.runs.length + this.deadIds.length + this.reference.state.families.unattended.size === 0;
  }

  /** Each child and each branch is listed by its parent's family, and no other is. */
  private checkRows(): void {
    const { state } = this.reference;
    const { rows } = this.reference.rows;
    checkStepRows(state, rows);
    const families = [...rows].flatMap(([key, row]) => (/^family\/\w+$/.test(key) ? (JSON.parse(utf8Text(row)) as Family) : []));
    const jobs = [...rows.keys()].flatMap((key) => (key.startsWith(coldKeys.ties) ? Number.parseInt(key.slice(4), 16) : []));
    const tied = jobs.flatMap((job) => (state.ties.has(job, "parent") ? `${state.ties.of(job).parent?.root} ${job}` : []));
    assert.deepEqual(families.flatMap(({ root, children }) => children.map((job) => `${root} ${job}`)).sort(), tied.sort());
    for (const { root, branches, sequence } of families) {
      const below = families.filter((each) => each.parent === root && hasDescendants(each)).map((each) => each.root);
      assert.deepEqual([...branches].sort(), below.sort());
      assert.ok(sequence === 0 || state.steps.find(sequence)?.root === root);
    }
  }

  finished(): void {
    const [run] = this.runs;
    demand(run === undefined, "I56", `${run?.jobId} is left over, and waits for ${run && JSON.stringify(this.waitsOf(run))}`);
    this.ledger.finished();
    this.checkRows();
    // `checkRows` has found an owner for each step log.
    const left = ["mail/", "family/", "tie/", "tend/"].flatMap((prefix) => this.reference.rows.under(prefix));
    demand(left.length === 0, "I56", `${left.length} rows are left behind, such as ${left[0]}`);
  }
}
