// Simulated remote workers: the real `Attachment` and `MemberConnection` on a fake process, clock and connection. The workers are randomly
// killed, paused, cut off, stopped cleanly and restarted. A new process sometimes starts while the old one is still using the worker's
// name. The invariant checker is told whenever an attempt starts.

import { limits } from "../../src/limits.ts";
import { Attachment } from "../../src/worker/remote/attachment.ts";
import { MemberConnection, type Socket } from "../../src/worker/remote/connection.ts";
import { decodeMemberFrame } from "../../src/worker/remote/wire.ts";
import type { MemberFrame, ToWorker } from "../../src/worker/remote/messages.ts";
import { SimHttpWorkers } from "./calling.ts";
import { Connection } from "./connections.ts";
import { SimFace, type FaceWeather, type StartSeen } from "./face.ts";
import { hookedTypes } from "./hooks.ts";
import { SLOTS, type SimNode } from "./node.ts";
import type { Judge } from "./judge.ts";
import { demand } from "./oracle.ts";
import { OVERRUN_TYPE, type OverrunFace } from "./overruns.ts";
import { PodFace } from "./podface.ts";
import { Silences } from "./silences.ts";
import { seeded } from "../../src/testing/clock.ts";
import { Process, type World } from "./world.ts";
import { BACKUP_TYPE } from "../../src/definition/backup-job.ts";

const GRACE_MS = 2_000;
const POLL_MS = 50;
/** Once the faults stop, every worker is reachable again within this time. */
const AWAY_MS = 25_000;
const offer = { types: ["noop"], namespaces: [], version: "sim", cpuMilli: 1_000, memoryMib: 1_000 };
const poolOffer = { types: ["container"], pool: "sim" };

/** The parts of the simulation that workers use. */
export type WorkerSimContext = {
  readonly world: World;
  readonly nodes: readonly SimNode[];
  readonly face: FaceWeather;
  readonly storming: boolean;
  readonly judge: Judge;
  leader(): SimNode | undefined;
  guard(check: () => void): void;
  note(what: string): void;
  started(seen: StartSeen): void;
};

type Dialled = (connection: Connection) => void;

/** One worker process. */
class SimWorker {
  readonly id: string;
  readonly process: Process;
  readonly attachment: Attachment;
  readonly simFace: SimFace | PodFace | OverrunFace;
  readonly birth: number;
  connection: Connection | undefined;
  /** During this period, the worker's machine is silently cut off from the network. */
  awayFromMs = 0;
  awayUntilMs = 0;
  private readonly line: MemberConnection;
  private readonly around: WorkerSimContext;
  private readonly dialled: Dialled;

  constructor(id: string, bootId: string, around: WorkerSimContext, dialled: Dialled) {
    const { world, face, nodes } = around;
    this.id = id;
    this.around = around;
    this.dialled = dialled;
    const process = new Process(world.between(0, 1e6), world.nowMs);
    this.process = process;
    const system = world.systemOf(process, () => 0, seeded(Math.floor(world.random() * 2 ** 32)));
    const servers = nodes.slice(0, 2).map((node) => `http://${node.id}:2`);
    this.line = new MemberConnection(
      { servers, token: () => "", ca: undefined, system, dial: (url) => this.dial(url) },
      {
        connected: () => this.attachment.connected(),
        disconnected: () => this.attachment.disconnected(),
        received: (data) => this.received(decodeMemberFrame(data)),
        failed: (error) => {
          throw error;
        },
        warn: () => undefined,
      },
    );
    this.birth = 1 + Math.floor(world.random() * 2 ** 40);
    const lostAfterMs = world.pick([15_000, 15_000, 25_000, 60_000]);
    const { pods, overruns, largeValues } = around.judge;
    const own = overruns ? [OVERRUN_TYPE] : largeValues?.types;
    const tags = pods ? ["template:default"] : [];
    const types = [...offer.types, ...(around.judge.backups ? [BACKUP_TYPE] : []), ...(around.judge.hooks ? hookedTypes(id) : [])];
    const about = {
      node: id,
      slots: SLOTS,
      tags,
      offer: { ...offer, types, bootId, ...(pods && poolOffer), ...(own && { types: own }) },
      lostAfterMs,
      birth: this.birth,
    };
    this.attachment = new Attachment(about, system, {
      send: (frame) => this.line.send(frame),
      start: (batch) => this.simFace.start(batch),
      stop: (batch) => this.simFace.stop(batch),
      welcomed: (_, known) => this.line.learn(known),
      refused: (refusal) => {
        around.note(`worker refused: ${refusal.code}`);
        this.line.refused(refusal);
      },
      silent: () => this.line.leaveMember(),
    });
    const report = (batch: Parameters<Attachment["results"]>[0]): void => this.attachment.results(batch);
    this.simFace = pods
      ? new PodFace(world, system, pods, this.attachment)
      : ((overruns ?? largeValues)?.face(process, report, id) ??
        new SimFace(
          world,
          process,
          id,
          face,
          () => system.wallMs(),
          report,
          (seen) => around.started(seen),
          () => undefined,
        ));
    const beat = (): void => {
      system.after(limits.workerBeatMs, beat);
      this.attachment.beat();
    };
    beat();
    this.line.connect();
    if (pods) this.withdrawNowAndThen(about.offer);
  }

  /**
   * Makes the worker occasionally stop offering the "container" job type. The leader then takes the worker's pods away while the worker is
   * still binding them to attempts and reporting their outcomes.
   */
  private withdrawNowAndThen(current: object, wasWithdrawn = false): void {
    const { world, storming } = this.around;
    const isWithdrawn = storming && world.chance(0.15);
    Object.assign(current, { withdrawn: isWithdrawn ? ["container"] : undefined });
    if (isWithdrawn !== wasWithdrawn) this.line.leaveMember("");
    world.at(world.between(0, 6_000), () => this.withdrawNowAndThen(current, isWithdrawn), this.process);
  }

  private received(frame: MemberFrame): void {
    this.attachment.received(frame);
    if (this.simFace instanceof PodFace) this.simFace.received(frame);
  }

  private dial(url: URL): Socket {
    const { world, nodes } = this.around;
    const node = nodes.find(({ id }) => id === url.hostname) as SimNode;
    this.connection = new Connection(world, this.process, node, () => nodes.filter(({ up }) => up).map(({ id }) => `${id}:2`));
    this.connection.isCut = this.isAway;
    this.dialled(this.connection);
    return this.connection.socket;
  }

  get isAway(): boolean {
    return this.around.world.nowMs < this.awayUntilMs;
  }

  goAway(forMs: number): void {
    const { nowMs } = this.around.world;
    if (!this.isAway) this.awayFromMs = nowMs;
    this.awayUntilMs = nowMs + forMs;
    if (this.connection) this.connection.isCut = true;
  }

  comeBack(byMs: number): void {
    this.awayUntilMs = Math.min(this.awayUntilMs, byMs);
  }

  /**
   * Gives the worker the addresses of the current members, as DNS would. The worker needs them because all the members it knew about may
   * have been replaced.
   */
  findMembers(): void {
    this.line.learn(this.around.nodes.map(({ id }) => `${id}:2`));
  }

  holds(sequence: number, token: number): boolean {
    return this.simFace.holds(sequence, token);
  }

  /** Kills the worker. With `isPower`, simulates a power cut, in which the OS doesn't close the connection. */
  kill(isPower: boolean): void {
    this.process.alive = false;
    if (isPower && this.connection) this.connection.isCut = true;
    else this.connection?.socket.close();
  }

  /** Shuts down gracefully: stops taking work, waits for running attempts, sends "bye", then calls `gone`. */
  leave(gone: () => void): void {
    const { world } = this.around;
    this.attachment.leave();
    if (this.simFace instanceof PodFace) this.simFace.leave();
    const untilMs = world.nowMs + GRACE_MS;
    const poll = (): void => {
      const { runningCount, unsettled } = this.attachment;
      if (runningCount + unsettled > 0 && world.nowMs < untilMs) return void world.at(POLL_MS, poll, this.process);
      this.line.send({ kind: "bye" });
      gone();
    };
    poll();
  }
}

export class Remotes {
  readonly names: readonly string[];
  /** All live worker processes. Several may share a name. */
  private workers: SimWorker[] = [];
  private readonly connections = new Map<number, Connection>();
  private readonly around: WorkerSimContext;
  private readonly silences: Silences;
  private readonly boots = new Map<string, number>();
  private readonly calling: SimHttpWorkers;

  constructor(around: WorkerSimContext, count: number, callingCount: number) {
    this.calling = new SimHttpWorkers(around, callingCount);
    this.around = around;
    this.silences = new Silences(around, () => this.workers.filter(({ isAway }) => isAway));
    this.names = Array.from({ length: count }, (_, i) => `w${i + 1}`);
  }

  begin(): void {
    this.calling.begin();
    for (const name of this.names) this.start(name);
    if (this.names.length === 0) return;
    this.strikeOn(this.around.world.between(500, 5_000));
    this.silences.look((check) => this.around.guard(check));
  }

  private start(name: string): void {
    const bootId = `${name}-${this.boots.get(name) ?? 0}`;
    const worker = new SimWorker(name, bootId, this.around, (connection) => void this.connections.set(connection.id, connection));
    this.workers.push(worker);
    // Fault injection may have stopped while the old worker was shutting down. If so, give the new worker the addresses of the current
    // members.
    if (!this.around.storming) worker.findMembers();
  }

  /**
   * Stops the worker, and soon starts a new worker with the same name. Sometimes the new worker starts before the old worker has exited.
   */
  private end(worker: SimWorker, end: () => void): void {
    const { world } = this.around;
    end();
    this.workers = this.workers.filter((each) => each !== worker);
    world.at(world.between(20, world.chance(0.5) ? 200 : 5_000), () => this.startAgain(worker.id));
  }

  private startAgain(name: string): void {
    if (this.workers.every(({ id }) => id !== name)) this.start(name);
  }

  private strikeOn(gapMs: number): void {
    const { world } = this.around;
    world.at(world.between(0, 2 * gapMs), () => {
      if (!this.around.storming) return;
      if (this.workers.length > 0) this.strike(world.pick(this.workers));
      this.strikeOn(gapMs);
    });
  }

  private strike(worker: SimWorker): void {
    const { world } = this.around;
    const { connection, process } = worker;
    const forMs = world.between(0, world.pick([500, 4_000, 20_000]));
    const kinds = {
      "worker killed": () => this.end(worker, () => worker.kill(false)),
      "worker without power": () => {
        this.boots.set(worker.id, worker.birth);
        this.end(worker, () => worker.kill(true));
      },
      "worker paused": () => void (process.pausedUntilMs = world.nowMs + forMs),
      "worker left": () => worker.leave(() => this.end(worker, () => worker.kill(false))),
      "worker away": () => worker.goAway(world.between(AWAY_MS, 2 * AWAY_MS)),
      "worker cut off": () => void (connection && (connection.isCut = true)),
      "connection broken": () => connection?.socket.terminate(),
      "worker heard late": () => connection?.up.stall(world.nowMs + forMs),
      "worker hears late": () => connection?.down.stall(world.nowMs + forMs),
      "name taken": () => this.start(worker.id),
    };
    const kind = world.pick(Object.keys(kinds) as (keyof typeof kinds)[]);
    this.around.note(`${kind}`);
    kinds[kind]();
  }

  /** Ends all faults, and leaves exactly one process per name. */
  calm(): void {
    const { nowMs } = this.around.world;
    const names = new Set<string>();
    for (const worker of this.workers) {
      worker.process.pausedUntilMs = nowMs;
      worker.comeBack(nowMs + AWAY_MS);
      worker.connection?.up.stall(nowMs);
      worker.connection?.down.stall(nowMs);
      if (names.has(worker.id)) worker.kill(false);
      names.add(worker.id);
    }
    this.workers = this.workers.filter(({ process }) => process.alive);
    for (const name of this.names) this.startAgain(name);
    for (const worker of this.workers) worker.findMembers();
  }

  /** Delivers a node's messages to its workers. */
  pass(node: SimNode, messages: readonly ToWorker[]): void {
    for (const message of messages) {
      const connection = this.connections.get(message.connection);
      if (connection !== undefined && connection.server === node.process) connection.pass(message);
    }
  }

  /** When a node dies, each of its connections is either closed by the OS or just goes silent. */
  nodeDied(process: Process): void {
    const { world } = this.around;
    for (const [id, connection] of this.connections) {
      if (connection.server !== process) continue;
      this.connections.delete(id);
      if (world.chance(0.5)) connection.ended();
      else connection.isCut = true;
    }
  }

  holds(name: string, sequence: number, token: number): boolean {
    if (this.calling.holds(name, sequence, token)) return true;
    return this.workers.some((worker) => worker.id === name && worker.holds(sequence, token));
  }

  get areAttached(): boolean {
    return this.workers.every(({ attachment }) => attachment.isAttached);
  }

  /** Final check: every worker is attached, and has no backlog of unconfirmed results. */
  finished(): void {
    this.calling.finished();
    if (this.silences.seen.size > 0) this.around.note("starts that never arrived");
    for (const { id, attachment } of this.workers) {
      demand(attachment.isAttached, "liveness", `worker ${id} is attached to no member`);
      demand(attachment.unsettled <= SLOTS, "H6f", `worker ${id} keeps ${attachment.unsettled} results that nobody settles`);
    }
  }
}
