// The routes behind `pawl apply`. The state machine rechecks each step (H25). Steps are idempotent, so they need no Idempotency-Key.

import { PawlError } from "../../base/errors.ts";
import { formatInstant, parseInstant } from "../../base/time.ts";
import type { AppliedName, ApplyItem, ApplyStepItem, ItemError, PlannedItem, PlanResult } from "../../protocol/apply.ts";
import { runsPrograms } from "../../jobs/access.ts";
import {
  EVERYWHERE,
  sourceDigest,
  type ClassHeadroom,
  type ItemLookup,
  type ManagedItemState,
  type SetRow,
} from "../../jobs/managed/types.ts";
import type { ChangeOrigin } from "../../jobs/views.ts";
import { secretNamesIn } from "../../jobs/run-secrets.ts";
import { limits } from "../../limits.ts";
import type { System } from "../../system.ts";
import { need, type Requester } from "../access/authentication.ts";
import { checkMayMake } from "../access/new-jobs.ts";
import { turnOf } from "../turns.ts";
import type { Backend } from "../backend.ts";
import { read } from "../reading.ts";
import { changes, reads } from "../endpoint.ts";
import { PREFIX, route, type Route } from "../registry.ts";
import { checkSecrets } from "../routes/secrets.ts";
import { capacityUse, decide, rowsNeeded, type ItemCase, type ItemDecision } from "./decide.ts";
import * as schemas from "../../protocol/apply.ts";
import { checkName, parseItem, type WantedItem } from "./desired-state.ts";
import { asRefusal, refusalOf } from "../responses/change-result.ts";
import type { Known } from "../parse.ts";
import { presentCodedError } from "../responses/coded-errors.ts";

export function applyRoutes(backend: Backend, system: System): readonly Route[] {
  const path = `${PREFIX}/apply/{apply_name}`;
  return [
    route({
      ...reads("GET", path, "jobs:read", "list"),
      summary: "Returns the last apply under a name, and a page of what it manages. A name that was never applied has version 0",
      query: schemas.appliedQuery,
      answers: { 200: schemas.appliedResponse },
      handle: async ({ param, query, origin, caller }) => {
        const name = param("apply_name");
        const request = { kind: "managed_set", set: name, limit: limits.applyPageMax, cursor: query.cursor } as const;
        const { answer, headers } = await read(backend, origin, request, query.consistency);
        const { row, stateVersion, items, cursor = null } = answer;
        const listed = items.map(({ kind, id, source }) => ({ kind, name: id, digest: source }));
        const body = { name, version: row?.version ?? 0, last_apply: lastApply(row, caller), items: listed, cursor };
        return { body: { ...body, state_version: stateVersion }, headers };
      },
    }),
    route({
      ...reads("POST", `${path}/plan`, "jobs:read", "list"),
      summary: "Compares items with the cluster, and lists those that differ or can't be applied. Changes nothing",
      body: schemas.planBody,
      answers: { 200: schemas.planResponse },
      handle: async ({ param, body: { items, adopt = false }, caller }) => {
        const context = { backend, caller, set: param("apply_name"), mayAdopt: adopt, nowMs: system.wallMs() };
        return { body: { results: await resultsOf(context, await examine(context, items)) } };
      },
    }),
    route({
      ...changes("POST", `${path}/begin`, "jobs:write", "any"),
      summary: "Begins an apply and stops the one before it. Refused as superseded if the name has changed since `planned_on`",
      body: schemas.beginBody,
      answers: { 200: schemas.beginResponse },
      handle: async ({ param, body: { planned_on: plannedOn, commit: given }, origin }) => {
        const details = { ...(given?.dirty === true && { isDirty: true as const }), repository: given?.repository };
        const commit = given && { id: given.id, atMs: parseInstant(given.committed_at, "commit.committed_at"), ...details };
        const { index } = await backend.change({ kind: "manage_begin", begin: { set: param("apply_name"), plannedOn, commit } }, origin);
        return { body: { apply_id: index } };
      },
    }),
    route({
      ...changes("POST", `${path}/steps`, "jobs:write", "any"),
      summary: "Carries out planned items, in any order, and lists those that failed",
      body: schemas.stepsBody,
      answers: { 200: schemas.stepsResponse },
      handle: async ({ param, body: { apply_id: apply, items, adopt = false }, origin, caller }) => {
        // Requests with an Idempotency-Key skip the early permission check, so check here.
        need(caller, "jobs:write", undefined);
        const context = { backend, caller, set: param("apply_name"), mayAdopt: adopt, nowMs: system.wallMs() };
        const keyless = { ...origin, key: undefined, bodyHash: undefined };
        const errors = await Promise.all(
          withUpstreamsChecked(await examine(context, items), items).map(async (each) => {
            const error = "error" in each ? each.error : await refusalOf(applyItem(context, each, apply, keyless));
            return error === undefined ? [] : [{ at: each.at, error: presentError(error) }];
          }),
        );
        return { body: { failed: errors.flat() } };
      },
    }),
  ];
}

/** As with job revisions, only callers who can read the audit log see other people's names. */
function lastApply(row: SetRow | undefined, { rights, name }: Requester): AppliedName["last_apply"] {
  if (row === undefined) return null;
  const { id, atMs = 0, isDirty, repository } = row.commit ?? {};
  const details = { ...(isDirty && { dirty: true }), ...(repository !== undefined && { repository }) };
  const commit = id === undefined ? null : { id, committed_at: formatInstant(atMs), ...details };
  const spaces = row.counts.length === 0 ? [EVERYWHERE] : row.counts.map(([namespace]) => namespace);
  const seesName = row.by === name || spaces.every((namespace) => rights.may("audit:read", namespace));
  return { id: row.apply, at: formatInstant(row.atMs), by: seesName ? row.by : "", commit };
}

export type ApplyContext = Pick<ItemCase, "set" | "mayAdopt" | "nowMs"> & {
  readonly backend: Backend;
  readonly caller: Requester;
  /** The job types to accept, if not those of the backend. */
  readonly known?: Known;
};
type ReadItem<Item> = { readonly at: number; readonly item: Item; readonly wanted: WantedItem | undefined };
export type Decided<Item> = ReadItem<Item> & { readonly standing: ManagedItemState; readonly decision: ItemDecision };
type Examined<Item> = Decided<Item> | { readonly at: number; readonly error: PawlError };

/** Returns the items that need a change or can't be applied. */
export async function examine<Item extends ApplyItem>(context: ApplyContext, items: readonly Item[]): Promise<Examined<Item>[]> {
  const { backend, known = backend, caller, set, mayAdopt, nowMs } = context;
  const examined: Examined<Item>[] = [];
  const readable: ReadItem<Item>[] = [];
  const turn = turnOf(backend, caller);
  for (const [at, item] of items.entries()) {
    await turn();
    try {
      checkName(item);
      readable.push({ at, item, wanted: item.definition === undefined ? undefined : parseItem(item, known, caller, set) });
    } catch (error) {
      examined.push({ at, error: asRefusal(error) });
    }
  }
  const looks = await lookUpItems(context, readable);
  const secrets = new Map<string, Promise<void>>();
  for (const [place, { at, item, wanted }] of readable.entries()) {
    const standing = looks[place] as ItemLookup;
    if (standing === "same") continue;
    await turn();
    try {
      if (standing === "hidden") throw hiddenError(item);
      const decision = decide({ set, item, wanted, standing, mayAdopt, nowMs });
      if (decision === undefined) continue;
      const check = decision.changes.length > 0 ? secretCheck(context, wanted, secrets) : undefined;
      if (check !== undefined) await check;
      examined.push({ at, item, wanted, standing, decision });
    } catch (error) {
      if (!(error instanceof PawlError) || !itemErrorCodes.includes(error.code)) throw error;
      examined.push({ at, error });
    }
  }
  return examined;
}

/** A job that was planned to follow a new one must not follow another that has taken its id since. */
function withUpstreamsChecked(examined: readonly Examined<ApplyStepItem>[], items: readonly ApplyStepItem[]): Examined<ApplyStepItem>[] {
  const refused = examined.filter((each) => "error" in each || each.item.fingerprint !== each.standing.fingerprint);
  const ids = new Set(refused.flatMap(({ at }) => (items[at]?.kind === "job" ? items[at].name : [])));
  return examined.map((each) => {
    const schedule = "error" in each || each.decision.plan.action !== "create" ? undefined : each.wanted?.spec?.schedule;
    const upstream = schedule?.kind === "after" ? schedule.upstreams.find(({ jobId }) => ids.has(jobId)) : undefined;
    if (upstream === undefined) return each;
    return { at: each.at, error: new PawlError("conflict", `job ${upstream.jobId} changed after the plan; plan again`) };
  });
}

const itemErrorCodes: readonly string[] = ["exists", "forbidden", "invalid", "unprocessable"];

function hiddenError({ kind }: ApplyItem): PawlError {
  const job = "a job with this id exists; to compare it, you need jobs:read and jobs:payload in its namespace";
  return new PawlError("forbidden", kind === "job" ? job : `to manage a ${kind}, you need jobs:read in all namespaces`);
}

/** Only the first read must be linearizable, because later reads on this node are at least as fresh. */
async function lookUpItems({ backend, caller, set }: ApplyContext, readable: readonly ReadItem<ApplyItem>[]): Promise<ItemLookup[]> {
  // If the job should be paused, comparing the definition text isn't enough. A bulk operation may have resumed the job without changing
  // that text. Sending an empty text forces a full comparison.
  const items = readable.map(({ item: { kind, name, replace }, wanted }) => {
    return { kind, id: name, text: replace === true || wanted === undefined || wanted.paused === true ? "" : wanted.text };
  });
  const looks: ItemLookup[] = [];
  while (looks.length < items.length) {
    const request = { kind: "managed_items", set, items: items.slice(looks.length) } as const;
    looks.push(...(await read(backend, caller, request, looks.length === 0 ? "linearizable" : "stale")).answer.looks);
  }
  return looks;
}

/** Most jobs use the same few secrets, so we look up each combination of secrets only once. */
function secretCheck(
  { backend, caller }: ApplyContext,
  wanted: WantedItem | undefined,
  known: Map<string, Promise<void>>,
): Promise<void> | undefined {
  const spec = wanted?.text.includes('"$secret"') === true ? wanted.spec : undefined;
  if (spec === undefined) return undefined;
  const key = JSON.stringify([spec.namespace, spec.class.jobType, ...secretNamesIn(spec.payload)]);
  if (!known.has(key)) known.set(key, checkSecrets(backend, caller.rights, spec, spec.payload));
  return known.get(key);
}

/** Builds the results, with the capacity that each new job needs. Namespace usage is shown only to callers who may create the job. */
async function resultsOf({ backend, caller, set }: ApplyContext, examined: readonly Examined<ApplyItem>[]): Promise<PlanResult[]> {
  const results = examined.map((each) => resultOf(each, caller));
  const growing = examined.flatMap((each, at) => {
    const [plan, spec] = [results[at]?.plan, "error" in each ? undefined : each.wanted?.spec];
    if (plan === undefined || spec === undefined || plan.denied !== undefined) return [];
    const isConverted = plan.action === "update" && plan.every_node === true && plan.changes?.some(({ field }) => field === "every_node");
    return plan.action === "create" || plan.action === "replace" || isConverted === true ? [{ plan, spec }] : [];
  });
  if (growing.length === 0) return results;
  const classes = [...new Set(growing.map(({ spec }) => spec.class))];
  const { answer } = await read(backend, caller, { kind: "managed_room", set, classes }, "stale");
  const { everyNodeJobs, ...cluster } = answer.cluster;
  const rooms = new Map(classes.map((each, at) => [each, answer.classes[at] as ClassHeadroom]));
  for (const { plan, spec } of growing) {
    const { jobs, jobsMax, copies } = rooms.get(spec.class) as ClassHeadroom;
    const room = { namespace_jobs: jobs, namespace_jobs_max: jobsMax, ...cluster, every_node_jobs: everyNodeJobs };
    plan.needs = { ...capacityUse(spec, rowsNeeded(spec, copies) - Number(plan.action === "update")), room };
  }
  return results;
}

function resultOf(examined: Examined<ApplyItem>, caller: Requester): PlanResult {
  if ("error" in examined) return { at: examined.at, error: presentError(examined.error) };
  const { at, wanted, decision } = examined;
  const { fingerprint } = examined.standing;
  const plan: PlannedItem = { ...decision.plan, fingerprint };
  if (wanted?.spec?.class.everyNode === true) plan.every_node = true;
  try {
    checkAllowed(examined, caller);
  } catch (error) {
    plan.denied = asRefusal(error).message;
  }
  return { at, plan };
}

/** Checks permissions in advance. Otherwise the leader could reject a step midway, such as halfway through replacing a job. */
export function checkAllowed(
  { item: { kind }, wanted, decision: { plan, namespace, changes } }: Decided<ApplyItem>,
  caller: Requester,
): void {
  need(caller, kind === "job" ? "jobs:write" : kind === "namespace" ? "access:admin" : "settings:write", namespace);
  if (wanted?.spec === undefined) return;
  if (plan.frees !== undefined) need(caller, "jobs:write", plan.frees.namespace);
  if (plan.action === "create" || plan.action === "replace") return checkMayMake(caller, wanted.spec);
  const isNewCommand = changes.some((change) => change.kind === "update" && ("payload" in change.patch || change.patch.class?.jobType));
  if (isNewCommand && runsPrograms(wanted.spec.class.jobType)) need(caller, "shell:write", namespace);
}

export async function applyItem(
  context: ApplyContext,
  decided: Decided<ApplyStepItem>,
  apply: number,
  origin: ChangeOrigin,
): Promise<void> {
  const { item, wanted, standing } = decided;
  const { plan, namespace, changes, row } = decided.decision;
  // Skip the step if there is nothing to do. That includes the delete step of a replacement when the job is already gone.
  if (plan.action === "none" || (item.replace === true && item.atomic !== true && plan.action === "create")) return;
  if (item.fingerprint !== standing.fingerprint || (item.replace === true) !== (plan.action === "replace")) {
    throw new PawlError("conflict", `${item.kind} ${item.name} changed after the plan; plan again`);
  }
  const step = { set: context.set, apply, kind: item.kind, id: item.name, namespace, adopts: plan.adopted === true };
  const source = sourceDigest(JSON.stringify(item.definition ?? null));
  const [uid, revision] = standing.fingerprint.split(".");
  for (let at = 0; at < Math.max(1, changes.length); at++) {
    const from = at === 0 ? standing.fingerprint : `${uid}.${Number(revision) + at}`;
    const own = { ...step, from, source, text: wanted?.text ?? "", row: at < changes.length - 1 ? "keep" : row } as const;
    await context.backend.change({ kind: "manage_step", step: own, change: changes[at] }, origin);
  }
}

function presentError(error: PawlError): ItemError {
  return { ...presentCodedError(error), code: error.code, outcome: error.outcome };
}
