// Routes to list namespaces and set their job limits. A namespace exists as long as it has a job or a setting.

import type { NamespaceView } from "../../jobs/tables/groups.ts";
import { settingNames } from "../../jobs/tables/settings.ts";
import * as answers from "../answers.ts";
import type { Backend } from "../backend.ts";
import type { Json } from "../present.ts";
import { read } from "../reading.ts";
import { changes, reads } from "../endpoint.ts";
import { PREFIX, route, type Route } from "../registry.ts";
import { namespaceChange, readQuery } from "../schemas.ts";

export function namespaceRoutes(backend: Backend): readonly Route[] {
  const path = `${PREFIX}/namespaces`;
  return [
    route({
      ...reads("GET", path, "jobs:read", "list"),
      isShared: true,
      summary: "Lists namespaces by name, with each one's job count and limit",
      query: readQuery,
      answers: { 200: answers.namespaces },
      handle: async ({ query, origin }) => {
        const { answer, headers } = await read(backend, origin, { kind: "namespaces" }, query.consistency);
        return { body: answer.namespaces.map(presentNamespace), headers };
      },
    }),
    route({
      ...changes("PUT", `${path}/{namespace}`, "access:admin", "cluster"),
      summary: "Sets a namespace's job limit; null removes it. Existing jobs are kept",
      body: namespaceChange,
      answers: { 200: answers.namespace },
      handle: async ({ param, body: { jobs_max: max }, origin }) => {
        const name = param("namespace");
        const value = max === null ? undefined : { jobs: max };
        await backend.change({ kind: "set", name: settingNames.namespace(name), value, what: "jobs" }, origin);
        const { answer } = await read(backend, "itself", { kind: "namespaces" });
        return { body: presentNamespace(answer.namespaces.find((each) => each.name === name) ?? { name, jobs: 0, jobsMax: undefined }) };
      },
    }),
  ];
}

function presentNamespace({ name, jobs, jobsMax }: NamespaceView): Json {
  return { name, jobs, jobs_max: jobsMax ?? null };
}
