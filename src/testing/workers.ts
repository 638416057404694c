// Implements `work` for `testPawl`. A call attaches a worker to the simulated cluster, so the planner applies its concurrency, tags and
// namespaces. With `nodes`, those run testPawl's own `jobs`, and a call only replaces the handlers of those.

import { once } from "node:events";
import { admin } from "../api/access/authentication.ts";
import { captureContext, type InContext } from "../base/async-context.ts";
import type { TakeBody } from "../api/workers/take-schemas.ts";
import { callFrom } from "../api/workers/take-wire.ts";
import type { HostHandler } from "../library/handlers.ts";
import type { TakeSettings } from "../library/node/session.ts";
import type { JobDefinition, WorkOptions } from "../library/types.ts";
import type { CallingWorker } from "../worker/remote/calls.ts";
import { abilityType, hookNames, splitAbilityType } from "../base/abilities.ts";
import { invalid } from "../library/errors.ts";
import { boundHandlers } from "./handler-time.ts";

type Handlers = Record<string, HostHandler>;
type Leave = () => Promise<void>;

export type TestWorkersIo = {
  /** The handlers that the nodes run. */
  readonly onNodes: Handlers;
  settingsOf(jobs: readonly JobDefinition[], options: WorkOptions): TakeSettings;
  attach(worker: CallingWorker, handlers: Handlers, graceMs: number): Leave;
};

export class TestWorkers {
  private readonly io: TestWorkersIo;
  /** The definitions for the default worker, which are those that no call has named. */
  private unclaimed: readonly JobDefinition[];
  private readonly inDefaultWorker = captureContext();
  private stopDefault: Leave | undefined;
  private count = 0;
  private readonly closed = Promise.withResolvers<void>();

  constructor(io: TestWorkersIo, unclaimed: readonly JobDefinition[]) {
    this.io = io;
    this.unclaimed = unclaimed;
  }

  /** Call this only when jobs are about to run. An earlier worker would be given jobs that a later `work` is meant to run. */
  startDefault(): void {
    if (this.unclaimed.length > 0) this.stopDefault ??= this.start(this.unclaimed, {}, this.inDefaultWorker);
  }

  async work(jobs: readonly JobDefinition[], options: WorkOptions, stop: AbortSignal): Promise<void> {
    const leave = this.start(jobs, options, captureContext());
    const rest = this.unclaimed.filter(({ type }) => !jobs.some((job) => job.type === type));
    if (rest.length < this.unclaimed.length) {
      void this.stopDefault?.();
      this.stopDefault = undefined;
      this.unclaimed = rest;
    }
    if (!stop.aborted) await once(stop, "abort");
    await Promise.race([leave?.(), this.closed.promise]);
  }

  /** Stops waiting for grace periods, since nobody will move the clock again. */
  close(): void {
    this.closed.resolve();
  }

  private start(jobs: readonly JobDefinition[], options: WorkOptions, inWorker: InContext): Leave | undefined {
    const { io } = this;
    const { description, graceMs, ...settings } = io.settingsOf(jobs, options);
    const handlers = boundHandlers(settings.handlers, inWorker);
    const body = description as TakeBody;
    const hosted = jobs.filter(({ type }) => Object.hasOwn(io.onNodes, type));
    if (hosted.length > 0) this.replaceOnNodes(hosted, handlers);
    const types = body.types.filter((type) => !Object.hasOwn(io.onNodes, splitAbilityType(type)?.jobType ?? type));
    if (types.length === 0) return undefined;
    const { worker } = callFrom(options.name ?? `test-worker-${++this.count}`, { ...body, types, features: ["steps"] }, admin);
    return io.attach(worker, handlers, graceMs);
  }

  private replaceOnNodes(jobs: readonly JobDefinition[], handlers: Handlers): void {
    const { onNodes } = this.io;
    for (const { type, options } of jobs) {
      for (const hook of hookNames.filter((name) => options[name] !== undefined)) {
        const hookType = abilityType(type, hook);
        if (!Object.hasOwn(onNodes, hookType)) throw invalid("jobs", `to add ${hook} to ${type}, leave out testPawl's \`nodes\``);
        onNodes[hookType] = handlers[hookType] as HostHandler;
      }
      onNodes[type] = handlers[type] as HostHandler;
    }
  }
}
