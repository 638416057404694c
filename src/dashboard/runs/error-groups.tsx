// A table of failures grouped by job type and error, with counts and example jobs.

import type { ComponentChildren } from "preact";
import { useQuery } from "../app/use-query.ts";
import { to } from "../app/router.ts";
import type { DeadErrors, DeadLetter } from "../app/types.ts";
import type { Query } from "../app/url.ts";
import { JobSample } from "../overview/job-sample.tsx";
import { DataTable } from "../ui/data-table.tsx";
import { LastLine, wantsLine } from "./last-line.tsx";
import { Time } from "../ui/timestamp.tsx";
import { nameOf, withNames } from "../app/job-names.ts";
import { mayHaveName } from "../../definition/job-names.ts";
import { typeName } from "../jobs/type-rows.ts";

const NAMED_MAX = 3;
/** The maximum number of error groups that show sample output. Each sample costs extra requests. */
const GROUPS_MAX = 4;
const LETTER_EVERY_MS = 30_000;

/** Shows one job's last line of output as an example. If the group has several jobs, also says which job it came from. */
function Example({ id, isAlone }: { readonly id: string; readonly isAlone: boolean }): ComponentChildren {
  // One result is enough for this prefix search, because an exact id match sorts first.
  const letter = useQuery<DeadLetter[]>(`/dead-letters?prefix=${encodeURIComponent(id)}&limit=1`, LETTER_EVERY_MS).body?.[0];
  if (letter?.job_id !== id) return null;
  const lead = (
    <>
      <br />
      <span class="soft">{nameOf(id)}</span>
    </>
  );
  return <LastLine id={letter.execution_id} error={letter.error} attempt={letter.attempts} lead={isAlone ? null : lead} />;
}

/** `within` has the filters that the errors were counted with. The links keep them. */
export function Errors({ errors, within }: { readonly errors: Readonly<DeadErrors["errors"]>; readonly within?: Query }) {
  const withLines = errors
    .map(({ error }) => error)
    .filter(wantsLine)
    .slice(0, GROUPS_MAX);
  return (
    <DataTable class="stack errors" descending="Jobs" names={["Jobs", "Type", "Error", "Including", "Latest", "Since"]} numbers={["Jobs"]}>
      {errors.map(({ job_type: type, error, pattern = error, count, newest_at: newest, oldest_at: oldest, jobs }) => (
        <tr key={`${type} ${pattern}`}>
          <td class="fit num total">
            <b class="failed">{count.toLocaleString("en")}</b>
          </td>
          <td class="name">
            <b>{type && typeName(type)}</b>
          </td>
          <td class="cut" title={error}>
            <a href={to(["failures"], { ...within, type, pattern: pattern || " " })}>
              {error === "" ? "No reason given" : count === 1 ? withNames(error) : pattern}
            </a>
            {withLines.includes(error) ? jobs.slice(0, NAMED_MAX).map((id) => <Example key={id} id={id} isAlone={count === 1} />) : null}
          </td>
          <td class="cut soft some">
            <JobSample
              jobs={jobs.slice(0, jobs.some(mayHaveName) ? 1 : NAMED_MAX).map((id) => ({ job_id: id, count: 1 }))}
              of={count}
              noun="job"
            />
          </td>
          <td class="fit soft later">
            <Time at={newest} relative />
          </td>
          <td class="fit when">
            <span class="narrow">since </span>
            <Time at={oldest} />
          </td>
        </tr>
      ))}
    </DataTable>
  );
}
