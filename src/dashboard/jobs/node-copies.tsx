// Lists the copies of an every-node job, one for each node. Also renders the link from a copy back to its parent.

import type { ComponentChildren } from "preact";
import { DataTable } from "../ui/data-table.tsx";
import { tookMs } from "./last-run.ts";
import { nowMs } from "../app/live-stats.ts";
import { to } from "../app/router.ts";
import { useTimedJobs } from "../runs/fetch-durations.ts";
import type { Job, ListedJob } from "../app/types.ts";
import { duration } from "../../descriptions/humanize.ts";
import { Empty, Section, JobLink } from "../ui/page-layout.tsx";
import { LastLine } from "../runs/last-line.tsx";
import { State } from "../ui/status-badge.tsx";
import { Time } from "../ui/timestamp.tsx";

type Copies = NonNullable<Job["copies"]>;

const POLL_MS = 3_000;

/** Badges for the statuses that a copy can have but a run can't. */
const badges: Readonly<Record<string, { readonly state: string; readonly word: string }>> = {
  no_copy: { state: "missed", word: "No copy" },
  draining: { state: "paused", word: "Draining" },
  scheduled: { state: "scheduled", word: "Not yet run" },
};

export function CopyList({ copies: { nodes = [] } }: { readonly copies: Copies }): ComponentChildren {
  const jobs = useTimedJobs(
    nodes.flatMap(({ job_id: id, status }) => (status === "no_copy" ? [] : id)),
    POLL_MS,
  );
  return (
    <div>
      <Section title="On each node">
        {nodes.length === 0 ? (
          <Empty>No node matches this job yet.</Empty>
        ) : (
          <DataTable class="stack" ascending="Node" names={["Last run", "Node", "Copy", "Started", "Took", "Reason"]} numbers={["Took"]}>
            {nodes.map(({ node_id: node, job_id: id, status, reason, warning }) => (
              <tr key={node}>
                <td class="fit">
                  <State {...(badges[status] ?? { state: warning === undefined ? status : "warned" })} />
                </td>
                <td class="fit">
                  <a href={to(["nodes", node])}>{node}</a>
                </td>
                <td class="name">{status === "no_copy" ? null : <JobLink id={id} />}</td>
                <RunCells job={jobs.get(id)} why={reason ?? warning} />
              </tr>
            ))}
          </DataTable>
        )}
      </Section>
    </div>
  );
}

function RunCells({ job, why }: { readonly job: ListedJob | undefined; readonly why: string | undefined }): ComponentChildren {
  const ms = job && tookMs(job, nowMs.value);
  const text = why ?? job?.error;
  return (
    <>
      <td class="fit">
        {job?.start_time && (
          <a href={to(["executions", job.execution_id ?? ""])}>
            <Time at={job.start_time} seconds />
          </a>
        )}
      </td>
      <td class="fit num when">{ms === undefined ? "" : duration(ms)}</td>
      <td class="cut soft" title={text ?? ""}>
        {text}
        {job?.end_time && <LastLine id={job.execution_id} error={text} />}
      </td>
    </>
  );
}

export function CopyOf({ parent }: { readonly parent: string }): ComponentChildren {
  return (
    <p class="about">
      This is one node's copy of <a href={to(["jobs", parent])}>{parent}</a>. Edit or delete it there.
    </p>
  );
}
