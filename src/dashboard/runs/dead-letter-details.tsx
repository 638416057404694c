// The details of a dead letter: its attempts, output and payload, when the job last succeeded, and the jobs it blocks.

import { useQuery } from "../app/use-query.ts";
import { blockedBy } from "../graph/job-states.ts";
import type { DeadLetter, Execution, Graph, Job } from "../app/types.ts";
import { count } from "../../descriptions/humanize.ts";
import { JobSample } from "../overview/job-sample.tsx";
import { Attempts } from "./attempts.tsx";
import { FactList, type FactRow } from "../ui/description-list.tsx";
import { LinkToRun, Outputs } from "./output.tsx";
import { Time } from "../ui/timestamp.tsx";
import { Steps } from "./steps.tsx";

const NAMED = 5;

export function DeadLetterDetails({ letter }: { readonly letter: DeadLetter }) {
  const { job_id: id, execution_id: execution } = letter;
  const job = `/jobs/${encodeURIComponent(id)}`;
  const run = useQuery<Execution>(execution === null ? undefined : `/executions/${encodeURIComponent(execution)}`, 0);
  const definition = useQuery<Job>(job);
  const good = useQuery<Execution[]>(`${job}/executions?status=completed&limit=1`);
  const graph = useQuery<Graph>(`${job}/graph`);
  const { body: ended } = run;
  const payload = definition.body?.payload;
  const rows: readonly FactRow[] = [
    ["Last success", good.body === undefined ? (good.error ?? "…") : <Time at={good.body[0]?.end_time} none="none on record" />],
    ["Due", <Time at={letter.scheduled_at} seconds />],
    letter.expires_at
      ? ["Expires", <Time at={letter.expires_at} />]
      : ["Next run", definition.body === undefined ? "…" : <Time at={definition.body.next_run} none="none" />],
    ["Blocked jobs", graph.body === undefined ? (graph.error ?? "…") : <BlockedJobs graph={graph.body} id={id} />],
  ];
  return (
    <div class="two letter">
      <div>
        {letter.status === "unknown" ? (
          <p>
            <b>Check whether the work was done.</b> The node was lost during this run. If the work wasn't done, run it again. If it was, set
            it aside.
          </p>
        ) : null}
        {ended === undefined ? (
          <p class="soft">{run.error ?? (execution === null ? "It is unknown whether it ran." : "Loading…")}</p>
        ) : (
          <>
            <Attempts run={ended} said={letter.error} />
            <Outputs key={execution} run={ended} />
            <Steps run={ended} />
            <p class="more">
              <LinkToRun run={ended} text="View run" />
            </p>
          </>
        )}
      </div>
      <div>
        <FactList rows={rows} />
        <h3 class="after">Payload</h3>
        <pre tabIndex={0} aria-label={`Payload of ${id}`} class="payload">
          {definition.body === undefined ? (definition.error ?? "…") : payload === null ? "none" : JSON.stringify(payload, null, 2)}
        </pre>
      </div>
    </div>
  );
}

/** Lists the blocked downstream jobs, nearest first. */
function BlockedJobs({ graph, id }: { readonly graph: Graph; readonly id: string }) {
  const found = new Set(blockedBy([id], graph).keys());
  if (found.size === 0) return <>none</>;
  const named = [...found].slice(0, NAMED).map((each) => ({ job_id: each, count: 1 }));
  return (
    <>
      {found.size > NAMED ? `${count(found.size, "job")}: ` : ""}
      <JobSample jobs={named} of={found.size} />
    </>
  );
}
