// Runs a "container" job on the local Docker or Podman, from creating the container to removing it.
// (D1) A container has a process limit, no host network, and only the capabilities and mounts that the node allows.
// (D2) An attempt ends only after its container is removed, unless the engine stays down. On abort, the container gets its image's stop
//      signal, then SIGKILL after limits.killGraceMs.
// (D3) Pawl attaches to the container's output before starting it, and the engine never writes that output to disk.
// (D4) If the engine fails, a run is handed back only if its container certainly never started. Otherwise the attempt is lost.

import { backoffMs } from "../base/backoff.ts";
import { messageOf } from "../base/errors.ts";
import { limits } from "../limits.ts";
import { EngineError, isOutage, linesOf, read, wasNeverSent, type Engine } from "./container/engine.ts";
import { ContainerStepError, pullReasonOf, reasonOf, step } from "./container/failures.ts";
import { ContainerFiles, fileNamesFor } from "./container/files.ts";
import { checkOrder, parseContainerSpec, resolveMounts, type ContainerSpec } from "./container/payload.ts";
import { labelsOf, newContainerName, removeContainer, signalContainer } from "./container/owner.ts";
import { pull } from "./container/pull.ts";
import type { EngineOptions, EngineWatch } from "./container/watch.ts";
import { failedWith, type Executor, type OutputSink, type RunContext, type RunOutcome } from "./executor.ts";
import { missingSecret } from "./secrets/references.ts";
import { environmentOf } from "./shell/environment.ts";
import { Usages } from "./shell/usage.ts";
import { exitOutcome } from "./exit-codes.ts";
import type { System, Timer } from "../system.ts";
import type { Usage } from "../jobs/views.ts";

/** The exit code after SIGKILL. */
const KILLED = 137;
const LOST = "the container was lost";

export type ContainerOptions = EngineOptions & {
  readonly watch: EngineWatch;
  /** Jobs may only mount paths under these directories. */
  readonly folders: readonly string[];
  readonly capabilities: readonly string[];
};

export function containerExecutor(options: ContainerOptions): Executor {
  const containers = new Containers(options);
  return {
    type: "container",
    validate: checkOrder,
    open: (host) => options.watch.open(host),
    run: (context) => containers.run(context),
    usageOf: (executionId, attempt) => containers.usages.of(executionId, attempt),
    close: () => containers.close(),
  };
}

type InspectResponse = {
  readonly State: { readonly ExitCode: number; readonly OOMKilled: boolean; readonly Running?: boolean };
  readonly Config?: { readonly StopSignal?: string };
  readonly HostConfig: { readonly NetworkMode?: string };
};

class Containers {
  readonly usages = new Usages();
  private readonly options: ContainerOptions;
  private readonly rounds: PollTimer;
  /** Names of the containers that the engine has confirmed it created for us. */
  private readonly running = new Set<string>();
  /** Names of the containers in `running` that may have started. */
  private readonly started = new Set<string>();

  constructor(options: ContainerOptions) {
    this.options = options;
    this.rounds = new PollTimer(options.system);
  }

  async run(context: RunContext): Promise<RunOutcome> {
    const { engine, watch } = this.options;
    const { signal } = context;
    const parsed = parseContainerSpec(context.payload, context.secretOf ?? missingSecret);
    if (parsed.template !== undefined) return failedWith("payload.template: only a Kubernetes worker can run a job with a pod template");
    // The job's resource settings win, because they may be newer than its payload.
    const spec = { ...parsed, memoryMib: context.memoryMib ?? parsed.memoryMib, cpu: context.cpu ?? parsed.cpu };
    const body = this.bodyOf(spec, context);
    let name: string | undefined;
    watch.attempts.add(context);
    try {
      await watch.clearWayFor(context);
      if (!watch.isUp) return this.handBack();
      name = await this.make(spec, body, context);
      signal.throwIfAborted();
      const files = new ContainerFiles(engine, name, context);
      await step(`cannot start ${spec.image}`, files.begin());
      return await files.end(await this.followed(name, spec, context, files));
    } catch (error) {
      return this.failureOf(error, context, false);
    } finally {
      if (name !== undefined) await this.remove(name, context);
      watch.attempts.delete(context);
    }
  }

  /** Decides whether an error fails the attempt, hands the run back to the cluster, or marks the attempt as lost (D4). */
  private failureOf(error: unknown, context: RunContext, mayHaveStarted: boolean): RunOutcome {
    const { watch } = this.options;
    if (context.signal.aborted) return failedWith(messageOf(context.signal.reason));
    if (!(error instanceof ContainerStepError)) throw error;
    if (!isOutage(error.cause)) return mayHaveStarted ? lost(reasonOf(error.cause)) : failedWith(error.message);
    watch.setUp(false);
    return mayHaveStarted ? lost(watch.outageText) : this.handBack();
  }

  private handBack(): RunOutcome {
    const error = this.options.watch.outageText;
    return { ok: false, error, isGivenBack: true, waitMs: limits.engineGivenBackMs };
  }

  /** Best-effort cleanup at exit. Any containers left over are found later by their labels. */
  close(): void {
    this.options.watch.close();
    for (const name of this.running) removeContainer(this.options.engine, name).catch(() => undefined);
  }

  /** Builds the request that creates a locked-down container (D1). */
  private bodyOf({ image, entrypoint, command, cwd, user, env, mounts, memoryMib, cpu }: ContainerSpec, context: RunContext): object {
    const bytes = memoryMib === undefined ? undefined : memoryMib * 2 ** 20;
    return {
      Image: image,
      ...(entrypoint && { Entrypoint: entrypoint }),
      ...(command && { Cmd: command }),
      ...(cwd !== undefined && { WorkingDir: cwd }),
      ...(user !== undefined && { User: user }),
      Env: Object.entries(environmentOf({}, env, context, fileNamesFor(context))).map(([name, value]) => `${name}=${value}`),
      Labels: labelsOf(this.options.owner, context),
      HostConfig: {
        CapDrop: ["ALL"],
        CapAdd: this.options.capabilities,
        SecurityOpt: ["no-new-privileges"],
        PidsLimit: limits.containerProcessesMax,
        NetworkMode: "default",
        LogConfig: { Type: "none" },
        Mounts: resolveMounts(mounts, this.options.folders).map(({ source, target, isReadOnly }) => {
          return { Type: source.startsWith("/") ? "bind" : "volume", Source: source, Target: target, ReadOnly: isReadOnly };
        }),
        // Setting both limits to the same value disables swap.
        ...(bytes !== undefined && { Memory: bytes, MemorySwap: bytes }),
        // The kernel's minimum quota is 0.01 CPU, and engines reject anything less.
        ...(cpu !== undefined && { NanoCpus: Math.round(Math.max(cpu, 0.01) * 1e9) }),
      },
    };
  }

  /** Creates the container, pulling its image if necessary, and returns its name. */
  private async make({ image, login }: ContainerSpec, body: object, context: RunContext): Promise<string> {
    const what = `cannot create a container from ${image}`;
    try {
      return await this.create(body, context);
    } catch (error) {
      if (!(error instanceof EngineError && error.status === 404)) return step(what, Promise.reject(error as Error));
    }
    await step(`cannot pull ${image}`, pull(this.options.engine, image, login, context), pullReasonOf);
    return step(what, this.create(body, context));
  }

  /** If the engine creates the container despite an error, the next sweep removes it. */
  private async create(body: object, { token }: RunContext): Promise<string> {
    const name = newContainerName(token, this.options.system);
    await this.options.engine.ask("/containers/create", { method: "POST", query: { name }, body });
    this.running.add(name);
    return name;
  }

  private async start(name: string): Promise<void> {
    this.started.add(name);
    try {
      await this.options.engine.ask(`/containers/${name}/start`, { method: "POST" });
    } catch (error) {
      if (wasNeverSent(error) || !isOutage(error)) this.started.delete(name);
      throw error;
    }
  }

  /** Runs the container to its end, polling for checkpoints meanwhile. */
  private async followed(name: string, spec: ContainerSpec, context: RunContext, files: ContainerFiles): Promise<RunOutcome> {
    const poll = (): Promise<void> => files.look();
    this.rounds.add(poll);
    try {
      return await this.outcomeOf(name, spec, context);
    } catch (error) {
      return this.failureOf(error, context, this.started.has(name));
    } finally {
      this.rounds.remove(poll);
    }
  }

  private async outcomeOf(name: string, { image, memoryMib }: ContainerSpec, context: RunContext): Promise<RunOutcome> {
    const { engine } = this.options;
    const inspect = async (): Promise<InspectResponse> => (await engine.ask(`/containers/${name}/json`)) as InspectResponse;
    const created = await step(`cannot start ${image}`, inspect());
    const network = created.HostConfig.NetworkMode;
    if (network === "host") return failedWith("containers default to the host network on this node: change that in Docker or Podman");
    const reading = new AbortController();
    const attached = await step(`cannot start ${image}`, this.read(name, context, reading.signal));
    let wasStopped: boolean;
    try {
      await step(`cannot start ${image}`, this.start(name));
      await step(LOST, this.measured(name, context, this.untilEnded(name, created.Config?.StopSignal || "SIGTERM", context.signal)));
      wasStopped = context.signal.aborted;
      await this.within(limits.killGraceMs, attached.end, reading);
    } finally {
      reading.abort();
    }
    const { ExitCode: code, OOMKilled: oomKilled, Running: isRunning } = (await step(LOST, inspect())).State;
    // Engines report exit code 0 for a running container.
    if (isRunning === true) return lost("Docker or Podman stopped waiting for the container");
    if (code === 0 && !wasStopped) return exitOutcome(code, context.codes);
    if (context.signal.aborted) return failedWith(messageOf(context.signal.reason));
    // Not every Podman version records why a container was killed.
    const mayLackMemory = oomKilled || (code === KILLED && engine.isPodman);
    if (memoryMib === undefined || !mayLackMemory) return exitOutcome(code, context.codes, oomKilled);
    const why = `used more than ${memoryMib} MB`;
    return failedWith(oomKilled ? why : `exit code ${code}: it was killed, most likely because it ${why}`);
  }

  /** Attaches to the container's output stream. The returned `end` promise resolves when the stream closes (D3). */
  private async read(name: string, { output }: RunContext, signal: AbortSignal): Promise<{ readonly end: Promise<void> }> {
    const query = { stream: "true", stdout: "true", stderr: "true" };
    const response = await this.options.engine.stream(`/containers/${name}/attach`, { method: "POST", query, signal });
    const frames = new OutputDemuxer(output);
    // If the connection breaks, later output is lost, but the exit code still decides the outcome.
    return { end: read(response, (chunk) => frames.write(chunk)).catch(() => undefined) };
  }

  /** Waits for `end` and records the container's resource usage. */
  private async measured(name: string, { executionId, redriveId = executionId, attempt }: RunContext, end: Promise<void>): Promise<void> {
    const meter = new Meter(this.options.engine, name, this.options.system);
    try {
      await end;
    } finally {
      const usage = meter.end();
      if (usage !== undefined) this.usages.add(redriveId, attempt, usage);
    }
  }

  private async within(timeoutMs: number, end: Promise<void>, controller: AbortController): Promise<void> {
    const timer = this.options.system.after(timeoutMs, () => controller.abort());
    await end;
    timer.cancel();
  }

  /** Waits for the container to exit. Gives up shortly after SIGKILL, so that the container can be force-removed (D2). */
  private async untilEnded(name: string, stopSignal: string, aborted: AbortSignal): Promise<void> {
    const { engine, system } = this.options;
    const waiting = new AbortController();
    const kill = (signal: string): void => void signalContainer(engine, name, signal);
    let timer: { cancel(): void } | undefined;
    const stop = (): void => {
      kill(stopSignal);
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

  /**
   * Removes the container (D2). If the container may be running, a failed removal is retried, in case the engine is restarting. If removal
   * still fails, the container is left for a later sweep.
   */
  private async remove(name: string, context: RunContext): Promise<void> {
    const { engine, system, logger, watch } = this.options;
    const { jobId, executionId } = context;
    const mayBeRunning = this.started.delete(name);
    for (let tries = 1; mayBeRunning || watch.isUp; tries++) {
      try {
        await removeContainer(engine, name);
        break;
      } catch (error) {
        watch.attempts.delete(context);
        if (!mayBeRunning || tries === limits.containerRemovalsMax) {
          logger.error({ jobId, executionId, container: name, reason: messageOf(error) }, "failed to remove a container");
          break;
        }
        await new Promise<void>((resolve) => void system.after(backoffMs(tries - 1, limits.containerRemovalWaitMs, Infinity), resolve));
      }
    }
    this.running.delete(name);
  }
}

function lost(error: string): RunOutcome {
  return { ok: false, error, isLost: true };
}

// Splits a container's multiplexed output into stdout and stderr. Each frame starts with an 8-byte header: the stream number, three zero
// bytes and the length.

const HEADER_BYTES = 8;
const STDERR = 2;

class OutputDemuxer {
  private readonly output: OutputSink;
  private readonly head = Buffer.alloc(HEADER_BYTES);
  private headBytes = 0;
  private left = 0;

  constructor(output: OutputSink) {
    this.output = output;
  }

  /** Forwards output immediately. Only an incomplete header is buffered. */
  write(chunk: Uint8Array): void {
    for (let at = 0; at < chunk.length;) {
      if (this.left === 0) {
        const taken = chunk.subarray(at, at + HEADER_BYTES - this.headBytes);
        this.head.set(taken, this.headBytes);
        this.headBytes += taken.length;
        at += taken.length;
        if (this.headBytes < HEADER_BYTES) return;
        this.headBytes = 0;
        this.left = this.head.readUInt32BE(4);
      } else {
        const text = chunk.subarray(at, at + this.left);
        this.output.write(this.head[0] === STDERR ? "stderr" : "stdout", text);
        this.left -= text.length;
        at += text.length;
      }
    }
  }
}

// Schedules the polls that read the checkpoint files of running containers.
// (R1) A poll can cost the engine 250 ms of CPU. So only one container is polled at a time, with a pause after each poll.

type ContainerPoll = () => Promise<void>;

/** The minimum pause between polls, as a multiple of the last poll's duration. */
const PAUSE_FACTOR = 10;

export class PollTimer {
  private readonly system: System;
  /** Least recently polled first. */
  private readonly looks = new Set<ContainerPoll>();
  private timer: Timer | undefined;
  private isLooking = false;

  constructor(system: System) {
    this.system = system;
  }

  /** `poll` must not throw. */
  add(poll: ContainerPoll): void {
    this.looks.add(poll);
    this.plan(0);
  }

  remove(poll: ContainerPoll): void {
    this.looks.delete(poll);
    if (this.looks.size > 0) return;
    this.timer?.cancel();
    this.timer = undefined;
  }

  private plan(pauseMs: number): void {
    if (this.isLooking || this.timer !== undefined || this.looks.size === 0) return;
    const waitMs = Math.max(pauseMs, limits.containerLookMs / this.looks.size);
    this.timer = this.system.after(waitMs, () => void this.lookAtNext());
  }

  private async lookAtNext(): Promise<void> {
    this.timer = undefined;
    const [next] = this.looks;
    if (next === undefined) return;
    this.looks.delete(next);
    this.looks.add(next);
    this.isLooking = true;
    const beganMs = this.system.monotonicMs();
    await next();
    this.isLooking = false;
    this.plan(PAUSE_FACTOR * (this.system.monotonicMs() - beganMs));
  }
}

// Tracks a container's CPU and memory from the statistics that the engine streams every few seconds. Engines report nothing after exit, so
// the last moments are missed, and very short runs aren't measured at all.

type StatsSample = {
  readonly cpu_stats?: { readonly cpu_usage?: { readonly total_usage?: number } };
  readonly memory_stats?: { readonly usage?: number; readonly stats?: Readonly<Record<string, number>> };
};

const NS_PER_MS = 1_000_000;
const BYTES_PER_MIB = 2 ** 20;

class Meter {
  private readonly timer: Timer;
  private readonly reading = new AbortController();
  private cpuNs = 0;
  private memoryBytes = 0;

  /** Create this only after the container has started. */
  constructor(engine: Engine, container: string, system: System) {
    this.timer = system.after(limits.containerUsageAfterMs, () => void this.follow(engine, container));
  }

  end(): Usage | undefined {
    this.timer.cancel();
    this.reading.abort();
    if (this.cpuNs === 0) return undefined;
    const memoryMib = this.memoryBytes === 0 ? undefined : Math.ceil(this.memoryBytes / BYTES_PER_MIB);
    return { cpuMs: Math.round(this.cpuNs / NS_PER_MS), memoryMib };
  }

  private async follow(engine: Engine, container: string): Promise<void> {
    try {
      const response = await engine.stream(`/containers/${container}/stats`, { query: { stream: "true" }, signal: this.reading.signal });
      for await (const line of linesOf(response)) if (line.trim() !== "") this.take(JSON.parse(line) as StatsSample);
    } catch {
      // The container has exited, or this engine doesn't report statistics.
      return;
    }
  }

  private take({ cpu_stats: cpu, memory_stats: memory }: StatsSample): void {
    const { inactive_file: idle, total_inactive_file: allIdle } = memory?.stats ?? {};
    this.cpuNs = Math.max(this.cpuNs, cpu?.cpu_usage?.total_usage ?? 0);
    // Exclude the reclaimable page cache, as `docker stats` does.
    this.memoryBytes = Math.max(this.memoryBytes, (memory?.usage ?? 0) - (allIdle ?? idle ?? 0));
  }
}
