// Lists the jobs that a job runs after.

import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import type { Job } from "../app/types.ts";
import { JobLink } from "../ui/page-layout.tsx";

export type Upstreams = NonNullable<Job["depends_on"]>;
export type On = NonNullable<Upstreams[number]["on"]>;

export const ENDS: Readonly<Record<On, string>> = { success: "succeeds", failure: "fails", completion: "ends either way" };
const SHOWN = 6;

export function UpstreamList({ upstreams }: { readonly upstreams: Upstreams }): ComponentChildren {
  const [isExpanded, showAll] = useState(false);
  const shown = isExpanded || upstreams.length <= SHOWN + 1 ? upstreams : upstreams.slice(0, SHOWN);
  return (
    <ul class="upstreams">
      {shown.map(({ job_id: id, on = "success" }) => (
        <li key={id}>
          <JobLink id={id} />
          <span class="soft">{ENDS[on]}</span>
        </li>
      ))}
      {shown.length === upstreams.length ? null : (
        <li>
          <button type="button" class="link soft" onClick={() => showAll(true)}>
            and {upstreams.length - shown.length} more
          </button>
        </li>
      )}
    </ul>
  );
}
