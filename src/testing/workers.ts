// Implements `work` for `testPawl`. A call attaches a worker to the simulated cluster, so the planner applies its concurrency, tags and
// namespaces. Without `strict`, the nodes run testPawl's own `jobs`, and a call only replaces the handlers of those.

import { once } from "node:events";
import { admin } from "../api/access/authentication.ts";
import type { TakeBody } from "../api/workers/take-schemas.ts";
import { callFrom } from "../api/workers/take-wire.ts";
import { SUPERVISE } from "../handler/errors.ts";
import type { HostHandler } from "../library/handlers.ts";
import type { TakeSettings } from "../library/node/session.ts";
import type { JobDefinition, WorkOptions } from "../library/types.ts";
import type { CallingWorker } from "../worker/remote/calls.ts";
import { abilityType, hookNames, splitAbilityType } from "../base/abilities.ts";
import { invalid } from "../library/errors.ts";

type Handlers = Record<string, HostHandler>;
type Leave = () => Promise<void>;

export type TestWorkersIo = {
  /** The handlers that the nodes run. */
  readonly onNodes: Handlers;
  readonly nodeTags: readonly string[];
  settingsOf(jobs: readonly JobDefinition[], options: WorkOptions): TakeSettings;
  attach(worker: CallingWorker, handlers: Handlers, graceMs: number): Leave;
  warn(difference: string): void;
};

export class TestWorkers {
  private readonly io: TestWorkersIo;
  /** The definitions for the default worker, which are those that no call has named. */
  private unclaimed: readonly JobDefinition[];
  private stopDefault: Leave | undefined;
  private count = 0;
  private readonly closed = Promise.withResolvers<void>();

  constructor(io: TestWorkersIo, unclaimed: readonly JobDefinition[]) {
    this.io = io;
    this.unclaimed = unclaimed;
  }

  /** Call this only when jobs are about to run. An earlier worker would be given jobs that a later `work` is meant to run. */
  startDefault(): void {
    if (this.unclaimed.length > 0) this.stopDefault ??= this.start(this.unclaimed, {});
  }

  async work(jobs: readonly JobDefinition[], options: WorkOptions, stop: AbortSignal): Promise<void> {
    const leave = this.start(jobs, options);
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

  private start(jobs: readonly JobDefinition[], options: WorkOptions): Leave | undefined {
    const { io } = this;
    const { handlers, description, graceMs } = io.settingsOf(jobs, options);
    const body = description as TakeBody;
    const hosted = jobs.filter(({ type }) => Object.hasOwn(io.onNodes, type));
    if (hosted.length > 0) this.replaceOnNodes(hosted, handlers, body);
    const types = body.types.filter((type) => !Object.hasOwn(io.onNodes, splitAbilityType(type)?.jobType ?? type));
    if (types.length === 0) return undefined;
    const { worker } = callFrom(
      options.name ?? `test-worker-${++this.count}`,
      { ...body, types, features: ["steps", "large_values"] },
      admin,
    );
    return io.attach(worker, handlers, graceMs);
  }

  private replaceOnNodes(jobs: readonly JobDefinition[], handlers: Handlers, { slots = 1, tags = [] }: TakeBody): void {
    const { io } = this;
    const ignored = tags.find((tag) => !io.nodeTags.includes(tag));
    if (ignored !== undefined) io.warn(`the worker would also run jobs that need the tag ${ignored}`);
    let running = 0;
    for (const { type, options } of jobs) {
      for (const hook of hookNames.filter((name) => options[name] !== undefined)) {
        const hookType = abilityType(type, hook);
        if (!Object.hasOwn(io.onNodes, hookType)) throw invalid("jobs", `to add ${hook} to ${type}, pass \`strict: true\` to testPawl`);
        io.onNodes[hookType] = handlers[hookType] as HostHandler;
      }
      const missing = options.tags?.find((tag) => !tags.includes(tag));
      io.onNodes[type] = (context) => {
        if (missing !== undefined) io.warn(`${type} would wait for a worker with the tag ${missing}`);
        if (++running > slots) io.warn(`the worker would run only ${slots} at a time`);
        // A handler that sleeps never returns, but its supervisor does.
        const run = (): unknown => handlers[type]?.(context);
        return Promise.resolve(context[SUPERVISE]?.(run) ?? run()).finally(() => running--);
      };
    }
  }
}
