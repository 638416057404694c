// The main thread of a simulated Kubernetes worker. It uses the real runner, with a small executor that runs pods on the simulated
// Kubernetes in pods.ts.

import { parseExecutionId, tokenText } from "../../src/base/token.ts";
import { limits } from "../../src/limits.ts";
import type { System } from "../../src/system.ts";
import { failedWith, type PodHost, type RunContext, type RunOutcome } from "../../src/worker/executor.ts";
import { isWritten } from "../../src/worker/pod-link.ts";
import type { Attachment } from "../../src/worker/remote/attachment.ts";
import type { MemberFrame } from "../../src/worker/remote/messages.ts";
import { Runner } from "../../src/worker/runner.ts";
import type { StartBatch, StopBatch } from "../../src/worker/types.ts";
import { silent } from "../worker/fixtures.ts";
import { SLOTS } from "./node.ts";
import type { SimKubernetes } from "./pods.ts";
import { warningOf } from "./warnings.ts";
import type { World } from "./world.ts";

export class PodFace {
  private readonly runner: Runner;
  private readonly world: World;
  private readonly system: System;
  private readonly kubernetes: SimKubernetes;
  private readonly attachment: Attachment;
  private readonly seen = new Set<number>();
  private readonly questions = new Map<number, (reply?: MemberFrame) => void>();
  /** Messages from the connection thread wait here, to simulate a busy main thread that handles them late. */
  private readonly inbox: (() => void)[] = [];

  constructor(world: World, system: System, kubernetes: SimKubernetes, attachment: Attachment) {
    this.world = world;
    this.kubernetes = kubernetes;
    this.attachment = attachment;
    const settling = (run: () => void) => (): void => {
      world.promised();
      run();
    };
    this.system = { ...system, after: (delayMs, run) => system.after(delayMs, settling(run)) };
    const executor = { type: "container", validate: () => undefined, run: (context: RunContext) => this.run(context) };
    this.runner = new Runner({
      executors: new Map([[executor.type, executor]]),
      system: this.system,
      slots: SLOTS,
      shard: 0,
      logger: silent,
      vault: { isOpen: true, decrypt: () => undefined },
      outputs: { open: () => ({ write: () => undefined }) },
      report: (batch) => attachment.results(batch),
      saveCheckpoint: async () => undefined,
      storeSteps: async () => [],
      writePod: async (write) => {
        const reply = await this.ask({ kind: "pod", id: this.questions.size, write });
        return reply?.kind === "saved" ? isWritten(reply.error) : undefined;
      },
    });
    void this.sweep();
  }

  start(batch: StartBatch): void {
    for (const token of batch.tokens) {
      this.kubernetes.counts.adoptedAgain += Number(this.seen.has(token));
      this.seen.add(token);
    }
    this.post(() => this.runner.start(batch));
  }

  stop(batch: StopBatch): void {
    this.post(() => this.runner.stop(batch));
  }

  received(frame: MemberFrame): void {
    if (frame.kind === "saved" || frame.kind === "ended") this.post(() => this.questions.get(frame.id)?.(frame));
  }

  leave(): void {
    this.post(() => void this.runner.drain(0));
  }

  holds(_: number, token: number): boolean {
    return this.seen.has(token);
  }

  private post(run: () => void): void {
    if (this.inbox.push(run) > 1) return;
    this.system.after(this.world.between(0, this.world.chance(0.2) ? 1_500 : 2), () => this.inbox.splice(0).forEach((each) => each()));
  }

  private ask(question: Parameters<Attachment["ask"]>[0] & { readonly id: number }): Promise<MemberFrame | undefined> {
    return new Promise((resolve) => {
      this.questions.set(question.id, resolve);
      this.system.after(this.attachment.ask(question) ? limits.proposalTimeoutMs : 0, () => resolve(undefined));
    });
  }

  /** Simulates a request's delay: waits for any API server outage to end, and then for a random time of up to `longestMs`. */
  private reach(longestMs: number): Promise<void> {
    const { world, kubernetes } = this;
    return new Promise((resolve) =>
      this.system.after(Math.max(0, kubernetes.downUntilMs - world.nowMs) + world.between(0, longestMs), resolve),
    );
  }

  private async run({ pod: given, executionId, tokenCounter: token, timeoutMs, signal }: RunContext): Promise<RunOutcome> {
    const { kubernetes } = this;
    const host = given as PodHost;
    let uid = host.adopted?.uid;
    if (uid === undefined) {
      await this.reach(200);
      uid = kubernetes.create(parseExecutionId(executionId.split("-")[0] ?? "", executionId) ?? 0, token, timeoutMs);
      await host.bind({ namespace: "jobs", name: `pawl-${token}`, uid });
    } else kubernetes.counts.adopted++;
    for (;;) {
      await this.reach(300);
      const pod = kubernetes.pods.get(uid);
      if (host.released.aborted) return failedWith("released");
      if (pod === undefined) return { ok: false, error: "the pod is gone", isLost: true };
      if (pod.phase === "succeeded") return { ok: true, deadline: "met", ...(warningOf(token) !== "" && { warning: warningOf(token) }) };
      if (pod.phase === "failed") return failedWith("exit code 1");
      host.waiting(pod.phase === "gated" ? "Unschedulable" : "");
      if (signal.aborted) kubernetes.delete(pod);
      else if (pod.phase === "gated") kubernetes.ungate(pod, "a pod");
    }
  }

  private async sweep(): Promise<void> {
    for (;;) {
      await this.reach(3_000);
      // Occasionally make the worker give up its pods. They are often reassigned to it right away, with the same fencing tokens.
      if (this.world.chance(0.15)) this.runner.releasePods();
      const pods = [...this.kubernetes.pods.values()];
      if (pods.length === 0) continue;
      const reply = await this.ask({ kind: "tokens", id: this.questions.size, tokens: pods.map(({ token }) => tokenText(token, 0)) });
      const ended = (reply?.kind === "ended" && reply.found?.ended) || [];
      for (const pod of pods) if (ended.includes(tokenText(pod.token, 0))) this.kubernetes.delete(pod);
    }
  }
}
