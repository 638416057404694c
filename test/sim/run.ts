// Owns: one simulated run from a seed: a cluster, the faults that the seed has drawn, its callers, its judge; then the faults stop and
// everything must settle (ending.ts). The same seed gives the same run, bit for bit.

import { messageOf, PawlError } from "../../src/base/errors.ts";
import { settingNames } from "../../src/jobs/tables/settings.ts";
import type { Change } from "../../src/jobs/views.ts";
import { limits } from "../../src/limits.ts";
import { entryKinds } from "../../src/raft/wire.ts";
import { Callers } from "./callers.ts";
import { drawGraph, playChain } from "./chaingraph.ts";
import { ChainJudge } from "./chainjudge.ts";
import { settle } from "./ending.ts";
import type { FaceWeather, StartSeen } from "./face.ts";
import { edgeFaults } from "./faults/edge.ts";
import type { Fault, Field } from "./faults/fault.ts";
import { menu } from "./faults/menu.ts";
import { History } from "./history.ts";
import { Judge } from "./judge.ts";
import { Network } from "./network.ts";
import type { Memberships } from "./memberships.ts";
import { OFFER, SimNode } from "./node.ts";
import { Operator } from "./operator.ts";
import { LargeValues } from "./large-values.ts";
import { Overruns } from "./overruns.ts";
import { SimKubernetes } from "./pods.ts";
import { Readers } from "./readers.ts";
import { Remotes } from "./remotes.ts";
import { Sockets } from "./sockets.ts";
import type { Exit } from "./sockets.ts";
import { seeded } from "../../src/testing/clock.ts";
import { StepPrograms } from "./steps.ts";
import { Workflows } from "./workflows.ts";
import { World } from "./world.ts";
import { EveryNode } from "./everynode.ts";
import { CallCopies } from "./call-copies.ts";
import { Conversions } from "./conversions.ts";
import { Hooks } from "./hooks.ts";
import { SeriesLedger } from "./series.ts";
import { Upserts } from "./upserts.ts";
import { Actions } from "./actions.ts";
import { Families } from "./families.ts";

export type RunResult = {
  readonly seed: number;
  readonly simulatedMs: number;
  readonly steps: number;
  readonly entries: number;
  readonly starts: number;
  /** Attempts that went on from a checkpoint. */
  readonly checkpoints: number;
  /** Runs of jobs after several others in a drawn graph. */
  readonly joinRuns: number;
  readonly occurrences: number;
  /** Of them, such as came due while nobody was there. */
  readonly missed: number;
  readonly changes: number;
  readonly reads: number;
  readonly faults: Readonly<Record<string, number>>;
  /** A number over all that happened, in order. */
  readonly trace: number;
};

export type RunOptions = {
  readonly seed: number;
  readonly stormMs?: number;
  /** Names of classes of faults; drawn if absent. */
  readonly faults?: readonly string[];
  readonly nodes?: number;
  /** One node on a small machine, with the faults of its owner's power and clock, and no others. */
  readonly edge?: boolean;
  /** How many workers that are no members; drawn if absent. */
  readonly attached?: number;
  /** How many HTTP workers; none if absent. */
  readonly calling?: number;
  /** Whether jobs run on every node; by default in half of the seeds that have drawn workers. */
  readonly everyNode?: boolean;
  /** Jobs that are converted to run on every node and back (conversions.ts). */
  readonly conversions?: boolean;
  /** Jobs that are set with `if_exists` (upserts.ts). */
  readonly upserts?: boolean;
  /** Recurrence rules, `before` and `expires`, and edits to them (series.ts). */
  readonly series?: boolean;
  /** Calls that are sent more than once (call-copies.ts). */
  readonly callCopies?: boolean;
  /** Jobs whose attached workers declare different hooks (hooks.ts). */
  readonly hooks?: boolean;
  /** Groups that are woken, cancelled and summarized again (actions.ts). */
  readonly actions?: boolean;
  /** Programs of steps and sleeps, which the HTTP workers run instead of other jobs (steps.ts). */
  readonly steps?: boolean;
  /** The same with workflows (workflows.ts). */
  readonly workflows?: boolean;
  /** Bulk actions on those workflows (families.ts). */
  readonly families?: boolean;
  /** The attached workers form a Kubernetes pool, and run only container jobs (pods.ts). */
  readonly pods?: boolean;
  /** The workers run only handlers that ignore their timeout (overruns.ts). */
  readonly overruns?: boolean;
  /** The workers run only jobs that return large results (large-values.ts). */
  readonly largeValues?: boolean;
  /** Those workers declare their type as at most once. */
  readonly declaresOnce?: boolean;
  readonly trace?: (line: string) => void;
};

/** Turns of promises that an open needs at most, as long as it does not wait for the disk. */
const OPEN_TURNS = 5000;
/** By src/cluster/frames.ts. */
const SNAPSHOT_FRAME = "s";
/** By src/raft/wire.ts. */
const PRE_VOTE = 0;
const EXITS: readonly Exit[] = ["killed", "killed", "killed behind a proxy", "vanished"];
const ATTACHED_SHARE = 0.25;
const CHAIN_SHARE = 0.3;
const CHAIN_JOBS_MAX = 7;
const STORM_MS = 20_000;

/** Some seeds have workers that are no members. By numbers of its own: the others are what they are without them. */
function attachedIn({ seed, faults, edge }: RunOptions): number {
  if (edge) return 0;
  const random = seeded(seed ^ 0x5bd1e995);
  return faults === undefined && random() < ATTACHED_SHARE ? 1 + Math.floor(3 * random()) : 0;
}

export class Simulation implements Field {
  readonly world: World;
  readonly network: Network;
  readonly sockets: Sockets;
  readonly nodes: SimNode[] = [];
  readonly judge: Judge;
  readonly operator: Operator;
  votersMin: number;
  readonly callers: Callers;
  readonly readers: Readers;
  readonly remotes: Remotes;
  readonly history = new History();
  readonly face: FaceWeather = { failRate: 0.15, slowRate: 0.1, slowMs: 6000, hangMs: 100 };
  readonly counts = new Map<string, number>();
  storming = true;
  /** Whether a play expects a node to end with this error. */
  mayEnd: (error: Error) => boolean = () => false;
  readonly stormMs: number;
  readonly isEdge: boolean;
  private readonly seed: number;
  private readonly faults: readonly Fault[];
  private readonly trace: ((line: string) => void) | undefined;
  private readonly writeWatches: Parameters<Field["onWrite"]>[0][] = [];
  private readonly snapshotWatches: Parameters<Field["onSnapshot"]>[0][] = [];
  private readonly answerWatches: Parameters<Field["onAcknowledged"]>[0][] = [];
  private readonly downWatches: Parameters<Field["onDown"]>[0][] = [];
  private steps = 0;
  private hash = 0;
  private failure: Error | undefined;
  private opening: Promise<void>[] = [];

  constructor(options: RunOptions) {
    const world = new World(options.seed);
    this.world = world;
    this.seed = options.seed;
    this.network = new Network(world);
    this.sockets = new Sockets(this);
    this.trace = options.trace;
    this.stormMs = options.stormMs ?? STORM_MS;
    this.isEdge = options.edge === true;
    const count = this.isEdge ? 1 : (options.nodes ?? (world.chance(0.75) ? 3 : 5));
    const ids = Array.from({ length: count }, (_, i) => `n${i + 1}`);
    this.votersMin = count;
    this.judge = new Judge(world, ids);
    this.operator = new Operator(this);
    this.faults = this.isEdge ? edgeFaults(world) : this.drawn(options.faults);
    for (const id of ids) this.nodes.push(this.nodeOf(id, ids));
    this.callers = new Callers(world, this.nodes, this.history);
    const { known, changed } = this.callers;
    this.readers = new Readers(world, this.nodes, known, changed, this.history, this.judge, (check) => this.guard(check));
    this.remotes = new Remotes(this, options.attached ?? attachedIn(options), options.calling ?? 0);
    if (options.everyNode ?? (attachedIn(options) > 0 && options.seed % 2 === 0)) {
      this.judge.everyNode = new EveryNode(this.judge.reference.state);
    }
    if (options.actions) this.judge.actions = new Actions(this.judge.reference.state);
    if (options.upserts) this.judge.upserts = new Upserts(this.judge.reference.state);
    if (options.series) this.judge.series = new SeriesLedger(this.judge.reference.state);
    if (options.hooks) this.judge.hooks = new Hooks(this.judge.reference.state);
    if (options.largeValues) this.judge.largeValues = new LargeValues(this, options.declaresOnce);
    if (options.overruns) this.judge.overruns = new Overruns(this);
    if (options.pods) this.judge.pods = new SimKubernetes(this);
    if (options.steps) this.judge.steps = new StepPrograms(this.judge.reference);
    if (options.families) this.judge.families = new Families(this.judge.reference.state);
    if (options.workflows) this.judge.workflows = new Workflows(this.judge.reference);
    if (options.callCopies) this.judge.callCopies = new CallCopies(this.judge.reference.state);
    if (options.conversions) this.judge.conversions = new Conversions(this.judge.reference.state);
    this.callers.acknowledged = (jobId, node) => {
      this.readers.acknowledged(jobId);
      for (const watch of this.answerWatches) watch(node);
    };
  }

  private drawn(names: readonly string[] | undefined): readonly Fault[] {
    const { world } = this;
    const drawn = menu.filter(({ name, chance }) => names?.includes(name) ?? (chance > 0 && world.chance(chance)));
    this.tell(`faults: ${drawn.map(({ name }) => name).join(", ")}`);
    return drawn.map((each) => each.draw(world));
  }

  private nodeOf(id: string, ids: readonly string[]): SimNode {
    return new SimNode(id, ids, this.world, this.network, this.face, {
      capabilitiesOf: (id) => {
        const node = this.nodes.find((each) => each.id === id && each.up);
        const jobRoom = node?.jobRoom;
        return node && { stateVersion: node.heldVersion ?? node.versions.max, entryKinds, jobRoom };
      },
      started: (seen) => this.started(seen),
      saved: (...saved) => this.guard(() => this.judge.checkpoints.acknowledged(...saved)),
      votes: (node) => {
        this.sockets.listen(node);
        node.observe(() => this.guard(() => this.judge.votes(node)));
      },
      heard: (...word) => this.sockets.heard(...word),
      opened: (node) => node.observe(() => this.guard(() => this.judge.opened(node))),
      sent: (node, to, message) => this.sent(node, to, message),
      fatal: (node, error) => this.died(node, error),
      disk: (node, kind, delayMs) => {
        for (const watch of this.writeWatches) watch(node, kind, delayMs);
      },
      role: (node, text) => {
        this.tell(`${node.id} ${text}`);
        if (text.startsWith("leader")) this.readers.leads(node);
      },
      fault: (node, what) => this.note(what, node),
      paused: (untilMs) => this.judge.disturbed(untilMs),
      unlinked: (from, peers) => this.unlinked(from, peers),
      toWorkers: (from, messages) => this.remotes.pass(from, messages),
    });
  }

  private tell(line: string): void {
    this.trace?.(`${this.world.nowMs.toFixed(1).padStart(9)} ${line}`);
  }

  started(seen: StartSeen): void {
    this.guard(() => this.judge.started(seen));
  }

  guard(check: () => void): void {
    try {
      check();
    } catch (error) {
      this.failure ??= error instanceof Error ? error : new Error(messageOf(error));
    }
  }

  // What faults may do.

  note(what: string, node?: SimNode): void {
    this.counts.set(what, (this.counts.get(what) ?? 0) + 1);
    this.tell(`${node?.id ?? "--"} ${what}`);
  }

  onWrite(watch: Parameters<Field["onWrite"]>[0]): void {
    this.writeWatches.push(watch);
  }

  onSnapshot(watch: Parameters<Field["onSnapshot"]>[0]): void {
    this.snapshotWatches.push(watch);
  }

  private sent(node: SimNode, to: string, message: readonly unknown[]): void {
    node.observe(() => this.guard(() => this.judge.sent(node, to, message)));
    if (message[0] === "r" && message[1] === PRE_VOTE) this.guard(() => this.sockets.asks(node));
    if (message[0] !== SNAPSHOT_FRAME || this.snapshotWatches.length === 0) return;
    const other = this.nodes.find(({ id }) => id === to);
    if (other) for (const watch of this.snapshotWatches) watch(node, other);
  }

  onAcknowledged(watch: Parameters<Field["onAcknowledged"]>[0]): void {
    this.answerWatches.push(watch);
  }

  onDown(watch: Parameters<Field["onDown"]>[0]): void {
    this.downWatches.push(watch);
  }

  leader(): SimNode | undefined {
    return this.nodes.find((node) => node.assembled?.replica.leads);
  }

  get members(): Memberships {
    return this.judge.memberships;
  }

  newcomer(): SimNode {
    const node = this.nodeOf(`n${this.nodes.length + 1}`, []);
    this.nodes.push(node);
    this.world.at(this.world.between(0, 1000), () => this.restart(node));
    return node;
  }

  retire(node: SimNode): void {
    node.retired = true;
    this.note("stopped for ever", node);
    this.crash(node);
  }

  /** The other ends hear of it a little later. */
  private unlinked(node: SimNode, peers: readonly string[]): void {
    for (const peer of this.nodes) {
      if (!peers.includes(peer.id)) continue;
      this.world.at(this.world.between(0, 30), () => peer.linkLost(node.id), peer.process);
    }
  }

  reset(a: SimNode, b: SimNode): void {
    this.sockets.close(a, b);
    this.sockets.close(b, a);
  }

  crash(node: SimNode, downMs?: number, how?: Exit): void {
    const { process } = node;
    if (!process) return;
    this.tell(`${node.id} is down`);
    node.crash();
    this.callers.nodeDied(process);
    this.operator.nodeDied(process);
    this.remotes.nodeDied(process);
    if (!this.isEdge) this.sockets.end(node, how ?? this.world.pick(EXITS));
    for (const watch of this.downWatches) watch(node);
    this.world.at(downMs ?? this.world.between(20, this.world.chance(0.5) ? 200 : 3000), () => this.restart(node));
  }

  // Life and death of nodes.

  restart(node: SimNode): void {
    if (node.process || node.lost || node.retired) return;
    this.tell(`${node.id} starts`);
    this.opening.push(node.start());
  }

  /** A node ended itself, or could not be opened. The disk is a reason, and so is data that was damaged; a bug is not. */
  private died(node: SimNode, error: Error): void {
    const isPower = node.isPowerless(error);
    const isDisk = error instanceof PawlError && error.code === "io";
    if (/^(?:bodies|history): /.test(error.message)) this.failure ??= new Error(`I87: ${node.id} ended: ${error.message}`);
    const isDamage = error instanceof PawlError && error.code === "quarantined" && node.damaged;
    if (!isPower && !isDisk && !isDamage && !this.mayEnd(error)) this.failure ??= error;
    this.note(isPower ? "power gone at an operation" : isDamage ? "damage found" : "ended by its disk", node);
    if (isDamage) node.lost = true;
    this.crash(node);
    if (isDamage) this.operator.repair(node);
  }

  /** Checkpoints come all the time, at any index. */
  private checkpoints(): void {
    const node = this.world.pick(this.nodes);
    const isFree = node.process?.alive === true && node.process.pausedUntilMs <= this.world.nowMs;
    if (node.assembled && isFree) {
      const { checkpointer } = node.assembled;
      this.world.inside(node.process as NonNullable<typeof node.process>, () => void checkpointer.settle().catch(() => undefined));
    }
    if (this.storming) this.world.at(this.world.between(50, 1500), () => this.checkpoints());
  }

  // Time.

  async until(atMs: number): Promise<void> {
    const { world } = this;
    while (this.step(atMs)) {
      this.steps++;
      this.hash = Math.imul(this.hash ^ Math.floor(world.nowMs * 1024), 0x9e3779b1) + this.steps;
      if (this.opening.length > 0) await this.open();
      if (this.nodes.some(({ starting }) => starting)) world.promised();
      const { ran } = world;
      if (ran) for (const node of this.nodes) if (node.process === ran) node.observe(() => this.guard(() => this.judge.afterEvent(node)));
      if (world.unsettled) await world.settle();
      if (this.steps % 64 === 0) await Promise.resolve();
      if (this.failure) throw this.failure;
    }
  }

  /** Opening takes no time, but where it waits for the disk; a node whose power goes meanwhile never comes to its end. */
  private async open(): Promise<void> {
    const opening = Promise.all(this.opening.splice(0));
    let isDone = false;
    void opening.then(() => (isDone = true));
    for (let turns = 0; !isDone && turns < OPEN_TURNS; turns++) await undefined;
  }

  /** One event; one at which the power goes ends the node that it belongs to. */
  private step(untilMs: number): boolean {
    const { world } = this;
    try {
      return world.step(untilMs);
    } catch (error) {
      const node = this.nodes.find(({ process }) => process !== undefined && process === world.ran);
      if (!node?.isPowerless(error as Error)) throw error;
      this.died(node, error as Error);
      return true;
    }
  }

  async run(): Promise<void> {
    await this.begin();
    await this.until(this.stormMs);
    await settle(this, this.faults);
  }

  /** Starts the faults, the nodes and the callers. */
  async begin(): Promise<void> {
    const { world } = this;
    for (const fault of this.faults) fault.begin(this);
    for (const node of this.nodes) this.restart(node);
    world.at(500, () => this.callers.begin());
    world.at(700, () => this.readers.begin(world.between(50, 800)));
    // What many jobs are changed by is told by the time of the order, hours before the change where the power went meanwhile.
    if (!this.isEdge) world.at(900, () => this.judge.manyJobs.begin(world, this.nodes, () => !this.storming));
    world.at(1000, () => this.checkpoints());
    world.at(300, () => this.tellOffers());
    this.remotes.begin();
    this.judge.oneRun.begin(this.seed, world, this.nodes, () => !this.storming);
    this.judge.largeValues?.begin(this.nodes);
    this.judge.overruns?.begin(world, this.nodes, () => !this.storming);
    this.judge.hooks?.begin(world, this.nodes, () => !this.storming);
    this.judge.actions?.begin(world, this.nodes, () => !this.storming);
    const { everyNode, conversions, upserts, steps, pods, backups } = this.judge;
    for (const each of [everyNode, conversions, upserts, steps, pods, backups]) each?.begin(world, this.nodes, () => !this.storming);
    this.judge.series?.begin(world, this.nodes, () => !this.storming);
    this.judge.callCopies?.begin(world, this.nodes, () => !this.storming);
    this.judge.families?.begin(world, this.nodes, () => !this.storming);
    this.judge.workflows?.begin(world, this.nodes, () => !this.storming);
    if (!this.isEdge && world.chance(CHAIN_SHARE)) this.beginChain();
  }

  /** As each real member does for itself (src/cluster/upkeep/resources.ts). */
  private tellOffers(): void {
    const { settings, version } = this.judge.reference.state;
    for (const { id, up, assembled } of this.nodes) {
      const change = { kind: "set", name: settingNames.offer(id), value: OFFER, what: "worker.cpu" } as const;
      if (up && version > 1 && settings.get(change.name) === "") assembled?.replica.submit(change, undefined, 0, () => undefined);
    }
    this.world.at(limits.offerMs, () => this.tellOffers());
  }

  private beginChain(): void {
    const { world, judge } = this;
    const graph = drawGraph(world.random, CHAIN_JOBS_MAX, world.pick([1_000, 1_500, 3_000]));
    judge.chains = new ChainJudge(judge.reference.state, graph);
    world.at(400, () => playChain(world, this.nodes, judge.reference.state, graph, () => !this.storming));
  }

  /** The code with which a node answers a change within `withinMs`, or "nothing". */
  async askedAt(node: SimNode, withinMs: number, change: Change = { kind: "pause", jobId: "job-1" }): Promise<string> {
    let code = "nothing";
    node.assembled?.replica.submit(change, undefined, 100, (outcome) => {
      code = outcome instanceof PawlError ? outcome.code : outcome.status;
    });
    await this.until(this.world.nowMs + withinMs);
    return code;
  }

  result(seed: number): RunResult {
    return {
      seed,
      simulatedMs: this.world.nowMs + this.world.skippedMs,
      steps: this.steps,
      entries: this.judge.reference.state.appliedIndex,
      starts: this.judge.target.count,
      checkpoints: this.judge.checkpoints.handedOn,
      joinRuns: this.judge.chains?.joinRuns ?? 0,
      occurrences: this.judge.oracle.occurrences,
      missed: this.judge.oracle.missed,
      changes: this.callers.attempted.length,
      reads: this.readers.counts.linearizable + this.readers.counts.stale + this.readers.counts.pages,
      faults: this.injected(),
      trace: this.hash >>> 0,
    };
  }

  private injected(): Record<string, number> {
    const { sent: _sent, ...frames } = this.network.counts;
    const named = Object.entries(frames).map(([what, count]) => [`frames ${what}`, count] as const);
    return Object.fromEntries([...this.counts, ...named.filter(([, count]) => count > 0)]);
  }
}

/** Runs one seed; throws at the first violation. */
export async function runSeed(options: RunOptions): Promise<RunResult> {
  const simulation = new Simulation(options);
  await simulation.run();
  return simulation.result(options.seed);
}
