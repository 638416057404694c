// Simulates Kubernetes, and submits container jobs for a pool of workers (podface.ts). Pods get evicted, and the API server has outages.
// Invariant I34 requires:
// - A pod starts only after a log entry has bound the pod to its attempt. The simulated job target then checks that no attempt or
//   at-most-once run starts twice.
// - While a pod is alive, its attempt doesn't end before its deadline. The pod of an unfinished attempt is stopped only by a cancellation
//   or a timeout.
// - Losing a worker never loses a run. At the end, every run has finished, and no pod or row is left over.

import { supports } from "../../src/base/state-versions.ts";
import { executionId } from "../../src/base/token.ts";
import { findJob } from "../../src/jobs/apply/applychanges.ts";
import { liveState } from "../../src/jobs/tables/livetable.ts";
import type { Change } from "../../src/jobs/views.ts";
import { at, spec } from "../jobs/machine.ts";
import type { SimNode } from "./node.ts";
import { demand } from "./oracle.ts";
import type { WorkerSimContext } from "./remotes.ts";
import type { World } from "./world.ts";

const UNFINISHED_MAX = 8;
const SHORT_TIMEOUT_MS = 4_000;
/** This timeout is longer than a whole simulation, so that it can't hide a stuck attempt by ending it. */
const LONG_TIMEOUT_MS = 3_600_000;

export type SimPod = {
  readonly uid: string;
  readonly sequence: number;
  readonly token: number;
  readonly timeoutMs: number;
  phase: "gated" | "running" | "succeeded" | "failed";
};
type OpenAttempt = { readonly uid: string; readonly deadlineMs: number; readonly isCancelled: boolean };

export class SimKubernetes {
  readonly counts = { started: 0, adopted: 0, adoptedAgain: 0, evicted: 0, cancelled: 0, neverBound: 0, loadsWithPods: 0 };
  /** The existing pods, keyed by UID. */
  readonly pods = new Map<string, SimPod>();
  downUntilMs = 0;
  private readonly around: WorkerSimContext;
  private readonly jobIds: string[] = [];
  private readonly bound = new Map<number, string>();
  /** The attempts that are bound to a pod as of the latest log entry, keyed by fencing token. */
  private open = new Map<number, OpenAttempt>();
  private created = 0;

  constructor(around: WorkerSimContext) {
    this.around = around;
  }

  begin(world: World, nodes: readonly SimNode[], isOver: () => boolean): void {
    if (isOver()) return;
    world.at(world.between(0, 300), () => this.begin(world, nodes, isOver));
    if (world.chance(0.01)) this.downUntilMs = world.nowMs + world.between(0, 9_000);
    if (world.chance(0.03)) this.counts.evicted += Number(this.pods.delete(world.pick([...this.pods.keys()])));
    const change = !supports(this.around.judge.reference.state, "pods") ? undefined : this.next(world);
    const node = world.pick(nodes);
    if (change !== undefined && node.up) node.assembled?.replica.submit(change, undefined, 200, () => undefined);
  }

  private get unfinished(): string[] {
    return this.jobIds.filter((jobId) => findJob(this.around.judge.reference.state, jobId) !== 0);
  }

  private next(world: World): Change | undefined {
    const { state } = this.around.judge.reference;
    const { unfinished } = this;
    if (unfinished.length >= UNFINISHED_MAX) {
      if (world.chance(0.9)) return undefined;
      if (world.chance(0.5)) return { kind: "cancel", jobId: world.pick(unfinished), running: world.pick(["leave", "cancel"] as const) };
      return { kind: "cancel_execution", executionId: executionId(state.idSpace, world.pick([0, ...state.pods.rows.keys()])) };
    }
    const jobId = `pod-${this.jobIds.length}`;
    this.jobIds.push(jobId);
    const policy = {
      jobType: "container",
      delivery: world.pick(["at_most_once", "at_least_once"] as const),
      timeoutMs: world.chance(0.2) ? SHORT_TIMEOUT_MS : LONG_TIMEOUT_MS,
      ...(world.chance(0.2) && { concurrencyKey: "pods" }),
    };
    return { kind: "create", jobId, spec: spec(at(Math.floor(world.wallMs)), policy) };
  }

  create(sequence: number, token: number, timeoutMs: number): string {
    const uid = `uid-${++this.created}`;
    this.pods.set(uid, { uid, sequence, token, timeoutMs, phase: "gated" });
    return uid;
  }

  ungate(pod: SimPod, node: string): void {
    const { world, storming } = this.around;
    const { uid, sequence, token } = pod;
    this.around.guard(() => demand(this.bound.get(token) === uid, "I34", `${uid} started without being bound to token ${token}`));
    this.around.started({ sequence, token, node, atMs: world.nowMs });
    this.counts.started++;
    pod.phase = "running";
    const longestMs = storming ? world.pick([200, 3_000, 20_000]) : 200;
    world.at(world.between(0, longestMs), () => (pod.phase = world.chance(0.15) ? "failed" : "succeeded"));
  }

  delete({ uid, token, timeoutMs }: SimPod): void {
    const attempt = this.open.get(token);
    const mayStop = attempt === undefined || attempt.isCancelled || timeoutMs === SHORT_TIMEOUT_MS;
    this.around.guard(() => demand(mayStop, "I34", `${uid} was deleted under its attempt, which has token ${token}`));
    this.counts.cancelled += Number(attempt?.isCancelled === true);
    this.counts.neverBound += Number(!this.bound.has(token));
    this.pods.delete(uid);
  }

  entry(): void {
    const { state, records } = this.around.judge.reference;
    const { live } = state;
    const before = this.open;
    this.open = new Map();
    for (const [sequence, { pod }] of state.pods.rows) {
      const slot = live.find(sequence);
      demand(state.occupies(slot), "I34", `execution ${sequence} has a pod, but isn't running`);
      if (pod === undefined) continue;
      const token = live.token[slot] as number;
      demand((this.bound.get(token) ?? pod.uid) === pod.uid, "I34", `token ${token} has a second pod`);
      this.bound.set(token, pod.uid);
      const isCancelled = live.state[slot] === liveState.cancelling;
      this.open.set(token, { uid: pod.uid, deadlineMs: live.timerAtMs[slot] as number, isCancelled });
    }
    for (const [token, { uid, deadlineMs }] of before) {
      const isAlive = ["gated", "running"].includes(this.pods.get(uid)?.phase ?? "");
      demand(this.open.has(token) || !isAlive || state.clockMs >= deadlineMs, "I34", `token ${token} ended while ${uid} lives`);
    }
    for (const { jobType, note, sequence } of records) {
      demand(jobType !== "container" || note !== "its node was lost", "I34", `execution ${sequence} was lost with its worker`);
    }
  }

  get isIdle(): boolean {
    return this.pods.size + this.unfinished.length + this.around.judge.reference.state.pods.rows.size === 0;
  }

  finished(): void {
    demand(this.unfinished.length === 0, "I34", `stuck: ${this.unfinished.join(", ")}`);
    demand(this.pods.size === 0, "I34", `left behind: ${JSON.stringify([...this.pods.values()])}`);
    demand(this.around.judge.reference.rows.under("pod").length === 0, "I34", "rows of pods are left behind");
  }
}
