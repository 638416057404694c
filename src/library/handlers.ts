// Turns definitions into plain handlers, which any host can run: checks the payload, and calls `around`. Each hook of a definition becomes
// the handler of one more type, which is how a worker declares it (base/abilities.ts).

import { ADVISOR, type Advisor } from "../handler/advice.ts";
import { withLastAttemptOf, withSignalOf, type LastAttemptSource } from "../handler/context.ts";
import { GiveUp, SUPERVISE, UnreadablePayload, WORKFLOW } from "../handler/errors.ts";
import { checkNames, invalid, JobFailed } from "./errors.ts";
import { checkDefinition, settingFields, SETTINGS, traceparentOf } from "./fields.ts";
import { settingsCheck } from "./ignored-settings.ts";
import { checkedPayload, refusalOf, validated } from "./payload.ts";
import type { AroundHook, JobContext, JobDefinition, RunLogger } from "./types.ts";
import { abilityType, hookedJobId, hookNames, type HookName, type HookPayload } from "../base/abilities.ts";
import type { HookContext } from "./handler-types.ts";
import type { ChildRequest, WorkflowSteps } from "../handler/workflow-steps.ts";
import type { WaitOptions } from "../handler/workflow-types.ts";
import type { CallOptions } from "./workflow-types.ts";
import { parseMarked } from "../base/lost-values.ts";
import { queueIn } from "./queue-names.ts";

type Optional = "traceparent" | "upstream" | "checkpoint";
type Given = "jobId" | "executionId" | "namespace" | "attempt" | "token" | "payload" | "labels" | "inputs" | "signal";

/** The part of a node's `HandlerContext` that definitions need. */
export type HostContext = Pick<JobContext, Given | "progress" | "save" | "heartbeat" | "step" | "sleep"> & {
  readonly [Name in Optional]?: JobContext[Name] | undefined;
} & LastAttemptSource & {
    readonly scheduledAtMs: number;
    readonly eventTimeMs?: number | undefined;
    readonly logger: RunLogger;
    /** Called just before the user's handler. Throws if the attempt may no longer start. */
    readonly begin?: () => void;
    readonly [ADVISOR]?: Advisor;
    readonly [SUPERVISE]?: (handler: () => unknown) => Promise<unknown>;
    /** Untyped, so that the package needn't ship the runtime's declarations. */
    readonly [WORKFLOW]?: () => unknown;
  };

export type HostHandler = (context: HostContext) => Promise<unknown>;

/**
 * Turns definitions into the `handlers` that `createNode`, `createWorker` and `simulate` take.
 *
 * @example
 * await createWorker({ servers, token, handlers: toHandlers([welcome]) });
 */
export function toHandlers(
  jobs: readonly JobDefinition[],
  options: {
    /** Wraps every attempt. */
    readonly around?: AroundHook | undefined;
  } = {},
): Record<string, HostHandler> {
  checkNames(options, ["around"]);
  const { around } = options;
  if (around !== undefined && typeof around !== "function") throw invalid("around", "expected a function");
  if (!Array.isArray(jobs)) throw invalid("jobs", "expected a list of definitions, like [welcome]");
  const handlers = new Map<string, HostHandler>();
  for (const job of new Set<JobDefinition>(jobs)) {
    checkDefinition(job, "jobs");
    if (job.options.run === undefined) throw invalid("jobs", `${job.type} has no \`run\` function`);
    if (handlers.has(job.type)) throw invalid("jobs", `two definitions have the type ${job.type}`);
    const checkSettings = settingsCheck(job);
    handlers.set(job.type, (host) => {
      checkSettings?.(host[ADVISOR], host.namespace);
      const context = contextOf(job, host);
      return around === undefined ? runDefinition(job, host, context) : runAround(job, host, around, context, runDefinition);
    });
    if (job.isWorkflow === true) handlers.set(abilityType(job.type, "workflow"), declarationOnly);
    if (job.options.delivery === "at_most_once") handlers.set(abilityType(job.type, "atMostOnce"), declarationOnly);
    for (const hook of hookNames) {
      if (job.options[hook] !== undefined) handlers.set(abilityType(job.type, hook), (host) => runHook(job, hook, host, around));
    }
  }
  return Object.fromEntries(handlers);
}

/** Returns the handler's own outcome, so an `around` that forgets to return or rethrow can't lose a result or hide a failure. */
async function runAround(
  job: JobDefinition,
  host: HostContext,
  around: AroundHook,
  context: JobContext,
  call: typeof runDefinition,
): Promise<unknown> {
  let running: Promise<unknown> | undefined;
  let settled: Promise<unknown> | undefined;
  try {
    await around(context, () => {
      running ??= host[SUPERVISE]?.(() => call(job, host, context)) ?? call(job, host, context);
      settled ??= Promise.allSettled([running]);
      return running;
    });
  } finally {
    await settled;
  }
  if (running === undefined) throw new Error("`around` returned without calling next(), so the handler didn't run");
  return running;
}

const FRAMES_MAX = 50;

/**
 * Whether a handler or a step is awaiting the calling code. It reads the async stack trace, because tracking that with AsyncLocalStorage
 * would slow down every handler.
 */
export function isInsideHandler(): boolean {
  const { stackTraceLimit } = Error;
  Reflect.set(Error, "stackTraceLimit", FRAMES_MAX);
  const { stack = "" } = new Error("probe");
  Reflect.set(Error, "stackTraceLimit", stackTraceLimit);
  return /(?: runDefinition| callHook|Steps\.runInside) /.test(stack);
}

async function runDefinition({ options, isWorkflow }: JobDefinition, host: HostContext, context: JobContext): Promise<unknown> {
  const verdict = options.input === undefined ? { value: host.payload ?? undefined } : await validated(options.input, host.payload);
  if (verdict.issues !== undefined) {
    const error = new UnreadablePayload(refusalOf(verdict, "payload").message);
    throw options.retry?.invalid === false ? new GiveUp(error.message) : error;
  }
  host.begin?.();
  if (isWorkflow !== true) return await options.run?.(verdict.value, context);
  const runtime = host[WORKFLOW]?.() as WorkflowSteps;
  const waits = {
    waitFor: Object.defineProperty((name: string, own: WaitOptions) => runtime.waitFor(name, own), WORKFLOW, { value: runtime }),
    call: (name: string, job: JobDefinition, payload: unknown, own?: CallOptions) =>
      runtime.call(name, childRequest(host, job, payload, own)),
  };
  const run = (): unknown => options.run?.(verdict.value, Object.assign(context, waits));
  return await runtime.run(run, options.stopOnFailure);
}

async function runHook(job: JobDefinition, hook: HookName, host: HostContext, around: AroundHook | undefined): Promise<void> {
  if (hookedJobId(host.jobId) === undefined) throw new GiveUp(`only Pawl creates the jobs that run ${hook}`);
  const { job_id: jobId, execution_id: executionId, status, error, inputs, steps, ...ended } = host.payload as HookPayload;
  // The oldest signal of each name wins.
  const signals = (ended.signals ?? []).map(({ name, topic, value }) => [name, { topic, value: storedValue(value) }]).toReversed();
  const context: HookContext = Object.assign(contextOf(job, host), {
    hook,
    jobId,
    executionId,
    status,
    error,
    inputs,
    payload: Object.keys(inputs).length === 0 ? ended.payload : { ...(ended.payload as object | null), ...inputs },
    key: `${executionId}~${hook}`,
    steps: Object.fromEntries(steps.map(({ name, value }) => [name, storedValue(value)])),
    signals: Object.fromEntries(signals),
  });
  await (around === undefined ? callHook(job, host, context) : runAround(job, host, around, context, callHook));
}

function storedValue(json: string): unknown {
  return json === "" ? undefined : parseMarked(json, "a step");
}

/** A payload that `input` refuses may be why the run failed, and must not keep the hook from reporting that. */
async function callHook({ options }: JobDefinition, host: HostContext, context: JobContext): Promise<void> {
  const verdict = options.input && (await validated(options.input, context.payload));
  if (verdict?.issues !== undefined) context.log.warn(`the hook gets an unchecked ${refusalOf(verdict, "payload").message}`);
  host.begin?.();
  const payload = verdict === undefined || verdict.issues !== undefined ? (context.payload ?? undefined) : verdict.value;
  await options[context.hook as HookName]?.(payload, context);
}

function contextOf({ type }: JobDefinition, host: HostContext): JobContext {
  const { payload, jobId, executionId, namespace, attempt, token, traceparent, checkpoint, logger, save, heartbeat } = host;
  const { labels, inputs, upstream = [], progress, step, sleep } = host;
  // oxfmt-ignore
  return withLastAttemptOf(host, withSignalOf(host, {
    payload, jobType: type, jobId, executionId, namespace, attempt, token, traceparent, checkpoint, labels, inputs, upstream,
    progress, save, heartbeat, step, sleep,
    scheduledAt: new Date(host.scheduledAtMs),
    eventTime: host.eventTimeMs === undefined ? undefined : new Date(host.eventTimeMs),
    log: Object.assign((message: string) => logger.info(message), logger),
  }));
}

function declarationOnly(): Promise<never> {
  return Promise.reject(new GiveUp("this type only declares how a job runs; enqueue the job's own type"));
}

// Turns the arguments of a workflow's `call` into the job that its runtime sends.

type Parent = { readonly namespace?: string | undefined; readonly traceparent?: string | undefined };

function childRequest(parent: Parent, job: JobDefinition, given: unknown, options: CallOptions = {}): ChildRequest {
  const wantsResult = options?.result !== false;
  return {
    wantsResult,
    deadline: options?.deadline,
    async describe() {
      checkDefinition(job);
      checkNames(options, ["deadline", "result", ...SETTINGS]);
      const settings = settingFields(job.options, options);
      const own = { job_type: job.type, namespace: parent.namespace, keep_result: wantsResult };
      const traceparent = traceparentOf(undefined) ?? parent.traceparent;
      return JSON.stringify({
        ...own,
        ...settings,
        queue: queueIn(parent.namespace ?? "default", settings["queue"]),
        traceparent,
        payload: await checkedPayload(job, given, "payload"),
      });
    },
    errorOf({ job_id: id, status, error, execution_id: runId }) {
      // As the parent's error, a bare "cancelled" would seem to be about the parent.
      const message = status === "failed" && error ? error : `the child ${id} ended as ${status}${error ? `: ${error}` : ""}`;
      return new JobFailed(message, id, status, runId);
    },
  };
}
