// Creates job definitions. A definition is plain data, so any copy of the library can enqueue or run it.

import { checkNames, checkNoMore, invalid } from "./errors.ts";
import { isUnique, SETTINGS, settingFields } from "./fields.ts";
import type { AfterJson, JsonSafe, StandardSchema } from "../base/json-types.ts";
import type { DefinedJob, JobOptions } from "./handler-types.ts";
import type { JobDefinition } from "./types.ts";
import type { DefinedWorkflow, WorkflowOptions } from "./workflow-types.ts";
import { hookNames } from "../base/abilities.ts";

const BUILT_IN = ["http", "shell", "container", "email", "noop"];

/**
 * Defines a type of job whose payload a schema checks.
 *
 * @example
 * const welcome = defineJob("welcome", { input: z.object({ userId: z.string() }), run: ({ userId }) => mail(userId) });
 */
export function defineJob<Input, Payload, Result, Item extends JobDefinition>(
  type: string,
  options: JobOptions<Payload, Result, Item> & {
    /** Checks the payload when it is enqueued, and again before it runs. It gets parsed JSON, so use `z.coerce.date()` for a Date. */
    readonly input: StandardSchema<Input, Payload>;
  },
): DefinedJob<JobDefinition<Input, AfterJson<Awaited<Result>>>, Payload, Awaited<Result>, Item>;
/**
 * Defines a type of job. Its payload has the type of the first parameter of `run`, and must be JSON.
 *
 * @example
 * const welcome = defineJob("welcome", { run: ({ userId }: { userId: string }) => mail(userId) });
 */
export function defineJob<Payload = void, Result = unknown, Item extends JobDefinition = JobDefinition>(
  type: string,
  options?: JobOptions<Payload, Result, Item>,
): DefinedJob<JobDefinition<JsonSafe<Payload>, AfterJson<Awaited<Result>>>, Payload, Awaited<Result>, Item>;
export function defineJob(type: string, options: JobDefinition["options"] = {}, ...more: unknown[]): object {
  checkNoMore("defineJob", more);
  return define(type, options, {});
}

/**
 * Defines a workflow whose payload a schema checks. Each step has its own retries and timeout, and the run can wait.
 *
 * @example
 * const order = defineWorkflow("order", { input: Order, run: ({ id }, { step }) => step("charge", ({ key }) => charge(id, key)) });
 */
export function defineWorkflow<Input, Payload, Result>(
  type: string,
  options: WorkflowOptions<Payload, Result> & {
    /** Checks the payload when it is enqueued, and again before each attempt. */
    readonly input: StandardSchema<Input, Payload>;
  },
): DefinedWorkflow<JobDefinition<Input, AfterJson<Awaited<Result>>>, Payload, Awaited<Result>>;
/**
 * Defines a workflow: a job whose steps have their own retries and timeouts, and that can wait. Its payload has the type of the first
 * parameter of `run`, and must be JSON.
 */
export function defineWorkflow<Payload = void, Result = unknown>(
  type: string,
  options?: WorkflowOptions<Payload, Result>,
): DefinedWorkflow<JobDefinition<JsonSafe<Payload>, AfterJson<Awaited<Result>>>, Payload, Awaited<Result>>;
export function defineWorkflow(type: string, options: JobDefinition["options"] = {}, ...more: unknown[]): object {
  checkNoMore("defineWorkflow", more);
  return define(type, options, { isWorkflow: true });
}

function define(type: string, options: JobDefinition["options"], kind: Pick<JobDefinition, "isWorkflow">): JobDefinition {
  const isName = typeof type === "string" && /^[^\p{Cc}\p{Cs}]{1,64}$/u.test(type);
  if (!isName) throw invalid("type", 'expected a name of 1 to 64 characters, like "welcome"');
  if (BUILT_IN.includes(type)) throw invalid("type", `"${type}" is one of Pawl's built-in job types; choose another name`);
  checkNames(options, ["input", "run", "unique", ...hookNames, ...SETTINGS, ...(kind.isWorkflow ? ["stopOnFailure"] : [])]);
  if (typeof (options.stopOnFailure ?? false) !== "boolean") throw invalid("stopOnFailure", "expected true or false");
  const { input } = options;
  if (input !== undefined && typeof input?.["~standard"]?.validate !== "function") {
    throw invalid("input", "expected a Standard Schema, such as one from Zod, Valibot or ArkType");
  }
  for (const name of ["run", ...hookNames] as const) if (options[name] !== undefined) checkFunction(options[name], name);
  settingFields(options, {});
  isUnique(options, {});
  const implement = (run: unknown, hooks: object = {}): JobDefinition => {
    checkFunction(run, "run");
    checkNames(hooks, hookNames);
    return define(type, { ...options, ...hooks, run } as JobDefinition["options"], kind);
  };
  // It isn't enumerable, so the definition stays plain data.
  return Object.defineProperty({ type, options, ...kind }, "implement", { value: implement });
}

/** Rejects generators too. Calling one runs none of its code, so the job would complete without doing anything. */
function checkFunction(value: unknown, name: string): void {
  if (typeof value !== "function" || value.constructor.name.includes("Generator"))
    throw invalid(name, "expected a plain or async function");
}
