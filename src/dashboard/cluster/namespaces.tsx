// Lists the namespaces with their usage and limits.

import type { Action } from "../actions/actions.ts";
import { change } from "../app/api.ts";
import { useQuery } from "../app/use-query.ts";
import type { Namespace } from "../app/types.ts";
import { count } from "../../descriptions/humanize.ts";
import { ActionButton } from "../actions/buttons.tsx";
import { DataTable } from "../ui/data-table.tsx";
import { Section, QueryStatus } from "../ui/page-layout.tsx";
import type { DialogValues } from "./queues.ts";

const FIELDS = [
  { name: "jobs_max", label: "Job limit", flag: "--jobs" },
  { name: "step_runs", label: "Unfinished runs with steps", flag: "--step-runs" },
  { name: "step_bytes", label: "Bytes of step values", flag: "--step-bytes" },
] as const;

function limitAction(space: Namespace): Action {
  const asks = FIELDS.map((field) => ({ ...field, value: String(space[field.name] ?? ""), hint: "no limit" }));
  // Send only what the user changed, so that the dialog can't undo someone else's change.
  const changed = (values: DialogValues = {}) =>
    asks.map((field) => ({ ...field, text: values[field.name]?.trim() ?? field.value })).filter(({ text, value }) => text !== value);
  return {
    name: "set-namespace",
    label: "Limit",
    permission: "access:admin",
    isOfAll: true,
    asks,
    about: "Existing jobs are kept. New jobs over the limit are rejected. Runs over a limit on steps wait before their first step.",
    command: (name, values) => {
      const flags = changed(values).flatMap(({ flag, text }) => [flag, text || "none"]);
      return ["pawl", "namespace", "set", name, ...(flags.length > 0 ? flags : ["--jobs", String(space.jobs_max ?? "none")])];
    },
    call: async (name, values) => {
      const fields = changed(values);
      if (fields.length === 0) return { text: `No changes to ${name}.` };
      const wrong = fields.find(({ text }) => !/^\d*$/.test(text));
      if (wrong !== undefined) throw new Error(`${wrong.label}: enter a number, or leave it empty for no limit`);
      const body = Object.fromEntries(fields.map((field) => [field.name, field.text === "" ? null : Number(field.text)]));
      const { jobs_max: max } = await change<Namespace>(`Limiting ${name}`, "PUT", `/namespaces/${encodeURIComponent(name)}`, body);
      if (fields.some((field) => field.name !== "jobs_max")) return { text: `The limits of ${name} were changed.` };
      return { text: max === null ? `${name} has no job limit.` : `${name} can have up to ${count(max, "job")}.` };
    },
  };
}

function stepsText({ step_usage: usage, step_runs: runsMax, step_bytes: bytesMax }: Namespace): string {
  if ((usage ?? runsMax ?? bytesMax) === undefined) return "";
  const { runs = 0, bytes = 0, waiting = 0 } = usage ?? {};
  const of = (max: number | undefined): string => (max === undefined ? "" : ` of ${max.toLocaleString("en")}`);
  const held = waiting === 0 ? "" : `; ${waiting.toLocaleString("en")} waiting for room`;
  return `${count(runs, "run")}${of(runsMax)}, ${count(bytes, "byte")}${of(bytesMax)}${held}`;
}

export function Namespaces() {
  const query = useQuery<Namespace[]>("/namespaces");
  const hasSteps = query.body?.some((space) => stepsText(space) !== "");
  return (
    <Section title="Namespaces" note="Usage and limits">
      <QueryStatus asked={query} what="Namespaces" />
      <DataTable class="stack" ascending="Namespace" names={["Namespace", "Jobs", ...(hasSteps ? ["Steps"] : [])]} hasActions>
        {query.body?.map((space) => (
          <tr key={space.name}>
            <td class="name">
              <b>{space.name}</b>
            </td>
            <td>
              {count(space.jobs, "job")}
              {space.jobs_max === null ? "" : ` of ${space.jobs_max.toLocaleString("en")}`}
            </td>
            {hasSteps ? <td>{stepsText(space)}</td> : null}
            <td class="fit num">
              <span class="row-actions">
                <ActionButton action={limitAction(space)} ids={[space.name]} look="small" />
              </span>
            </td>
          </tr>
        ))}
      </DataTable>
    </Section>
  );
}
