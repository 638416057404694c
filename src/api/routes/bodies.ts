// Routes that show which members have the bodies of finished jobs, and that give up those that no member has (H34).

import Type, { type TSchema } from "typebox";
import { PawlError } from "../../base/errors.ts";
import { sizeOf } from "../../base/ranges.ts";
import { formatInstant } from "../../base/time.ts";
import type { HoldersView, JobSpan } from "../../jobs/health/holders-view.ts";
import { limits } from "../../limits.ts";
import type { BodyHolders, BodySpan } from "../../protocol/bodies.ts";
import { consistency, input, text } from "../../protocol/schema-parts.ts";
import type { Backend } from "../backend.ts";
import { changes, reads } from "../endpoint.ts";
import { read } from "../reading.ts";
import { PREFIX, route, type Route } from "../registry.ts";
import { readQuery } from "../schemas.ts";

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
