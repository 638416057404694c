// Owns: executors that users write: modules named in the configuration, and handlers of a process that embeds Pawl. They run on the
// face's thread, never on the core's; what they throw fails their attempt only.
// (U1) What user code gets is a plain object of its own; what it returns is kept only where its job says so (handler/run.ts).
// User code begins in the async context in which its executor was made, which is that of `createNode` or `createWorker`.

import path from "node:path";
import { pathToFileURL } from "node:url";
import { forgetMeasuredJson } from "../definition/stored.ts";
import type { Briefing, FailedRun, Late } from "./alerts/context.ts";
import type { Executor, RunContext } from "./executor.ts";
import { captureContext } from "../base/async-context.ts";
import { PawlError, messageOf } from "../base/errors.ts";
import { packed } from "../base/packed.ts";
import type { StoredNewsEvent, Undelivered } from "../jobs/about.ts";
import { unprocessable } from "./payload.ts";
import { Template, wordsOf } from "./alerts/templates.ts";
import type { TemplateValues } from "./alerts/templates.ts";
import { thrownText } from "../handler/thrown.ts";
import type { AttemptContext } from "../handler/context.ts";
import { chosenSettings } from "../definition/chosen-settings.ts";
import type { HostAdvice } from "../handler/advice.ts";
import { runHandler } from "../handler/run.ts";
import { payloadWith } from "./inputs.ts";
import { UnreadablePayload } from "../handler/errors.ts";

export type { HandlerLogger } from "../handler/context.ts";

/** What a plugin or handler is given for one attempt. */
export type HandlerContext = AttemptContext & {
  /** The job's `job_type`. */
  readonly jobType: string;
  readonly namespace: string;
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
  const inWorker = captureContext();
  const validate = (payload: unknown): void => {
    if (plugin.validate !== undefined) forgetMeasuredJson();
    try {
      plugin.validate?.(payload);
    } catch (error) {
      throw unprocessable("payload", `rejected by ${plugin.type}: ${thrownText(error)}`);
    }
  };
  return {
    type: plugin.type,
    validate: (payload) => inWorker(() => validate(payload)),
    isHandler: true,
    run: (context) => inWorker(() => runHandler(context, { signal: context.signal }, (given) => {
      const { namespace = "default", news, executionId } = context;
      const payload = payloadWith(context.payload, context.inputs);
      try {
        validate(payload);
      } catch (error) {
        throw new UnreadablePayload(messageOf(error));
      }
      // A copy would read the lazy signal.
      const own = Object.assign(given, { jobType: plugin.type, namespace, payload });
      if (news === undefined) return plugin.run(own);
      const template = new Template(wordsOf(news, executionId));
      return plugin.run({ ...own, payload: template.fill(payload), news: handlerNews(news, template.words) });
    }, adviceIn(context))),
  };
}

function adviceIn({ settings, deliverOnce, logger }: RunContext): HostAdvice {
  return { chosenSettings: () => settings && chosenSettings(settings, deliverOnce), warn: (message) => logger.warn({}, message) };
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
