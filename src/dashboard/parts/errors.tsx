// Owns: failures by error: how often each, since when, and at which jobs.

import { partOf } from "../deciding.ts";
import { to } from "../router.ts";
import type { DeadErrors } from "../types.ts";
import { Among } from "./among.tsx";
import { Columns } from "./columns.tsx";
import { Time } from "./time.tsx";

export function Errors({ errors }: { readonly errors: Readonly<DeadErrors["errors"]> }) {
  return (
    <table class="stack errors">
      <Columns descending="Jobs" names={["Jobs", "Error", "Newest", "Among them"]} numbers={["Jobs"]} />
      <tbody>
        {errors.map(({ error, count, newest_at: newest, jobs }) => (
          <tr key={error}>
            <td class="fit">
              <b class="failed">{count.toLocaleString("en")}</b>
            </td>
            <td class="cut" title={error}>
              <a class="bare" href={to(["failures"], { error: partOf(error) })}>
                {error === "" ? "No reason was told" : error}
              </a>
            </td>
            <td class="fit when">
              <Time at={newest} relative />
            </td>
            <td class="cut soft some">
              <Among jobs={jobs.slice(0, 3).map((id) => ({ job_id: id, count: 1 }))} of={count} />
            </td>
          </tr>
        ))}
      </tbody>
    </table>
  );
}
