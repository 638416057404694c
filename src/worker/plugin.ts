// Owns: executors that users write: modules named in the configuration, and handlers of a process that embeds Pawl. They run on the
// face's thread, never on the core's; what they throw fails their attempt only.
// (U1) What user code gets is a plain object of its own; what it returns is kept only where its job says so (handler/values.ts).

import path from "node:path";
import { pathToFileURL } from "node:url";
import type { Briefing, FailedRun, Late } from "./alerts/context.ts";
import type { Executor, RunContext, RunOutcome } from "./executor.ts";
import { PawlError, messageOf } from "../base/errors.ts";
import { packed } from "../base/packed.ts";
import type { StoredNewsEvent, Undelivered } from "../jobs/about.ts";
import { checkpointText, progressJson, succeededWith } from "../handler/values.ts";
import { succeeded } from "./executor.ts";
import { unprocessable } from "./payload.ts";
import { Template, wordsOf } from "./alerts/templates.ts";
import type { TemplateValues } from "./alerts/templates.ts";
import { thrownText } from "../handler/thrown.ts";
import { followedRun } from "../handler/upstream.ts";
import type { FollowedRun } from "../handler/upstream.ts";
import { payloadWith } from "./inputs.ts";
import { SUPERVISE } from "../handler/errors.ts";
import type { StepFunctions } from "../handler/step-types.ts";
import { AttemptSteps } from "../handler/steps.ts";

/** Lines that a handler writes; they are kept as the attempt's output, each with its level. */
export type HandlerLogger = {
  info(message: string): void;
  warn(message: string): void;
  error(message: string): void;
};

/** What a plugin or handler is given for one attempt. */
export type HandlerContext = StepFunctions & {
  readonly payload: unknown;
  readonly executionId: string;
  readonly jobId: string;
  /** The job's `job_type`. */
  readonly jobType: string;
  /** The job's namespace. */
  readonly namespace: string;
  /** The job's labels. Empty if it has none. */
  readonly labels: Readonly<Record<string, string>>;
  /** This run's inputs, which are also fields of the payload. Empty if the job has none. */
  readonly inputs: Readonly<Record<string, string>>;
  /** The W3C trace context that the job was submitted with. Use it as the parent of this attempt's span. */
  readonly traceparent?: string | undefined;
  /** Fencing token, decimal: whoever stores something by it refuses lower ones. Compare as BigInt. */
  readonly token: string;
  /** From 1. */
  readonly attempt: number;
  /** Milliseconds since 1970 UTC. */
  readonly scheduledAtMs: number;
  /** Aborts at the timeout or a cancellation. Code that goes on is no longer waited for. */
  readonly signal: AbortSignal;
  readonly logger: HandlerLogger;
  /** What the attempts before this one have saved last, wherever they ran; undefined for nothing. */
  readonly checkpoint?: unknown;
  /**
   * Saves how far this attempt has got, any JSON value up to 4 KiB: a next attempt begins with it.
   * It returns before the value is stored: the newest is sent once a second, so a crash can lose the latest saves.
   * Throws when it is too large.
   */
  save(value: unknown): void;
  /** Says that this attempt is alive, where its job has a heartbeat_timeout; log lines and save() say so too. */
  heartbeat(): void;
  /** Shows callers and the dashboard how far this attempt has got: any JSON value up to 4 KiB. It counts as a heartbeat. */
  progress(value: unknown): void;
  /** The executions that this one follows, where its job has `depends_on`, in that order. */
  readonly upstream?: readonly FollowedRun[] | undefined;
  /** What happened, where its job is an alert. */
  readonly news?: HandlerNews | undefined;
};

export type HandlerNews = {
  /** One line. */
  readonly title: string;
  /** A few lines. */
  readonly text: string;
  /** The first ones, whole. */
  readonly events: readonly StoredNewsEvent[];
  /** How many there were besides. */
  readonly more: number;
  /** The text that a mail gets, with the node and the last output of failed runs. */
  readonly details: string;
  /** The failed runs that `details` describes. */
  readonly runs: readonly FailedRun[];
  /** Present if an earlier message failed to deliver some of these events. */
  readonly undelivered?: Undelivered | undefined;
  /** Present if this message goes out late. */
  readonly late?: Late | undefined;
};

export type Handler = (context: HandlerContext) => unknown;

export type Plugin = {
  /** The job_type that it runs. */
  readonly type: string;
  /** Throws when a payload can never be run; the text is shown to whoever submits the job. */
  readonly validate?: ((payload: unknown) => void) | undefined;
  /** Returns or resolves when the work is done, throws or rejects when it failed. */
  readonly run: Handler;
};

/** Marks a plugin for the compiler: `export default definePlugin({ type, validate, run })`. */
export function definePlugin(plugin: Plugin): Plugin {
  return plugin;
}

/** A handler of an embedding process as an executor. */
export function handlerExecutor(type: string, run: Handler): Executor {
  return pluginExecutor({ type, run });
}

export function pluginExecutor(plugin: Plugin): Executor {
  const validate = (payload: unknown): void => {
    try {
      plugin.validate?.(payload);
    } catch (error) {
      throw unprocessable("payload", `rejected by ${plugin.type}: ${thrownText(error)}`);
    }
  };
  return {
    type: plugin.type,
    validate,
    async run(context): Promise<RunOutcome> {
      const steps = new AttemptSteps(() => ({ ...context, host: context.stepHost?.() }));
      try {
        const payload = payloadWith(context.payload, context.inputs);
        validate(payload);
        const given = handlerContext(plugin.type, payload === context.payload ? context : { ...context, payload }, steps);
        const value = await steps.supervise(() => plugin.run(given));
        if (steps.suspension !== undefined) return steps.suspension;
        return context.keepsResult === true ? succeededWith(value, context) : succeeded;
      } catch (error) {
        return steps.failure(error);
      }
    },
  };
}

function handlerContext(jobType: string, context: RunContext, steps: AttemptSteps): HandlerContext & { readonly [SUPERVISE]: unknown } {
  const { executionId, jobId, token, attempt, scheduledAtMs, signal, output, upstream, news, checkpoint } = context;
  const { namespace = "default", labels, inputs, traceparent } = context;
  const line = (level: string) => (message: string): void => output.write("log", `${level} ${message}\n`);
  const logger = { info: line("info"), warn: line("warn"), error: line("error") };
  const template = news && new Template(wordsOf(news, executionId));
  return {
    payload: template === undefined ? context.payload : template.fill(context.payload),
    executionId, jobId, token, attempt, scheduledAtMs, signal, logger,
    jobType, namespace, labels: { ...labels }, inputs: { ...inputs },
    save: (value) => context.save?.(checkpointText(value)),
    heartbeat: () => context.heartbeat?.(),
    progress: (value) => {
      const text = progressJson(value);
      context.heartbeat?.();
      context.progress?.(text);
    },
    step: steps.step, sleep: steps.sleep, [SUPERVISE]: steps.supervise,
    ...(checkpoint !== undefined && { checkpoint: JSON.parse(checkpoint) as unknown }),
    ...(traceparent !== undefined && { traceparent }),
    ...(upstream !== undefined && { upstream: upstream.map(followedRun) }),
    ...(news && template && { news: handlerNews(news, template.words) }),
  };
}

function handlerNews({ events, more, runs = [], undelivered, late }: Briefing, { title, text, details }: TemplateValues): HandlerNews {
  return { title, text, details, events, more, runs, ...(undelivered && { undelivered }), ...(late && { late }) };
}

/** One plugin of the configuration: its job_type, and a path or package. */
export type PluginRow = { readonly type: string; readonly module: string };

/** Loads the modules of the configuration; paths are relative to `baseDir`, other names are packages. */
export async function loadPlugins(rows: readonly PluginRow[], baseDir: string): Promise<Executor[]> {
  return Promise.all(rows.map(({ type, module }) => loadPlugin(type, module, baseDir)));
}

async function loadPlugin(type: string, module: string, baseDir: string): Promise<Executor> {
  const isPath = module.startsWith(".") || path.isAbsolute(module);
  const found = await importModule(isPath ? pathToFileURL(path.resolve(baseDir, module)).href : module, `plugin "${type}" (${module})`);
  const exported = Object.values(found);
  const plugin = exported.filter(isPlugin).find((each) => each.type === type);
  if (plugin !== undefined) return pluginExecutor(plugin);
  const others = exported.filter(isPlugin).map((each) => `"${each.type}"`);
  const reason = others.length > 0 ? `it defines ${others.join(", ")}` : "it defines none";
  throw new PawlError(
    "config",
    `plugin "${type}" (${module}): the module must export definePlugin({ type: "${type}", run(context) {...} }), but ${reason}`,
    { field: "plugins" },
  );
}

async function importModule(name: string, what: string): Promise<Record<string, unknown>> {
  try {
    return (await (packed === undefined ? import(name) : packed.importModule(name))) as Record<string, unknown>;
  } catch (error) {
    throw new PawlError("config", `${what} cannot be loaded: ${messageOf(error)}`, { field: "plugins", cause: error });
  }
}

function isPlugin(value: unknown): value is Plugin {
  if (typeof value !== "object" || value === null) return false;
  const { type, run, validate } = value as Partial<Record<keyof Plugin, unknown>>;
  return typeof type === "string" && typeof run === "function" && (validate === undefined || typeof validate === "function");
}
