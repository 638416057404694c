// Routes that show which members have the bodies of finished jobs, and that give up those that no member has (H34).

import Type, { type TSchema } from "typebox";
import { assert, PawlError } from "../../base/errors.ts";
import { sizeOf } from "../../base/ranges.ts";
import { formatDay, formatInstant } from "../../base/time.ts";
import type { HoldersView, JobSpan } from "../../jobs/health/holders-view.ts";
import { limits } from "../../limits.ts";
import type { BodyHolders, BodySpan, ExpiredDays, FreedSpace, SpaceUse } from "../../protocol/bodies.ts";
import { consistency, input, text } from "../../protocol/schema-parts.ts";
import type { Backend } from "../backend.ts";
import { changes, reads } from "../endpoint.ts";
import { read } from "../reading.ts";
import { PREFIX, route, type Call, type Route } from "../registry.ts";
import { readQuery } from "../schemas.ts";
import { DAY_MS } from "../../base/duration.ts";
import type { EarlyRemoval } from "../../jobs/finished/space.ts";
import { spaceLimits } from "../../limits/space.ts";
import { need } from "../access/authentication.ts";

const instant = Type.String({ format: "date-time" });
const spanOf = (description: string): TSchema =>
  Type.Union([Type.Object({ jobs: Type.Integer(), from: instant, to: instant }), Type.Null()], { description });
const runs = (which: string): TSchema => Type.Optional(Type.Integer({ description: `How many history records ${which}, if any` }));

const member = Type.Object({
  id: text,
  missing: Type.Union([Type.Integer(), Type.Null()], { description: "How many bodies it still has to fetch; null if it didn't answer" }),
  needed: Type.Boolean({ description: "Whether removing or resyncing it has to wait, because too few others have its bodies" }),
  missing_runs: runs("it still has to fetch"),
  repairing: Type.Optional(Type.Boolean({ description: "It has a damaged file, and doesn't know yet what it lacks" })),
});

export const backupQuery = input({
  consistency,
  bodies: Type.Optional(Type.Boolean({ description: "With false, the payloads and results of finished one-off jobs are left out" })),
});

export function bodyRoutes(backend: Backend): readonly Route[] {
  return [
    route({
      ...reads("GET", `${PREFIX}/cluster/bodies`, "cluster:read", "cluster"),
      summary: "Shows which members have the payloads and results of finished jobs",
      query: readQuery,
      answers: {
        200: Type.Object({
          members: Type.Array(member),
          scarce: spanOf("Jobs whose bodies fewer than a majority of members have"),
          lost: spanOf("Jobs whose bodies no member has"),
          given_up: spanOf("Jobs whose bodies were given up, or left out of the backup that was restored"),
          lost_runs: runs("no member has"),
          given_up_runs: runs("were given up"),
        }),
      },
      handle: async ({ query }) => {
        const { answer, headers } = await read(backend, "itself", { kind: "bodies" }, query.consistency);
        return { body: presentHolders(answer.holders), headers };
      },
    }),
    route({
      ...changes("POST", `${PREFIX}/cluster/bodies/give-up`, "cluster:admin", "cluster"),
      summary: "Gives up the payloads, results and history that no member has. Every member must answer",
      answers: {
        200: Type.Object({
          status: Type.Literal("changed"),
          given_up: spanOf("The jobs that this call gave up"),
          given_up_runs: runs("this call gave up"),
        }),
      },
      handle: async ({ origin }) => {
        const { members, lost, lostRecords } = (await read(backend, "itself", { kind: "bodies" }, "linearizable")).answer.holders;
        const repairing = members.find(({ isRepairing }) => isRepairing);
        if (repairing)
          throw new PawlError("not_ready", `${repairing.id} is still repairing a damaged file; try again once it has finished`);
        const silent = members.filter(({ missing }) => missing === undefined).map(({ id }) => id);
        if (silent.length > 0)
          throw new PawlError("not_ready", `${silent.join(", ")} didn't answer, and may have them; start or remove it first`);
        const records = lostRecords?.slice(0, limits.lostRangesMax);
        await backend.change({ kind: "give_up_bodies", ranges: lost?.ranges ?? [], ...(records && { records }) }, origin);
        return { body: { status: "changed", given_up: presentSpan(lost), ...(records && { given_up_runs: sizeOf(records) }) } };
      },
    }),
  ];
}

function presentHolders({ members, scarce, lost, givenUp, lostRecords, givenUpRecords }: HoldersView): BodyHolders {
  return {
    members: members.map(({ id, missing, isNeeded, missingRecords, isRepairing }) => ({
      id,
      missing: missing ?? null,
      needed: isNeeded,
      ...(missingRecords !== undefined && { missing_runs: missingRecords }),
      ...(isRepairing && { repairing: true }),
    })),
    scarce: presentSpan(scarce),
    lost: presentSpan(lost),
    given_up: presentSpan(givenUp),
    ...(lostRecords && { lost_runs: sizeOf(lostRecords) }),
    ...(givenUpRecords !== undefined && { given_up_runs: givenUpRecords }),
  };
}

export function presentSpan(span: JobSpan | undefined): BodySpan | null {
  return span === undefined ? null : { jobs: span.jobs, from: formatInstant(span.fromMs), to: formatInstant(span.toMs) };
}

// Routes that show how much disk space finished jobs take, and that free it (H49). They work while disks are nearly full.

type Request<Body> = Pick<Call<Body & { readonly dry_run?: boolean }, unknown>, "origin" | "caller" | "body">;

const day = Type.String({ description: "A day in UTC, like 2026-11-21" });
const bytes = Type.Integer({ description: "An estimate of what dropping the bodies frees on each member" });
const dryRun = Type.Optional(Type.Boolean({ description: "Only report what would happen" }));
const spared = { jobs: Type.Integer(), bytes: Type.Integer({ description: "Estimated from a sample, before compression" }) };
const moving = Type.Optional(
  Type.Boolean({ description: "Whether some finished jobs' payloads have yet to move to where a drop reaches them" }),
);
const use = Type.Object({
  days: Type.Array(Type.Object({ day, jobs: Type.Integer(), bytes })),
  dropping_bytes: Type.Integer({ description: "The size of this member's files that an earlier drop has yet to shrink" }),
  retention_days: Type.Integer(),
  overdue_days: Type.Integer({ description: "How many days are past their retention, but haven't expired yet" }),
  waiting: Type.Optional(Type.Object(spared, { description: "Unfinished jobs. A drop reaches them once they have run or are deleted" })),
  dead_letters: Type.Optional(Type.Object(spared, { description: "A drop reaches them once they are set aside or deleted" })),
  moving,
});
const kept = Type.Integer({ description: "How many bodies stay, because waiting or redrivable jobs need them" });

export function spaceRoutes(backend: Backend): readonly Route[] {
  const path = `${PREFIX}/cluster/space`;
  return [
    route({
      ...reads("GET", path, "cluster:read", "cluster"),
      summary: "Shows how much disk space the payloads and results of each day's finished jobs take",
      query: readQuery,
      answers: { 200: use },
      handle: async ({ query }) => {
        const { answer, headers } = await read(backend, "itself", { kind: "space" }, query.consistency);
        const { pendingBytes, lag, waiting, deadLetters, isMoving } = answer.space;
        const days = answer.space.days.map((each) => ({ ...each, day: formatDay(each.day) }));
        const body: SpaceUse = {
          days,
          dropping_bytes: pendingBytes,
          retention_days: lag.retentionDays,
          overdue_days: lag.overdueDays,
          waiting,
          dead_letters: deadLetters,
          moving: isMoving,
        };
        return { body, headers };
      },
    }),
    route({
      ...changes("POST", `${path}/free`, "cluster:admin", "cluster"),
      summary: "Permanently drops the payloads and results of the one-off jobs that finished up to a day. Their ids stay taken",
      body: input({
        through: Type.String({ maxLength: 64, description: "The last day, like 2026-11-21 (UTC), or today" }),
        dry_run: dryRun,
      }),
      answers: { 200: Type.Object({ status: Type.Enum(["dropped", "dry_run"]), through: day, jobs: Type.Integer(), bytes, kept, moving }) },
      handle: async (call) => ({ body: await dropBodies(backend, call) }),
    }),
    route({
      ...changes("POST", `${path}/expire`, "cluster:admin", "cluster"),
      summary: "Permanently expires all runs and finished jobs that are past history.retention_days",
      body: input({ dry_run: dryRun }),
      answers: { 200: Type.Object({ status: Type.Enum(["expired", "dry_run"]), today: day, through: day, days: Type.Integer() }) },
      handle: async (call) => ({ body: await expireDays(backend, call) }),
    }),
  ];
}

/** With an Idempotency-Key, only a change is checked for permission, and a dry run makes none. */
function needAdmin({ caller }: Request<unknown>): void {
  need(caller, "cluster:admin", "*");
}

async function dropBodies(backend: Backend, request: Request<{ readonly through: string }>): Promise<FreedSpace> {
  needAdmin(request);
  const { through, dry_run: isDryRun = false } = request.body;
  const { today } = (await read(backend, "itself", { kind: "space" })).answer.space;
  const throughDay = parseDay(through, today);
  const { plan, isMoving } = (await read(backend, "itself", { kind: "space", throughDay })).answer.space;
  assert(plan !== undefined, "the core plans a drop when asked");
  const { ranges, ...counts } = plan;
  for (let at = 0; !isDryRun && at < ranges.length; at += spaceLimits.rangesPerEntry)
    await free(backend, request, { what: "bodies", throughDay, ranges: ranges.slice(at, at + spaceLimits.rangesPerEntry) });
  // What is moving is mostly of today, so repeating an earlier day's drop would seldom help.
  const more = isMoving && throughDay >= today && { moving: true };
  return { status: isDryRun ? "dry_run" : "dropped", through: formatDay(throughDay), ...counts, ...more };
}

/** In the east, today's date can be tomorrow's in UTC. A later one is a slip that would drop everything. */
function parseDay(text: string, today: number): number {
  if (text === "today") return today;
  const parsed = /^2\d{3}-\d\d-\d\d$/.test(text) ? Date.parse(text) / DAY_MS : Number.NaN;
  if (parsed <= today + 1 && formatDay(parsed) === text) return parsed;
  throw new PawlError("invalid", `through: give a day up to ${formatDay(today)}, or "today"`, { field: "through" });
}

async function expireDays(backend: Backend, request: Request<unknown>): Promise<ExpiredDays> {
  needAdmin(request);
  const { today, lag } = (await read(backend, "itself", { kind: "space" })).answer.space;
  const { health } = (await read(backend, "itself", { kind: "cluster", withHealth: true })).answer.cluster;
  const doubt = health?.findings.find(({ code, subject }) => code === "time_ahead" || subject === "history.retention_days");
  if (doubt !== undefined) throw new PawlError("conflict", `${doubt.text}; fix that first, or too much could expire`);
  const [{ throughDay, overdueDays: days }, isDryRun] = [lag, request.body.dry_run === true];
  if (!isDryRun && days > 0) await free(backend, request, { what: "days", throughDay });
  return { status: isDryRun ? "dry_run" : "expired", today: formatDay(today), through: formatDay(throughDay), days };
}

/** A repeated request plans only what is left, so it must not get the first one's reply. */
async function free(backend: Backend, { origin }: Request<unknown>, freeing: EarlyRemoval): Promise<void> {
  await backend.change({ kind: "free_space", freeing }, { ...origin, key: undefined });
}
