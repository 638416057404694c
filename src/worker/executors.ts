// Owns: which executors a node has, put together from its configuration. Every node needs the same plugins, or placement by tags.

import path from "node:path";
import type { Usage } from "../jobs/views.ts";
import type { System } from "../system.ts";
import type { Executor, ExecutorHost, Logger } from "./executor.ts";
import type { Handler, PluginRow } from "./plugin.ts";
import { inheritanceWarning, withholdCapabilities } from "../base/children.ts";
import { PawlError } from "../base/errors.ts";
import type { ContainerSettings } from "./container/discovery.ts";
import { checkOrder } from "./container/payload.ts";
import type { EmailOptions } from "./email.ts";
import type { InboxSettings } from "./email/inbox.ts";
import { Journal } from "./journal.ts";
import { checkRequest } from "./request.ts";
import { noopExecutor } from "./noop.ts";
import { unprocessable } from "./payload.ts";
import { handlerExecutor, loadPlugins } from "./plugin.ts";
import { shellExecutor } from "./shell.ts";
import { Cgroups } from "./shell/cgroups.ts";
import type { Account } from "../base/children.ts";
import { killLeftovers } from "./shell/kill.ts";
import { Pipes } from "./shell/pipes.ts";
import { processTable } from "./shell/processes.ts";
import type { ProcessTable } from "./shell/processes.ts";

export type ExecutorOptions = {
  readonly system: System;
  /** Ranges beyond public addresses that http jobs may reach. */
  readonly httpAllow: readonly string[];
  /** Ranges that they may not reach, whatever is opened. */
  readonly httpRefuse?: readonly string[] | undefined;
  /** Certificates (PEM) of authorities that their targets may have besides the usual ones. */
  readonly httpCa?: string | undefined;
  readonly shellEnabled: boolean;
  /** As whom commands run; as this process when undefined. */
  readonly shellAccount?: Account | undefined;
  /** Undefined where container jobs are off. */
  readonly container?: ContainerSettings | undefined;
  /** Undefined where email jobs are off. */
  readonly email?: Pick<EmailOptions, "server" | "from"> | undefined;
  /** Catches mail where there is no `email`. */
  readonly inbox?: InboxSettings | undefined;
  /** The node's own folder, for the journal of running commands; undefined where there are none. */
  readonly dataDir: string | undefined;
  readonly plugins: readonly PluginRow[];
  /** What the plugins' paths are relative to. */
  readonly baseDir: string;
  /** Handlers of an embedding process, by job_type. */
  readonly handlers?: Readonly<Record<string, Handler>> | undefined;
  readonly logger: Logger;
};

/**
 * The executors by job_type. Kills first what an earlier process of this node left running, also when shell jobs are no
 * longer enabled (H6h). Throws PawlError("config") for a plugin that cannot be used or a type that is defined twice.
 */
export async function buildExecutors(options: ExecutorOptions): Promise<Map<string, Executor>> {
  const { system, dataDir, logger } = options;
  const journal = dataDir === undefined ? undefined : new Journal(path.join(dataDir, "shell"));
  const table = processTable();
  const { killed, living } = journal === undefined ? { killed: [], living: [] } : killLeftovers(journal, table, system);
  const left = "a command left behind by an earlier process of this node";
  for (const { jobId, executionId } of killed) logger.warn({ jobId, executionId }, `killed ${left}`);
  for (const { jobId, executionId } of living) logger.error({ jobId, executionId }, `failed to kill ${left}`);
  const handlers = Object.entries(options.handlers ?? {}).map(([type, run]) => handlerExecutor(type, run));
  const own = [...(await loadPlugins(options.plugins, options.baseDir)), ...handlers];
  const warning = options.shellEnabled || own.length > 0 ? inheritanceWarning(options.shellAccount !== undefined) : undefined;
  if (warning !== undefined) logger.warn({}, warning);
  const all = [
    noopExecutor(system),
    await httpOf(options),
    options.shellEnabled && journal !== undefined ? openShell(options, requireGroups(journal), table) : disabledShell,
    ...(await emailOf(options, own)),
    ...(await containerOf(options, own)),
    ...own,
  ];
  const executors = new Map<string, Executor>();
  for (const executor of all) {
    if (executors.has(executor.type)) {
      const text = `job_type "${executor.type}" is defined twice: give the plugin or handler a different type`;
      throw new PawlError("config", text, { field: "plugins" });
    }
    executors.set(executor.type, executor);
  }
  return executors;
}

/** What sends requests is loaded with the first job that has one; at once where there are settings of it, which may be wrong. */
async function httpOf({ system, httpAllow, httpRefuse = [], httpCa }: ExecutorOptions): Promise<Executor> {
  let host: ExecutorHost | undefined;
  const load = async (): Promise<Executor> => {
    const { httpExecutor } = await import("./http.ts");
    const executor = httpExecutor({ system, allowAddresses: httpAllow, refuseAddresses: httpRefuse, ca: httpCa });
    if (host !== undefined) executor.open?.(host);
    return executor;
  };
  if (httpAllow.length + httpRefuse.length > 0 || httpCa !== undefined) return load();
  let loading: Promise<Executor> | undefined;
  let loaded: Executor | undefined;
  return {
    type: "http",
    validate: checkRequest,
    run: async (context) => (loaded ??= await (loading ??= load())).run(context),
    open: (given) => void (host = given),
    restingCount: () => loaded?.restingCount?.() ?? 0,
    close: () => loaded?.close?.(),
  };
}

/** What the cluster is told. */
export function offeredTypes(executors: ReadonlyMap<string, Executor>): string[] {
  return [...executors.values()].filter(({ isOff }) => isOff !== true).map(({ type }) => type);
}

/** What an attempt took of this node, if that ran it. */
export function usageIn(executors: ReadonlyMap<string, Executor>, executionId: string, attempt: number): Usage | undefined {
  for (const executor of executors.values()) {
    const usage = executor.usageOf?.(executionId, attempt);
    if (usage !== undefined) return usage;
  }
  return undefined;
}

function openShell({ system, dataDir, logger, shellAccount: account }: ExecutorOptions, journal: Journal, table: ProcessTable): Executor {
  if (account !== undefined) withholdCapabilities();
  const cgroups = Cgroups.tried();
  const means = cgroups === undefined ? "session, parent and environment, because cgroups can't be created here" : "cgroup";
  logger.info({}, `a shell job's child processes are stopped with it; they are tracked by ${means}`);
  const pipes = new Pipes(path.join(dataDir ?? "", "pipes"), account);
  return shellExecutor({ system, journal, table, cgroups, account, pipes });
}

function requireGroups(journal: Journal): Journal {
  if (process.platform !== "win32") return journal;
  const text = "shell.enabled: shell jobs need POSIX process groups, which Windows doesn't support";
  throw new PawlError("config", text, { field: "shell.enabled" });
}

/** A type of that name that users wrote before there was this one goes on working. */
async function emailOf({ email, inbox, httpCa, system }: ExecutorOptions, own: readonly Executor[]): Promise<Executor[]> {
  if (email !== undefined) {
    const { emailExecutor } = await import("./email.ts");
    return [emailExecutor({ ...email, ca: httpCa })];
  }
  if (own.some(({ type }) => type === "email")) return [];
  return [inbox === undefined ? disabledEmail : (await import("./email/inbox.ts")).inboxExecutor(inbox, system)];
}

/** As for email, a type of that name that users wrote goes on working. */
async function containerOf({ container, dataDir, system, logger }: ExecutorOptions, own: readonly Executor[]): Promise<Executor[]> {
  const setting = "set container.enabled = true in a node's settings, or start a worker with --container";
  if (container === undefined || dataDir === undefined) {
    return own.some(({ type }) => type === "container") ? [] : [disabledContainer(`container jobs are off: ${setting}`)];
  }
  const { openEngine } = await import("./container/discovery.ts");
  return [await openEngine(container, dataDir, system, logger)];
}

function disabledContainer(why: string): Executor {
  const refuse = (): never => {
    throw unprocessable("job_type", why);
  };
  return { type: "container", isOff: true, check: checkOrder, validate: refuse, run: refuse };
}

/** Says what to do instead of pretending not to know the type. */
const disabledShell: Executor = { type: "shell", isOff: true, validate: refuseShell, run: refuseShell };

function refuseShell(): never {
  throw unprocessable("job_type", "shell jobs are off: set shell.enabled = true on every node that should run them");
}

const disabledEmail: Executor = { type: "email", isOff: true, validate: refuseEmail, run: refuseEmail };

function refuseEmail(): never {
  throw unprocessable("job_type", "email jobs are off: set email.url and email.from on every node that should run them");
}
