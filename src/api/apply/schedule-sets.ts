// The route behind `setSchedules` (H38). It is a whole apply in one request, under a name that belongs to one namespace. Only removing a
// job differs: its schedule ends, so that the runs that are already due can finish.

import { PawlError } from "../../base/errors.ts";
import { ignoreErrors } from "../../base/fallbacks.ts";
import { afterEndOf } from "../../definition/afterend.ts";
import { scheduleSetName } from "../../definition/managers.ts";
import { isTimed, type JobSpec, type WhenSpec } from "../../definition/spec.ts";
import type { ChangeOrigin, StepChange } from "../../jobs/views.ts";
import { limits } from "../../limits.ts";
import {
  scheduleSetBody,
  scheduleSetResponse,
  scheduleSetTarget,
  type ApplyItem,
  type ScheduleSetBody,
  type ScheduleSetResult,
} from "../../protocol/apply.ts";
import type { System } from "../../system.ts";
import { need } from "../access/authentication.ts";
import { defaultNamespace } from "../access/new-jobs.ts";
import type { Backend } from "../backend.ts";
import { changes } from "../endpoint.ts";
import { declaringAll } from "../job-input/if-exists.ts";
import { opaque } from "../json.ts";
import { read } from "../reading.ts";
import { PREFIX, route, type Route } from "../registry.ts";
import { refusalOf } from "../responses/change-result.ts";
import { parseSpec } from "./desired-state.ts";
import { applyItem, checkAllowed, examine, type ApplyContext, type Decided } from "./routes.ts";

type Step = Decided<ApplyItem>;
/** `once` is the key of the request's first beginning. It is emptied once that has been used. */
type SetRequest = { readonly origin: ChangeOrigin; once: Pick<ChangeOrigin, "key" | "bodyHash"> };

export function scheduleSetRoutes(backend: Backend, system: System): Route[] {
  return [declareRoute(backend, system), resetRoute(backend)];
}

function declareRoute(backend: Backend, system: System): Route {
  return route({
    ...changes("POST", `${PREFIX}/schedule-sets`, "jobs:write", "body"),
    summary: "Makes a named set of recurring jobs equal to a list. Safe to repeat",
    body: scheduleSetBody,
    opaqueFields: { jobs: { payload: opaque } },
    answers: { 200: scheduleSetResponse },
    handle: async ({ body, caller, origin }) => {
      const { name, namespace = defaultNamespace(caller, "jobs:write"), version = 0, jobs } = body;
      for (const permission of ["jobs:write", "jobs:read", "jobs:payload"] as const) need(caller, permission, namespace);
      const items = itemsOf(jobs, namespace);
      const types = jobs.map(({ job_type: type }) => String(type));
      const context = { backend, known: declaringAll(backend, types), caller, set: scheduleSetName(namespace, name), mayAdopt: true };
      // A later copy of the call learns from this key that an earlier one has begun (H56).
      const key = origin.key ?? origin.call?.id;
      const request = {
        origin: { ...origin, key: undefined, bodyHash: undefined },
        once: key === undefined ? {} : { key, bodyHash: origin.bodyHash ?? "" },
      };
      // The processes of one deployment start together. Whichever loses the race usually finds that nothing is left to do.
      for (let left = limits.applyPlansMax; left > 0; left--) {
        const result = await reconcile({ ...context, nowMs: system.wallMs() }, items, version, request).catch(unlessOvertaken);
        if (result !== undefined) return { body: result };
      }
      throw new PawlError("overloaded", `other requests keep changing the set ${name}; try again`, { outcome: "unknown" });
    },
  });
}

function resetRoute(backend: Backend): Route {
  return route({
    ...changes("POST", `${PREFIX}/schedule-sets/reset`, "jobs:write", "body"),
    summary: "Sets the version of a set of schedules to 0, so that the next call applies",
    body: scheduleSetTarget,
    answers: { 200: scheduleSetResponse },
    handle: async ({ body, caller, origin }) => {
      const { name, namespace = defaultNamespace(caller, "jobs:write") } = body;
      for (const permission of ["jobs:write", "jobs:read"] as const) need(caller, permission, namespace);
      const set = scheduleSetName(namespace, name);
      const { row } = (await read(backend, caller, { kind: "managed_set", set, limit: 1 }, "linearizable")).answer;
      if (row === undefined) throw new PawlError("not_found", `there is no set of schedules named ${name} in ${namespace}`);
      await backend.change({ kind: "manage_begin", begin: { set, plannedOn: row.version, release: 0 } }, origin);
      return { body: resultOf("changed", 0, []) };
    },
  });
}

function itemsOf(jobs: ScheduleSetBody["jobs"], namespace: string): (ApplyItem & { readonly atomic: true })[] {
  const seen = new Set<string>();
  return jobs.map((job, at) => {
    const { job_id: name } = job;
    if (typeof name !== "string") throw refusal(at, "needs a job_id");
    if (seen.has(name)) throw refusal(at, `${name} is in the list twice`);
    if ((job["namespace"] ?? namespace) !== namespace) throw refusal(at, `must be in the set's namespace, ${namespace}`);
    seen.add(name);
    return { kind: "job", name, definition: { ...job, namespace }, atomic: true };
  });
}

function refusal(at: number, why: string, code: PawlError["code"] = "invalid"): PawlError {
  return new PawlError(code, `jobs.${at}: ${why}`, { field: `jobs.${at}` });
}

function unlessOvertaken(error: unknown): undefined {
  if (!(error instanceof PawlError) || (error.code !== "superseded" && error.code !== "conflict")) throw error;
}

async function reconcile(context: ApplyContext, items: ApplyItem[], release: number, request: SetRequest): Promise<ScheduleSetResult> {
  const { backend, caller, set } = context;
  const { origin } = request;
  const { answer } = await read(backend, caller, { kind: "managed_set", set, limit: limits.applyPageMax }, "linearizable");
  const { version: plannedOn = 0, release: present = 0, outdated } = answer.row ?? {};
  const begin = { kind: "manage_begin", begin: { set, plannedOn, release } } as const;
  const wanted = new Set(items.map(({ name }) => name));
  const unwanted = answer.items.filter(({ id }) => !wanted.has(id)).map(({ kind, id }) => ({ kind, name: id }));
  if (release < present) {
    const isNews = outdated?.release !== release;
    // The record is only for the health check, so an old process starts even if it can't be made.
    if (isNews && (await plan(context, [...items, ...unwanted]).catch(ignoreErrors()))?.length !== 0) {
      await backend.change({ ...begin, begin: { ...begin.begin, isOutdated: true } }, origin).catch(ignoreErrors());
    }
    return resultOf("outdated", present, []);
  }
  const steps = await plan(context, [...items, ...unwanted]);
  // Even with nothing to change, a higher version must be stored, and must stop an older request that is still under way.
  if (steps.length === 0 && release === present && outdated === undefined) return resultOf("unchanged", release, []);
  const { index } = await backend.change(begin, { ...origin, ...request.once });
  request.once = {};
  // An earlier copy has begun, and another call has replaced its list since.
  if (index < plannedOn) return resultOf("changed", release, []);
  // Removals go first, so that the set never has more jobs than one page lists.
  for (const isRemoval of [true, false]) {
    const part = steps.filter((step) => (step.wanted === undefined) === isRemoval);
    await carryOut(context, part, index, origin);
  }
  return resultOf(steps.length === 0 ? "unchanged" : "changed", release, steps);
}

/** Throws for the first job that can't be applied, before anything has changed. */
async function plan(context: ApplyContext, items: readonly ApplyItem[]): Promise<Step[]> {
  return (await examine(context, items)).map((step) => {
    if ("error" in step) throw refusal(step.at, step.error.message, step.error.code);
    const { at, item, wanted, standing, decision } = step;
    const current = standing.text === undefined ? undefined : parseSpec(standing.text);
    if (wanted?.spec === undefined) {
      const isRunning = current !== undefined && decision.changes.length > 0 && standing.job?.hasEnded === false;
      return isRunning ? { ...step, decision: { ...decision, changes: retirement(step, current, context.nowMs) } } : step;
    }
    if (!isPlainSchedule(wanted.spec)) throw refusal(at, "must recur at fixed times, and not on every node", "unprocessable");
    if (current !== undefined && (current.namespace !== wanted.spec.namespace || current.class.jobType !== wanted.spec.class.jobType)) {
      throw refusal(at, `job ${item.name} exists with another namespace or type; choose another job_id`, "exists");
    }
    checkAllowed(step, context.caller);
    return step;
  });
}

function isPlainSchedule({ schedule, class: { everyNode } }: JobSpec): boolean {
  return isTimed(schedule) && schedule.kind !== "at" && afterEndOf(schedule) === undefined && everyNode !== true;
}

/** A paused job would never finish, so it is resumed once it has no times left. One that was edited into another kind is deleted. */
function retirement({ item: { name: jobId }, standing, decision }: Step, current: JobSpec, endMs: number): readonly StepChange[] {
  const { schedule } = current;
  if (!isTimed(schedule) || schedule.kind === "at" || !isPlainSchedule(current)) return decision.changes;
  const ended: WhenSpec = schedule.kind === "any" ? { ...schedule, endMs } : { kind: "any", of: [schedule], endMs };
  const update = { kind: "update", jobId, patch: { schedule: ended } } as const;
  return standing.job?.isPaused === true ? [update, { kind: "resume", jobId }] : [update];
}

async function carryOut(context: ApplyContext, steps: readonly Step[], apply: number, origin: ChangeOrigin): Promise<void> {
  const refusals = steps.map((step) => {
    const item = { ...step.item, fingerprint: step.standing.fingerprint, replace: step.decision.plan.action === "replace", atomic: true };
    return refusalOf(applyItem(context, { ...step, item }, apply, origin));
  });
  const first = (await Promise.all(refusals)).find((error) => error !== undefined);
  if (first === undefined) return;
  const message = `${first.message}. Other jobs of the set may have changed; repeat the call to finish`;
  throw new PawlError(first.code, message, { outcome: "unknown", reason: first.reason });
}

function resultOf(status: ScheduleSetResult["status"], version: number, steps: readonly Step[]): ScheduleSetResult {
  const ids = (...actions: readonly string[]): string[] =>
    steps.filter(({ decision }) => actions.includes(decision.plan.action)).map(({ item }) => item.name);
  return { status, version, created: ids("create", "replace"), updated: ids("update", "adopt"), removed: ids("remove") };
}
