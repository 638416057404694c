// Lists the namespaces with their job counts and limits.

import type { Action } from "../actions/actions.ts";
import { change } from "../app/api.ts";
import { useQuery } from "../app/use-query.ts";
import type { Namespace } from "../app/types.ts";
import { count } from "../format/humanize.ts";
import { ActionButton } from "../actions/buttons.tsx";
import { DataTable } from "../ui/data-table.tsx";
import { Section, QueryStatus } from "../ui/page-layout.tsx";

function limitAction({ jobs_max: max }: Namespace): Action {
  return {
    name: "set-namespace",
    label: "Limit",
    permission: "access:admin",
    isOfAll: true,
    asks: [{ name: "jobs", label: "Job limit", value: max === null ? "" : String(max), hint: "no limit" }],
    about: "Existing jobs are kept. New jobs over the limit are rejected.",
    command: (name, values) => ["pawl", "namespace", "set", name, "--jobs", values?.["jobs"]?.trim() || "none"],
    call: async (name, values = {}) => {
      const text = values["jobs"]?.trim() ?? "";
      if (!/^\d*$/.test(text)) throw new Error("Job limit: enter a number, or leave it empty for no limit");
      const next = text === "" ? null : Number(text);
      await change(`Limiting ${name}`, "PUT", `/namespaces/${encodeURIComponent(name)}`, { jobs_max: next });
      return { text: next === null ? `${name} has no job limit.` : `${name} can have up to ${count(next, "job")}.` };
    },
  };
}

export function Namespaces() {
  const query = useQuery<Namespace[]>("/namespaces");
  return (
    <Section title="Namespaces" note="Job counts and limits">
      <QueryStatus asked={query} what="Namespaces" />
      <DataTable class="stack" ascending="Namespace" names={["Namespace", "Jobs"]} hasActions>
        {query.body?.map((space) => (
          <tr key={space.name}>
            <td class="name">
              <b>{space.name}</b>
            </td>
            <td>
              {count(space.jobs, "job")}
              {space.jobs_max === null ? "" : ` of ${space.jobs_max.toLocaleString("en")}`}
            </td>
            <td class="fit num">
              <ActionButton action={limitAction(space)} ids={[space.name]} after={query.again} look="small" />
            </td>
          </tr>
        ))}
      </DataTable>
    </Section>
  );
}
