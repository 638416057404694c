// Simulated HTTP workers that follow docs/http-workers.md. They may be killed, go silent or leave. Each request goes to a random member.
// Messages are dropped, duplicated, delayed and reordered. The invariant checker is told whenever an attempt starts.
// Some of their calls stand. Those have a stream, which keeps its messages in order, and can be cut after any of them. Its reader
// may stall, and the member ends the call when the worker's token or rights change. Messages cross between the threads as bytes.

import { packReplies, unpackReplies } from "../../src/cluster/workers/call-replies.ts";
import { resultOutcome } from "../../src/jobs/items.ts";
import { rowsBySession } from "../../src/jobs/tables/sessionrows.ts";
import { splitWarned } from "../../src/jobs/warnings.ts";
import { limits } from "../../src/limits.ts";
import type {
  CallingWorker,
  CallMessage,
  CallReply,
  CallResult,
  CallStep,
  CallVerdict,
  StepVerdict,
  TakeCall,
} from "../../src/worker/remote/calls.ts";
import type { ResultBatch, StartBatch } from "../../src/worker/types.ts";
import { batchOf } from "../support/call-starts.ts";
import { SimFace } from "./face.ts";
import { SLOTS, type SimNode } from "./node.ts";
import { demand } from "./oracle.ts";
import { OVERRUN_TYPE, type OverrunFace } from "./overruns.ts";
import type { WorkerSimContext } from "./remotes.ts";
import { StepFace } from "./stepface.ts";
import { STEP_TYPE } from "./steps.ts";
import { WorkflowFace } from "./workflow-face.ts";
import { Process } from "./world.ts";

const offer = { types: ["noop"], namespaces: [], version: "http", cpuMilli: 1_000, memoryMib: 1_000 };
const RESEND_STEP_MS = 300;
/** This worker simulates an older client, which never declares support for durable steps. */
const OLDER_WORKER = "h1";
const WAIT_MS = 1_500;
const KEEP_OPEN_MS = 500;
const STAND_MS = 1_000;
const GIVE_UP_MS = WAIT_MS + 2_000;

type Deliver = (call: TakeCall, answered: (verdict: CallVerdict) => void) => void;
type SimStream = { send(results: readonly CallResult[]): void; cut(): void };
type Stand = (call: TakeCall, answered: (verdict: CallVerdict) => void) => SimStream;

class HttpWorkerProcess {
  about: CallingWorker;
  readonly process: Process;
  readonly face: SimFace | StepFace | WorkflowFace | OverrunFace;
  readonly results = new Map<number, CallResult>();
  isLeaving = false;
  private readonly running = new Map<number, number>();
  private readonly around: WorkerSimContext;
  private readonly deliver: Deliver;
  private readonly stand: Stand;
  private stream: SimStream | undefined;
  private readonly unstored = new Map<CallStep, (verdict: StepVerdict) => void>();
  private newest = 0;

  constructor(node: string, around: WorkerSimContext, deliver: Deliver, stand: Stand) {
    const { world } = around;
    this.around = around;
    this.deliver = deliver;
    this.stand = stand;
    this.process = new Process(0, world.nowMs);
    this.about = { node, birth: 1 + Math.floor(world.random() * 2 ** 40), slots: SLOTS, tags: [], offer, lostAfterMs: 15_000 };
    const started: WorkerSimContext["started"] = (seen) => {
      around.note("started by an HTTP worker");
      around.started(seen);
    };
    const report = (batch: ResultBatch): void => this.ended(batch);
    if (around.judge.overruns) this.about = { ...this.about, offer: { ...offer, types: [OVERRUN_TYPE] } };
    if (around.judge.largeValues) this.about = { ...this.about, offer: { ...offer, types: around.judge.largeValues.types } };
    this.face =
      (around.judge.overruns ?? around.judge.largeValues)?.face(this.process, report, node) ??
      this.stepFace() ??
      new SimFace(
        world,
        this.process,
        node,
        around.face,
        () => world.wallMs,
        report,
        started,
        () => undefined,
      );
    this.poll();
  }

  private stepFace(): StepFace | WorkflowFace | undefined {
    const {
      around,
      process,
      about: { node },
    } = this;
    const { steps, workflows } = around.judge;
    const [store, report] = [this.store.bind(this), this.report.bind(this)];
    const worker = { node, process, supportsSteps: node !== OLDER_WORKER, isLeaving: () => this.isLeaving, store, report };
    const face = workflows ? new WorkflowFace(around, workflows, worker) : steps && new StepFace(around, steps, worker);
    if (face) this.about = { ...this.about, offer: { ...offer, types: face instanceof WorkflowFace ? face.types : [STEP_TYPE] } };
    return face;
  }

  /** Resends a step until a response says whether it was stored, then passes that verdict to `answered`. */
  private store(step: CallStep, answered: (verdict: StepVerdict) => void): void {
    const { world } = this.around;
    this.unstored.set(step, answered);
    this.call(0, world.pick([0, 1]));
    world.at(RESEND_STEP_MS, () => this.unstored.has(step) && this.store(step, answered), this.process);
  }

  private stepsAnswered({ steps = [] }: TakeCall, verdict: Extract<CallVerdict, { kind: "taken" }>): void {
    const { about } = this;
    if (about.node !== OLDER_WORKER) this.about = { ...about, offer: { ...about.offer, steps: true } };
    for (const [at, step] of steps.entries()) {
      this.unstored.get(step)?.(verdict.steps?.[at] as StepVerdict);
      if (this.unstored.delete(step)) this.around.world.drain();
    }
  }

  /** Long-polls in a loop. A response that arrives after its request has timed out is still processed. */
  private poll(): void {
    const { world } = this.around;
    let isOpen = true;
    const next = (afterMs: number): void => {
      if (!isOpen) return;
      this.stream?.cut();
      this.stream = undefined;
      world.at(afterMs, () => this.poll(), this.process);
      isOpen = false;
    };
    world.at(GIVE_UP_MS, () => next(0), this.process);
    const then = (verdict: CallVerdict): void => next(verdict.kind === "taken" ? 1 : 200);
    if (this.isLeaving || this.unstored.size > 0 || world.chance(0.4)) return this.call(WAIT_MS, limits.takeBatchMax, then);
    const [call, sentAtMs] = [{ ...this.request(STAND_MS, limits.takeBatchMax), stands: true }, world.nowMs];
    const arrived: CallVerdict[] = [];
    const read = (): void => {
      const verdict = arrived.shift() as CallVerdict;
      if (!isOpen) return;
      const isInterim = verdict.kind === "taken" && verdict.isInterim === true;
      if (isInterim && verdict.starts !== undefined) this.around.note("pushed to a standing call");
      // A worker that passes over a reply can't take the later ones.
      if (!this.answered(call, verdict, sentAtMs) || !isInterim) then(verdict);
    };
    this.stream = this.stand(call, (verdict) => arrived.push(verdict) && world.at(0, read, this.process));
  }

  private request(waitMs: number, limit: number): TakeCall {
    const { about: worker, newest, isLeaving } = this;
    const [running, results] = [[...this.running.keys()], [...this.results.values()]];
    const steps = this.unstored.size === 0 ? undefined : [...this.unstored.keys()];
    return {
      worker,
      newest,
      isLeaving,
      waitMs,
      keepsOpen: waitMs === KEEP_OPEN_MS,
      limit,
      running,
      alive: [],
      results,
      steps,
      lightTypes: worker.birth % 2 === 0 ? worker.offer.types : undefined,
    };
  }

  private call(waitMs: number, limit: number, then?: (verdict: CallVerdict) => void): void {
    const call = this.request(waitMs, limit);
    const { world } = this.around;
    const sentAtMs = world.nowMs;
    this.deliver(call, (verdict) =>
      world.at(
        0,
        () => {
          this.answered(call, verdict, sentAtMs);
          then?.(verdict);
        },
        this.process,
      ),
    );
  }

  /** Returns whether it has taken the reply. */
  private answered(call: TakeCall, verdict: CallVerdict, sentAtMs: number): boolean {
    if (verdict.kind === "refused" && verdict.code === "conflict") this.process.alive = false;
    if (verdict.kind !== "taken") return false;
    if (this.face instanceof StepFace || this.face instanceof WorkflowFace) this.stepsAnswered(call, verdict);
    const notAfterMs = this.process.monotonicMs(sentAtMs) + (verdict.starts?.notAfterMs ?? Number.POSITIVE_INFINITY);
    if (this.process.monotonicMs(this.around.world.nowMs) > notAfterMs) return false;
    for (const { token } of call.results) this.results.delete(token);
    for (const token of verdict.confirmed ?? []) this.results.delete(token);
    const tokens = verdict.cancel.filter((token) => this.running.has(token));
    this.face.stop({ tokens, sequences: tokens.map((token) => this.running.get(token) as number), reason: "void" });
    const list = verdict.starts?.list.filter(({ token }) => token > this.newest) ?? [];
    if (verdict.starts !== undefined && list.length > 0) this.start(batchOf({ ...verdict.starts, list, notAfterMs }));
    if (!verdict.mayLeave) return true;
    this.around.note("an HTTP worker left");
    this.process.alive = false;
    return true;
  }

  private start(batch: StartBatch): void {
    batch.tokens.forEach((token, i) => this.running.set(token, batch.sequences[i] as number));
    this.newest = batch.tokens.at(-1) as number;
    this.face.start(batch);
  }

  private ended({ tokens, outcomes, texts, retryAtMs }: ResultBatch): void {
    const token = tokens[0] as number;
    const text = texts?.[0];
    const large = this.around.judge.largeValues && { result: text?.split("\n").at(-1) };
    const meanings: Readonly<Record<number, Omit<CallResult, "token">>> = {
      [resultOutcome.completed]: { outcome: "completed", ...large },
      [resultOutcome.warned]: { outcome: "completed", warning: splitWarned(text ?? "").warning, ...large },
      [resultOutcome.failed]: { outcome: "failed", error: text },
      [resultOutcome.gaveUp]: { outcome: "failed", error: text, isFinal: true },
      [resultOutcome.timeout]: { outcome: "timeout" },
      [resultOutcome.cancelled]: { outcome: "interrupted" },
      [resultOutcome.notStarted]: { outcome: "declined", retryAfterMs: retryAtMs?.[0] },
    };
    this.report({ token, ...(meanings[outcomes[0] as number] as Omit<CallResult, "token">) });
  }

  private report(result: CallResult): void {
    this.running.delete(result.token);
    this.results.set(result.token, result);
    if (this.stream !== undefined) return this.stream.send([result]);
    const { world } = this.around;
    const limit = world.pick([0, 1, limits.takeBatchMax]);
    this.call(limit > 1 ? KEEP_OPEN_MS : 0, limit);
  }
}

/** The worker forgets a confirmed result, so the member must have applied the end of its attempt. */
function checkConfirmed({ assembled, id }: SimNode, { worker }: TakeCall, verdict: CallVerdict): void {
  const state = assembled?.replica.state;
  if (state === undefined || verdict.kind !== "taken" || verdict.confirmed === undefined) return;
  const slots = rowsBySession(state.live).get(state.nodes.find(worker.node)?.session ?? -1) ?? [];
  for (const token of verdict.confirmed) {
    const hasEnded = token <= state.tokenCounter && !slots.some((slot) => state.occupies(slot) && state.live.token[slot] === token);
    demand(hasEnded, "H6f", `${id} confirms the result of token ${token} before it has applied that attempt's end`);
  }
}

export class SimHttpWorkers {
  private readonly around: WorkerSimContext;
  private readonly workers = new Map<string, HttpWorkerProcess>();
  private readonly open = new Map<number, (verdict: CallVerdict) => void>();
  private readonly standing = new Map<number, (verdict: CallVerdict) => void>();
  private readonly count: number;
  private lastId = 0;

  constructor(around: WorkerSimContext, count: number) {
    this.count = count;
    this.around = around;
  }

  begin(): void {
    for (let i = 1; i <= this.count; i++) this.keepRunning(`h${i}`);
    if (this.count > 0) this.tick();
  }

  private keepRunning(name: string): void {
    const { world, storming } = this.around;
    const worker = this.workers.get(name);
    const fate = world.random();
    if (worker?.process.alive !== true)
      this.workers.set(
        name,
        new HttpWorkerProcess(
          name,
          this.around,
          (...call) => this.deliver(...call),
          (...call) => this.stand(...call),
        ),
      );
    else if (!storming) worker.process.pausedUntilMs = 0;
    else if (fate < 0.04) worker.process.alive = false;
    else if (fate < 0.08) worker.isLeaving = true;
    else if (fate < 0.12) worker.process.pausedUntilMs = world.nowMs + world.between(0, 20_000);
    world.at(500, () => this.keepRunning(name));
  }

  private tick(): void {
    const { world, nodes } = this.around;
    for (const node of nodes) if (node.up) world.at(0, () => node.called({ kind: "tick" }, this.reply), node.process);
    world.at(limits.takeTickMs, () => this.tick());
  }

  /** Delivers a message zero, one or two times, sometimes after a long delay. */
  private carry(run: () => void): void {
    const { world, storming } = this.around;
    const times = storming ? world.pick([0, 1, 1, 1, 1, 1, 1, 2]) : 1;
    for (let i = 0; i < times; i++) world.at(world.between(0.1, storming && world.chance(0.05) ? 3_000 : 3), run);
  }

  private deliver(call: TakeCall, answered: (verdict: CallVerdict) => void): void {
    const { world, nodes } = this.around;
    this.carry(() => {
      const [node, id] = [world.pick(nodes), ++this.lastId];
      if (!node.up) return answered({ kind: "refused", code: "unavailable", text: "connection refused" });
      this.open.set(id, answered);
      world.at(0, () => node.called({ kind: "call", id, call }, this.reply), node.process);
    });
  }

  /** Each end may notice a cut late. The member may never notice it. */
  private stand(call: TakeCall, answered: (verdict: CallVerdict) => void): SimStream {
    const { world, nodes } = this.around;
    const [node, id] = [world.pick(nodes), ++this.lastId];
    const { process } = node;
    let isCut = false;
    const inOrder = (): ((run: () => void) => void) => {
      let lastAtMs = 0;
      return (run) => {
        if (isCut) return;
        const { storming } = this.around;
        lastAtMs = Math.max(lastAtMs + 0.01, world.nowMs + world.between(0.1, storming && world.chance(0.03) ? 3_000 : 3));
        world.at(lastAtMs - world.nowMs, run);
        isCut = storming && world.chance(0.05);
        if (isCut) this.around.note("a stream was cut");
      };
    };
    const [up, down] = [inOrder(), inOrder()];
    let isRevoked = false;
    const pass = (message: CallMessage): void => void (isRevoked || node.called(message, this.reply));
    const tell = (message: CallMessage): void => up(() => node.up && world.at(0, () => pass(message), process));
    if (!node.up) answered({ kind: "refused", code: "unavailable", text: "connection refused" });
    this.standing.set(id, (verdict) => {
      this.around.guard(() => checkConfirmed(node, call, verdict));
      if (!isRevoked) down(() => answered(verdict));
    });
    // The core hears of it a moment later, and what it replies meanwhile is dropped.
    const revoke = (): void => {
      if (!this.standing.has(id)) return;
      isRevoked = true;
      this.around.note("a standing call lost its token");
      world.at(world.between(0, 3), () => node.called({ kind: "hang_up", id }, this.reply), process);
      down(() => answered({ kind: "refused", code: "unavailable", text: "the token or its permissions changed; call again" }));
    };
    if (this.around.storming && world.chance(0.2)) world.at(world.between(3, STAND_MS), revoke, process);
    tell({ kind: "call", id, call });
    return { send: (results) => tell({ kind: "results", id, results }), cut: () => tell({ kind: "hang_up", id }) };
  }

  private readonly reply = (sent: CallReply): void => {
    const reply = unpackReplies(packReplies([sent]))[0] as CallReply;
    const standing = this.standing.get(reply.id);
    if (reply.kind !== "taken" || reply.isInterim !== true) this.standing.delete(reply.id);
    if (standing !== undefined) return standing(reply);
    const answered = this.open.get(reply.id);
    this.around.guard(() => demand(this.open.delete(reply.id), "liveness", `call ${reply.id} is answered twice`));
    this.carry(() => answered?.(reply));
  };

  holds(name: string, sequence: number, token: number): boolean {
    return this.workers.get(name)?.face.holds(sequence, token) ?? false;
  }

  finished(): void {
    for (const [name, { results }] of this.workers) {
      demand(results.size <= SLOTS, "H6f", `worker ${name} keeps ${results.size} results that nobody confirms`);
    }
  }
}
