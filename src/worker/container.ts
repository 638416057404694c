// Owns: running the image of a "container" job by the Docker or Podman of this machine, from making the container to its removal. How that
// is spoken to, what a payload may say, and what an earlier process left are in container/.
// (D1) A container has no capabilities, no network of its machine, a bound of processes, and of disks what payload.ts lets through.
// (D2) None outlives its attempt: TERM at the abort, KILL after limits.killGraceMs, and only once it is removed does the attempt end.
// (D3) What it writes is read from before it starts, and is on no disk of the engine.

import type { System } from "../system.ts";
import { messageOf } from "../base/errors.ts";
import { limits } from "../limits.ts";
import { EngineError, read, type Engine } from "./container/engine.ts";
import { StepError, pullReasonOf, step } from "./container/failures.ts";
import { ContainerFiles, fileNamesFor } from "./container/files.ts";
import { OutputDemuxer } from "./container/frames.ts";
import { Meter } from "./container/usage.ts";
import { checkOrder, openedMounts, parseOrder, type ContainerOrder } from "./container/payload.ts";
import { labelsOf, randomId, removeContainer, removeIfOwn, type Owner } from "./container/owner.ts";
import { pull } from "./container/pull.ts";
import { Rounds } from "./container/poll-timer.ts";
import { failedWith, type Executor, type Logger, type RunContext, type RunOutcome } from "./executor.ts";
import { missingSecret } from "./secrets/references.ts";
import { environmentOf } from "./shell/environment.ts";
import { Usages } from "./shell/usage.ts";
import { exitOutcome } from "./exit-codes.ts";

/** The exit code of what a KILL has ended. */
const KILLED = 137;

export type ContainerOptions = {
  readonly system: System;
  readonly engine: Engine;
  readonly owner: Owner;
  /** Folders below which a job may name one to mount. */
  readonly folders: readonly string[];
  readonly logger: Logger;
};

export function containerExecutor(options: ContainerOptions): Executor {
  const containers = new Containers(options);
  return {
    type: "container",
    validate: checkOrder,
    run: (context) => containers.run(context),
    usageOf: (executionId, attempt) => containers.usages.of(executionId, attempt),
    close: () => containers.close(),
  };
}

/** What the engine says of a container. */
type Inspected = {
  readonly State: { readonly ExitCode: number; readonly OOMKilled: boolean };
  readonly HostConfig: { readonly NetworkMode?: string };
};

class Containers {
  readonly usages = new Usages();
  private readonly options: ContainerOptions;
  private readonly rounds: Rounds;
  /** Those that the engine has confirmed as ours. */
  private readonly running = new Set<string>();

  constructor(options: ContainerOptions) {
    this.options = options;
    this.rounds = new Rounds(options.system);
  }

  async run(context: RunContext): Promise<RunOutcome> {
    const { signal } = context;
    const asked = parseOrder(context.payload, context.secretOf ?? missingSecret);
    // What the job says of its resources may be newer than its payload.
    const order = { ...asked, memoryMib: context.memoryMib ?? asked.memoryMib, cpu: context.cpu ?? asked.cpu };
    const body = this.bodyOf(order, context);
    let name: string | undefined;
    try {
      name = await this.make(order, body, context);
      signal.throwIfAborted();
      const files = new ContainerFiles(this.options.engine, name, context);
      await step(`cannot start ${order.image}`, files.begin());
      return await files.end(await this.followed(name, order, context, files));
    } catch (error) {
      return failureOf(error, signal);
    } finally {
      if (name !== undefined) await this.remove(name, context);
    }
  }

  /** At the end of the process; what it does not get done is found by the labels. */
  close(): void {
    for (const name of this.running) removeContainer(this.options.engine, name).catch(() => undefined);
  }

  /** (D1) */
  private bodyOf({ image, entrypoint, command, cwd, env, mounts, memoryMib, cpu }: ContainerOrder, context: RunContext): object {
    const bytes = memoryMib === undefined ? undefined : memoryMib * 2 ** 20;
    return {
      Image: image,
      ...(entrypoint && { Entrypoint: entrypoint }),
      ...(command && { Cmd: command }),
      ...(cwd !== undefined && { WorkingDir: cwd }),
      Env: Object.entries(environmentOf({}, env, context, fileNamesFor(context))).map(([name, value]) => `${name}=${value}`),
      Labels: labelsOf(this.options.owner, context),
      HostConfig: {
        CapDrop: ["ALL"],
        PidsLimit: limits.containerProcessesMax,
        NetworkMode: "default",
        LogConfig: { Type: "none" },
        Mounts: openedMounts(mounts, this.options.folders).map(({ source, target, isReadOnly }) => {
          return { Type: source.startsWith("/") ? "bind" : "volume", Source: source, Target: target, ReadOnly: isReadOnly };
        }),
        // As much with swap as without: none.
        ...(bytes !== undefined && { Memory: bytes, MemorySwap: bytes }),
        // The kernel's smallest quota is a hundredth of a processor; engines refuse less.
        ...(cpu !== undefined && { NanoCpus: Math.round(Math.max(cpu, 0.01) * 1e9) }),
      },
    };
  }

  /** Returns the name of a container that has not started. */
  private async make({ image, login }: ContainerOrder, body: object, context: RunContext): Promise<string> {
    const what = `cannot create a container from ${image}`;
    try {
      return await this.create(body, context);
    } catch (error) {
      if (!(error instanceof EngineError && error.status === 404)) return step(what, Promise.reject(error as Error));
    }
    await step(`cannot pull ${image}`, pull(this.options.engine, image, login, context), pullReasonOf);
    return step(what, this.create(body, context));
  }

  /** Other clusters that share the engine have the same tokens, and a copied data directory has the same id. */
  private async create(body: object, context: RunContext): Promise<string> {
    const { engine, system } = this.options;
    const name = `pawl-${context.token}-${randomId(system)}`;
    try {
      await engine.ask("/containers/create", { method: "POST", query: { name }, body });
      this.running.add(name);
      return name;
    } catch (error) {
      // Without an answer it may be there all the same. But Podman also answers 500 for a name that is taken.
      if (!(error instanceof EngineError && error.status < 500)) await this.remove(name, context);
      throw error;
    }
  }

  /** The outcome, once it has ended; until then it is seen how far it gets. */
  private async followed(name: string, order: ContainerOrder, context: RunContext, files: ContainerFiles): Promise<RunOutcome> {
    const look = (): Promise<void> => files.look();
    this.rounds.add(look);
    try {
      return await this.outcomeOf(name, order, context);
    } catch (error) {
      return failureOf(error, context.signal);
    } finally {
      this.rounds.remove(look);
    }
  }

  private async outcomeOf(name: string, { image, memoryMib }: ContainerOrder, context: RunContext): Promise<RunOutcome> {
    const { engine } = this.options;
    const inspect = async (): Promise<Inspected> => (await engine.ask(`/containers/${name}/json`)) as Inspected;
    const network = (await step(`cannot start ${image}`, inspect())).HostConfig.NetworkMode;
    if (network === "host") return failedWith("containers default to the host network on this node: change that in Docker or Podman");
    const reading = new AbortController();
    const written = await step(`cannot start ${image}`, this.read(name, context, reading.signal));
    try {
      await step(`cannot start ${image}`, engine.ask(`/containers/${name}/start`, { method: "POST" }));
      await step("the container was lost", this.measured(name, context, this.untilEnded(name, context.signal)));
      await this.within(limits.killGraceMs, written.end, reading);
    } finally {
      reading.abort();
    }
    const { ExitCode: code, OOMKilled: wasShort } = (await step("the container was lost", inspect())).State;
    if (code === 0) return exitOutcome(code, context.codes, false);
    if (context.signal.aborted) return failedWith(messageOf(context.signal.reason));
    if (memoryMib === undefined || (code !== KILLED && !wasShort)) return exitOutcome(code, context.codes, wasShort);
    // Not every Podman notes why a container was killed.
    const why = `used more than ${memoryMib} MB`;
    return failedWith(wasShort ? why : `exit code ${code}: it was killed, most likely because it ${why}`);
  }

  /** Resolves when it is being read; `end` when there is no more (D3). */
  private async read(name: string, { output }: RunContext, signal: AbortSignal): Promise<{ readonly end: Promise<void> }> {
    const query = { stream: "true", stdout: "true", stderr: "true" };
    const answer = await this.options.engine.stream(`/containers/${name}/attach`, { method: "POST", query, signal });
    const frames = new OutputDemuxer(output);
    // What it still says behind a broken connection is lost, and its end decides.
    return { end: read(answer, (piece) => frames.write(piece)).catch(() => undefined) };
  }

  /** Waits for `end`, and notes what the container took until then. */
  private async measured(name: string, { executionId, attempt }: RunContext, end: Promise<void>): Promise<void> {
    const meter = new Meter(this.options.engine, name, this.options.system);
    try {
      await end;
    } finally {
      const usage = meter.end();
      if (usage !== undefined) this.usages.add(executionId, attempt, usage);
    }
  }

  private async within(timeoutMs: number, end: Promise<void>, controller: AbortController): Promise<void> {
    const timer = this.options.system.after(timeoutMs, () => controller.abort());
    await end;
    timer.cancel();
  }

  /** (D2) Who does not obey the KILL, or says so too late, is removed by force. */
  private async untilEnded(name: string, aborted: AbortSignal): Promise<void> {
    const { engine, system } = this.options;
    const waiting = new AbortController();
    const kill = (signal: string): void => {
      // One that has ended cannot be told anything.
      engine.ask(`/containers/${name}/kill`, { method: "POST", query: { signal } }).catch(() => undefined);
    };
    let timer: { cancel(): void } | undefined;
    const stop = (): void => {
      kill("SIGTERM");
      timer = system.after(limits.killGraceMs, () => {
        kill("SIGKILL");
        timer = system.after(limits.killGraceMs, () => waiting.abort());
      });
    };
    aborted.addEventListener("abort", stop, { once: true });
    if (aborted.aborted) stop();
    try {
      await read(await engine.stream(`/containers/${name}/wait`, { method: "POST", signal: waiting.signal }), () => undefined);
    } finally {
      aborted.removeEventListener("abort", stop);
      timer?.cancel();
    }
  }

  /** Tries again while the engine itself starts anew, since the container may run on (D2). */
  private async remove(name: string, { jobId, executionId }: RunContext): Promise<void> {
    const { engine, system, logger, owner } = this.options;
    for (let tries = 1; ; tries++) {
      try {
        await (this.running.has(name) ? removeContainer(engine, name) : removeIfOwn(engine, name, owner));
        break;
      } catch (error) {
        if (tries === limits.containerRemovalsMax) {
          logger.error({ jobId, executionId, container: name, reason: messageOf(error) }, "failed to remove a container");
          break;
        }
        await new Promise<void>((resolve) => void system.after(limits.containerRemovalWaitMs * 2 ** (tries - 1), resolve));
      }
    }
    this.running.delete(name);
  }
}

function failureOf(error: unknown, { aborted, reason }: AbortSignal): RunOutcome {
  if (aborted) return failedWith(messageOf(reason));
  if (error instanceof StepError) return failedWith(error.message);
  throw error;
}
