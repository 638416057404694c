// A standalone worker, used by `pawl worker` and createWorker(). It has the same executors as a node, plus a thread that connects to the
// cluster. It stores no jobs, opens no port and may exit at any time.
// (W1) When stopped gracefully, the worker refuses new work and gives running attempts the grace period to finish. It hands unfinished
//      attempts back to the cluster, and then waits until all results are acknowledged.

import { availableParallelism, hostname, totalmem } from "node:os";
import { resolve as absolute } from "node:path";
import type { Worker } from "node:worker_threads";
import { pino, type Logger } from "pino";
import { isLoopback } from "./base/address.ts";
import { withholdDescriptors, type Account } from "./base/children.ts";
import { PawlError } from "./base/errors.ts";
import { startThread } from "./base/packed.ts";
import { makeTemporaryFolder } from "./base/temporary.ts";
import { version } from "./base/version.ts";
import { accountOf } from "./config/account.ts";
import { isCapability } from "./config/capabilities.ts";
import { makePrivate } from "./config/exposure.ts";
import { MembersFile } from "./config/members-file.ts";
import { isTemplateTag } from "./definition/pod-templates.ts";
import type { SavedProgress } from "./jobs/about.ts";
import { limits } from "./limits.ts";
import { realSystem } from "./system.ts";
import type { AlertFindings } from "./worker/alerts/context.ts";
import { usualSocket, type ContainerSettings } from "./worker/container/discovery.ts";
import type { InboxSettings } from "./worker/email/inbox.ts";
import { openExecutors } from "./worker/executor-host.ts";
import type { Executor } from "./worker/executor.ts";
import { buildExecutors, offeredTypes } from "./worker/executors.ts";
import type { Handler, PluginRow } from "./worker/plugin.ts";
import { isWritten } from "./worker/pod-link.ts";
import { OutputUploader } from "./worker/remote/output-upload.ts";
import type { FromThread, ThreadOptions, ToThread } from "./worker/remote/port.ts";
import { type ReplyFields, type RequestFields, type RequestKind } from "./worker/remote/requests.ts";
import { handingBack } from "./worker/remote/hand-back.ts";
import { startGuardian } from "./worker/remote/start-guardian.ts";
import { Runner } from "./worker/runner.ts";
import { runtimeFolder } from "./worker/shell/pipes.ts";
import { allRefused } from "./handler/step-batches.ts";

export { usualSocket };

export type WorkerOptions = {
  /** Member URLs. One is enough, since the others are discovered. */
  readonly servers: readonly string[];
  /** A file in which to remember the discovered members, in case `servers` are gone after a restart. */
  readonly membersFile?: string | undefined;
  /** A token with worker:run in all namespaces. */
  readonly token?: string | undefined;
  /** A file that contains the token, as an alternative to `token`. It is reread for each new connection. */
  readonly tokenFile?: string | undefined;
  /** A CA certificate (PEM) to trust instead of the system's. */
  readonly ca?: string | undefined;
  /** 1 to 63 characters, unique among running workers. Defaults to the host name plus four random hex digits. */
  readonly name?: string | undefined;
  /** Handler functions, keyed by job_type. */
  readonly handlers?: Readonly<Record<string, Handler>> | undefined;
  readonly plugins?: readonly PluginRow[] | undefined;
  /** Whether to run shell jobs. */
  readonly shell?: boolean | undefined;
  /** The user to run commands as, instead of this process's user. Setting it enables shell jobs unless `shell` is false. */
  readonly shellUser?: string | undefined;
  /** Whether to run container jobs. Pass an object to set the engine's socket, the folders that jobs may mount, or capabilities. */
  readonly container?:
    | boolean
    | {
        readonly socket?: string | undefined;
        readonly mounts?: readonly string[] | undefined;
        readonly capabilities?: readonly string[] | undefined;
      }
    | undefined;
  /** Whether to run HTTP jobs. Defaults to true. */
  readonly http?: boolean | undefined;
  /** Private networks that HTTP jobs may reach. A job that targets any other private address is handed back to the cluster. */
  readonly httpAllowAddresses?: readonly string[] | undefined;
  /** The maximum number of concurrent attempts. Defaults to 100. */
  readonly slots?: number | undefined;
  readonly tags?: readonly string[] | undefined;
  /** Run only jobs in these namespaces. */
  readonly namespaces?: readonly string[] | undefined;
  /** The CPUs and memory (MiB) offered to jobs that declare resources. The defaults are based on what the machine has. */
  readonly cpu?: number | undefined;
  readonly memoryMb?: number | undefined;
  /** How long running attempts get to finish when the worker is stopped. Defaults to 20 s. */
  readonly graceMs?: number | undefined;
  /** How long the worker can be silent before the cluster considers its attempts lost. Defaults to 15 s. */
  readonly lostAfterMs?: number | undefined;
  /** Exit after being idle for this long. */
  readonly exitWhenIdleMs?: number | undefined;
  /** A pino logger. By default, warnings and errors go to stderr. */
  readonly logger?: Logger | undefined;
};

export type RunningWorker = {
  readonly name: string;
  /**
   * Resolves when the worker exits, whether it was stopped, was idle for too long, or was rejected by the cluster. If it was rejected, the
   * result has an `error`. The process's exit code is then set to 1, unless your program has read `ended` or called stop().
   */
  readonly ended: Promise<WorkerEnd>;
  /** Stops taking work, gives running attempts the grace period to finish, and disconnects. */
  stop(): Promise<WorkerEnd>;
  /** Kills running attempts immediately. */
  abandon(): void;
};

/** `unsettled` counts the results that no member has acknowledged. */
export type WorkerEnd = { readonly unsettled: number; readonly error?: PawlError | undefined };

/** Joins a cluster as a worker, and resolves once it is ready for work. Rejects with a PawlError if permanently refused. */
export async function createWorker(options: WorkerOptions): Promise<RunningWorker> {
  const logger = options.logger ?? pino({ level: "warn", base: null }, process.stderr);
  const worker = await startWorker({ ...options, logger });
  await worker.attached;
  let isWatched = false;
  void worker.ended.then(({ error }) => {
    if (error === undefined) return;
    logger.error({ name: worker.name }, `the worker has stopped permanently: ${error.message}`);
    if (!isWatched) process.exitCode ||= 1;
  });
  const watched = (end: Promise<WorkerEnd>): Promise<WorkerEnd> => {
    isWatched = true;
    return end;
  };
  return {
    name: worker.name,
    get ended() {
      return watched(worker.ended);
    },
    stop: () => watched(worker.stop()),
    abandon: () => worker.abandon(),
  };
}

/** Like createWorker(), but doesn't wait for the cluster. `inbox` is the inbox of a local `pawl dev`. */
export async function startWorker(
  options: WorkerOptions & { readonly inbox?: InboxSettings | undefined; readonly containerExecutor?: Executor | undefined },
): Promise<RunningWorker & { readonly attached: Promise<void> }> {
  const name = options.name ?? defaultName();
  checkOptions(options, name);
  withholdDescriptors();
  const logger = options.logger ?? pino({ level: "silent" });
  const container = containerOf(options);
  const { shellUser, shell: shellEnabled = shellUser !== undefined } = options;
  const shellAccount = shellEnabled && shellUser !== undefined ? shellAccountOf(shellUser) : undefined;
  if (options.tokenFile !== undefined) makePrivate([absolute(options.tokenFile)], shellAccount?.name);
  const folder = shellEnabled || container !== undefined ? makeTemporaryFolder("pawl-worker-", runtimeFolder()) : undefined;
  if (folder !== undefined) startGuardian({ folder, socket: container?.socket }, logger);
  const executors = await buildExecutors({
    system: realSystem,
    logger,
    handlers: options.handlers,
    plugins: options.plugins ?? [],
    baseDir: process.cwd(),
    httpAllow: options.httpAllowAddresses ?? [],
    shellEnabled,
    shellAccount,
    container,
    dataDir: folder,
    inbox: options.inbox,
  });
  if (options.http === false) executors.delete("http");
  for (const [type, executor] of executors) {
    if (type === "http" || (type === "container" && container !== undefined)) executors.set(type, handingBack(executor, name, realSystem));
  }
  if (options.containerExecutor !== undefined) executors.set("container", handingBack(options.containerExecutor, name, realSystem));
  return new RemoteWorker(name, options, executors, logger);
}

/** Throws if the options are invalid or no member accepts the token. It doesn't take any work or load any plugins. */
export async function tryWorker(options: WorkerOptions & { readonly name: string; readonly token: string }): Promise<void> {
  checkOptions(options, options.name);
  const { httpExecutor } = await import("./worker/http.ts");
  httpExecutor({ system: realSystem, allowAddresses: options.httpAllowAddresses ?? [] }).close?.();
  await (await import("./worker/remote/probe.ts")).probe(options, realSystem);
}

function shellAccountOf(name: string): Account {
  try {
    return accountOf(name);
  } catch (error) {
    if (!(error instanceof PawlError)) throw error;
    const text = `shell-user: ${error.message}; use a dedicated user, and start the worker as root (see docs/commands.md)`;
    throw new PawlError("config", text, { field: "shell-user", cause: error });
  }
}

function defaultName(): string {
  const digits = Math.floor(realSystem.random() * 65_536)
    .toString(16)
    .padStart(4, "0");
  return `${
    hostname()
      .replaceAll(/[^A-Za-z0-9._-]/g, "-")
      .slice(0, 50) || "worker"
  }-${digits}`;
}

function checkOptions(options: Parameters<typeof startWorker>[0], name: string): void {
  const { servers, namespaces = [], tags = [], slots = 1, lostAfterMs = limits.workerLostMinMs, graceMs = 0 } = options;
  const refuse = (field: string, expected: string): never => {
    throw new PawlError("config", `${field}: expected ${expected}`, { field });
  };
  if (options.containerExecutor?.pool !== undefined && lostAfterMs !== limits.workerLostMinMs) {
    refuse("lost-after", "15s for a Kubernetes worker, so that another takes over its pods before they time out");
  }
  if (servers.length === 0) refuse("servers", "the URL of a member, like https://10.0.0.1:7500");
  for (const server of servers) {
    const url = URL.parse(server);
    if (url === null || !/^https?:$/.test(url.protocol)) {
      refuse("servers", `a URL like https://10.0.0.1:7500, got ${JSON.stringify(server)}`);
    } else if (url.protocol === "http:" && !isLoopback(url.hostname.replaceAll(/[[\]]/g, ""))) {
      refuse("servers", `https:// for ${url.host}, because the worker's token and job secrets are sent over it`);
    }
  }
  if (!/^[A-Za-z0-9][A-Za-z0-9._-]{0,62}$/.test(name)) refuse("name", "1 to 63 letters, digits or . _ -, starting with a letter or digit");
  const other = namespaces.find((each) => !/^[a-z0-9](?:[a-z0-9-]{0,61}[a-z0-9])?$/.test(each));
  if (other !== undefined) refuse("namespaces", `1 to 63 lowercase letters, digits or inner hyphens, got ${JSON.stringify(other)}`);
  const tagsMax = limits.workerTagsMax + Math.min(tags.filter(isTemplateTag).length, limits.podTemplatesMax);
  if (tags.length > tagsMax || tags.some((tag) => Array.from(tag).length > 64)) {
    refuse("tags", `at most ${limits.workerTagsMax} tags of up to 64 characters`);
  }
  if (!Number.isInteger(slots) || slots < 1 || slots > limits.slotsMax) refuse("slots", `an integer from 1 to ${limits.slotsMax}`);
  const unknown = containerOf(options)?.capabilities?.find((each) => !isCapability(each));
  if (unknown !== undefined) refuse("container-capabilities", `Linux capabilities, like CHOWN, got ${JSON.stringify(unknown)}`);
  if (graceMs < 0 || graceMs > limits.workerGraceMaxMs) refuse("grace", "at most 1h");
  if (lostAfterMs < limits.workerLostMinMs || lostAfterMs > limits.workerLostMaxMs) refuse("lost-after", "15s to 1h");
}

function containerOf({ container = false }: WorkerOptions): (ContainerSettings & { readonly socket: string }) | undefined {
  if (container === false) return undefined;
  const { socket = usualSocket(), mounts = [], capabilities } = container === true ? {} : container;
  return { socket, mounts, capabilities };
}

class RemoteWorker implements RunningWorker {
  readonly name: string;
  readonly attached: Promise<void>;
  readonly ended: Promise<WorkerEnd>;
  private readonly options: WorkerOptions;
  private readonly executors: ReadonlyMap<string, Executor>;
  private readonly logger: Logger;
  private readonly membersFile: MembersFile | undefined;
  private readonly thread: Worker;
  private readonly runner: Runner;
  private readonly outputs = new OutputUploader(realSystem, (outputs, isAnswered) => this.post({ kind: "outputs", outputs, isAnswered }));
  private readonly questions = new Map<number, { readonly kind: RequestKind; settle(reply?: object): void }>();
  private lastQuestion = 0;
  private cluster = "";
  private idleSinceMs = realSystem.monotonicMs();
  private isStopping = false;
  private hasEnded = false;
  private settleAttached: { resolve(): void; reject(error: Error): void } = { resolve: () => undefined, reject: () => undefined };
  private settleEnded: (end: WorkerEnd) => void = () => undefined;

  constructor(name: string, options: WorkerOptions, executors: ReadonlyMap<string, Executor>, logger: Logger) {
    this.name = name;
    this.options = options;
    this.executors = executors;
    this.logger = logger;
    this.attached = new Promise((resolve, reject) => (this.settleAttached = { resolve, reject }));
    // Avoid an unhandled rejection. Callers that don't await `attached` get the error from `ended`.
    this.attached.catch(() => undefined);
    this.ended = new Promise((resolve) => (this.settleEnded = resolve));
    const { membersFile, servers } = options;
    this.membersFile = membersFile ? new MembersFile(membersFile, servers, (text) => logger.warn({ name }, text)) : undefined;
    this.thread = this.startThread();
    this.runner = new Runner({
      executors,
      logger,
      system: realSystem,
      shard: 0,
      slots: options.slots ?? limits.workerSlots,
      // Secrets arrive decrypted, because a worker doesn't have the cluster key.
      vault: { isOpen: true, decrypt: (_namespace, _name, value) => value },
      outputs: this.outputs,
      report: (batch) => {
        this.idleSinceMs = realSystem.monotonicMs();
        this.outputs.ended(batch.sequences);
        this.post({ kind: "results", batch });
      },
      saveCheckpoint: (...sent) => this.save(...sent),
      storeSteps: async (writes) => (this.hasEnded ? allRefused(writes) : (await this.ask("steps", { writes }))?.refused),
      writePod: (write) => this.ask("pod", { write }).then((reply) => reply && isWritten(reply.error)),
      reportProgress: (report) => this.post("step" in report ? { kind: "currentStep", ...report } : { kind: "progress", ...report }),
      investigate: (executionId, withinMs) => this.investigate(executionId, withinMs),
    });
    openExecutors(executors, {
      withdraw: (types) => this.post({ kind: "withdrawn", types }),
      cannotReach: (targets) => this.post({ kind: "targets", targets }),
      endedTokens: async (tokens) => (await this.ask("tokens", { tokens }))?.found,
    });
    if (options.exitWhenIdleMs !== undefined) this.watchIdle(options.exitWhenIdleMs);
  }

  private startThread(): Worker {
    const { servers, token = "", tokenFile, ca, tags = [], namespaces = [], cpu, memoryMb, exitWhenIdleMs } = this.options;
    const offer = {
      types: offeredTypes(this.executors),
      namespaces,
      version,
      cpuMilli: 1_000 * (cpu ?? availableParallelism()),
      memoryMib: memoryMb ?? Math.floor((0.8 * totalmem()) / 2 ** 20),
      ...(exitWhenIdleMs === undefined ? {} : { leavesIdle: true }),
    };
    const about = {
      node: this.name,
      slots: this.options.slots ?? limits.workerSlots,
      tags,
      offer,
      lostAfterMs: this.options.lostAfterMs ?? limits.workerLostMinMs,
    };
    const remembered = this.membersFile?.read() ?? [];
    const [pool, shellUser] = [this.executors.get("container")?.pool, this.executors.get("shell")?.shellUser];
    const workerData: ThreadOptions = { servers, remembered, token, tokenFile, ca, about, pool, shellUser };
    const thread = startThread("worker/remote/thread", workerData);
    thread.on("message", (message: FromThread) => this.take(message));
    thread.on("error", (error) => {
      throw error;
    });
    return thread;
  }

  private post(message: ToThread): void {
    this.thread.postMessage(message);
  }

  private take(message: FromThread): void {
    switch (message.kind) {
      case "attached":
        this.logger.info({ name: this.name }, "attached");
        this.idleSinceMs = Math.max(this.idleSinceMs, realSystem.monotonicMs());
        if (message.clusterId !== this.cluster) this.runner.countAnew();
        this.cluster = message.clusterId;
        this.dropMemberQuestions();
        return this.settleAttached.resolve();
      case "members":
        return this.membersFile?.write(message.urls);
      case "start":
        return this.runner.start(message.batch);
      case "stop":
        return this.runner.stop(message.batch);
      case "heard":
        return this.runner.heard(message.executionId, message.token);
      case "reply":
        return this.questions.get(message.id)?.settle(message.frame);
      case "outputs_left":
        return this.outputs.left();
      case "warn":
        return this.logger.warn({ name: this.name }, message.text);
      case "failed":
        return this.end({ unsettled: 0, error: new PawlError(message.code, message.message) });
      case "left":
        return this.end({ unsettled: message.unsettled });
    }
  }

  private end(end: WorkerEnd): void {
    this.settleAttached.reject(end.error ?? new PawlError("unavailable", "the worker was stopped before it connected"));
    this.settleEnded(end);
    this.hasEnded = true;
    this.dropMemberQuestions();
    this.abandon();
    void this.thread.terminate();
  }

  abandon(): void {
    this.runner.releasePods();
    for (const executor of this.executors.values()) executor.close?.();
  }

  private async save(executionId: string, token: number, progress: SavedProgress): Promise<void> {
    const reply = await this.ask("save", { executionId, token, ...progress });
    if (reply === undefined) throw new PawlError("timeout", "no member answered in time", { outcome: "unknown" });
    if (reply.error !== undefined) throw new PawlError(reply.error.code, reply.error.message);
  }

  /** Fails the requests whose connection is gone. A save needs no welcome, so it may have been sent on the new connection already. */
  private dropMemberQuestions(): void {
    for (const question of this.questions.values()) if (question.kind !== "save") question.settle();
  }

  /** Asks the connected member for the run details that an alert needs, because a worker stores neither state nor output. */
  private async investigate(executionId: string, withinMs: number): Promise<AlertFindings | undefined> {
    const timeoutMs = withinMs + Math.min(withinMs, limits.alertFetchRelayMs);
    return (await this.ask("investigate", { executionId, withinMs }, timeoutMs))?.findings;
  }

  /** Undefined if no member replies in time. */
  private ask<Kind extends RequestKind>(
    kind: Kind,
    fields: RequestFields<Kind>,
    timeoutMs: number = limits.proposalTimeoutMs,
  ): Promise<ReplyFields<Kind> | undefined> {
    if (this.hasEnded) return Promise.resolve(undefined);
    const id = ++this.lastQuestion;
    return new Promise((resolve) => {
      const settle = (reply?: object): void => {
        timer.cancel();
        this.questions.delete(id);
        resolve(reply);
      };
      const timer = realSystem.after(timeoutMs, () => settle());
      this.questions.set(id, { kind, settle });
      this.post({ kind, id, ...fields } as ToThread);
    });
  }

  private watchIdle(idleMs: number): void {
    realSystem.after(Math.min(idleMs, limits.workerBeatMs) / 2, () => {
      if (this.isStopping) return;
      if (this.runner.held().length > 0 || realSystem.monotonicMs() - this.idleSinceMs < idleMs) return this.watchIdle(idleMs);
      this.logger.info({ name: this.name }, "exiting because the worker is idle");
      void this.stop();
    });
  }

  async stop(): Promise<WorkerEnd> {
    if (this.isStopping) return this.ended;
    this.isStopping = true;
    this.post({ kind: "leaving" });
    await this.runner.drain(this.options.graceMs ?? limits.workerGraceMs);
    await this.runner.giveBack();
    this.post({ kind: "leave", patienceMs: limits.workerLeaveMs });
    return this.ended;
  }
}
