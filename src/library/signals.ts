// Prepares and sends signals, for a connection and for its outbox.

import { PawlError } from "../base/errors.ts";
import { andThen, type Eventually } from "../base/eventually.ts";
import { isObject } from "../base/values.ts";
import { signalSizeProblem } from "../definition/steps.ts";
import { checkNames, checkNoMore, invalid } from "./errors.ts";
import { randomId, referenceOf } from "./ids.ts";
import { API, jobPath, type ClusterLink } from "./link.ts";
import { JsonText, checkJson } from "./payload.ts";
import { idFor, prepareJob } from "./prepare.ts";
import type { JobDefinition, JobKey, JobReference } from "./types.ts";
import type { SignalOptions } from "./workflow-types.ts";

export type SignalBody = { readonly topic?: unknown; readonly value?: unknown; readonly id?: unknown; readonly start?: unknown };

/** `to` is the id of a job, or with `isRun`, of an execution. */
export type PreparedSignal = { readonly to: Eventually<string>; readonly isRun: boolean; readonly body: Eventually<SignalBody> };

/** Takes the arguments of `signal`, in either form. The value is read at once. */
export function prepareSignal(link: ClusterLink, [target, ...rest]: readonly unknown[]): PreparedSignal {
  const job = isObject(target) && "options" in target ? (target as JobDefinition) : undefined;
  checkNoMore("signal", rest.slice(job ? 4 : 3));
  const [key, topic, given, options = {}] = (job ? rest : [undefined, ...rest]) as [JobKey, unknown, unknown, SignalOptions?];
  checkNames(options, job ? ["id", "start"] : ["id"]);
  if (typeof topic !== "string" || topic === "") throw invalid("topic", "expected a text that isn't empty");
  const own = { topic, value: valueText(given), id: options.id === undefined ? undefined : String(options.id) };
  const isRun = isObject(target) && !("id" in target) && "executionId" in target;
  const id = job ? undefined : referenceOf(isRun ? String(target["executionId"]) : (target as JobReference)).id;
  const start = job && "start" in options ? prepareJob(link, job, options.start, { key }) : undefined;
  const body = andThen(start, (prepared) => ({ ...own, start: prepared }));
  return { to: job ? idFor(link, job, key) : (id as string), isRun, body };
}

function valueText(value: unknown): JsonText | undefined {
  if (value === undefined) return undefined;
  checkJson(value, "value", true, []);
  const text = JSON.stringify(value);
  const problem = signalSizeProblem(text);
  if (problem !== undefined) throw new PawlError("too_large", problem, { field: "value" });
  return new JsonText(text);
}

/** `query` is for an outbox, which says whether the job stays on hold. */
export async function sendSignal(
  link: ClusterLink,
  to: string,
  isRun: boolean,
  body: SignalBody,
  key?: string,
  query = "",
): Promise<JobReference> {
  const path = `${isRun ? `${API}/executions/${to}` : jobPath(to)}/signal${query}`;
  const call = { method: "POST", path, body, change: true, idempotencyKey: key ?? randomId(link.system) } as const;
  return { id: (await link.json<{ job_id: string }>(call)).job_id };
}

/** Unlike other shortages, a run's own limit doesn't pass. */
export function isMailboxFull(error: unknown): boolean {
  return error instanceof PawlError && error.code === "capacity" && error.field === "signal";
}
