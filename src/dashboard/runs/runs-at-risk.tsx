// Offers to stop the harm when a type keeps failing while more of its runs sleep. Pausing their jobs wouldn't keep those from waking.

import { HOUR_MS } from "../../base/duration.ts";
import type { JobTypeSummary } from "../../client/types.ts";
import { queueActions } from "../actions/actions.ts";
import { ActionButton } from "../actions/buttons.tsx";
import { nowMs } from "../app/live-stats.ts";
import { to } from "../app/router.ts";
import type { DeadErrors, Queue } from "../app/types.ts";
import { useQuery } from "../app/use-query.ts";
import { count } from "../format/humanize.ts";
import { useJobTypes } from "../jobs/type-table.tsx";
import { useDeadLetter } from "./use-run.ts";

const FAILURES_MIN = 3;

export function RunsAtRisk({ errors, types }: Readonly<{ errors: DeadErrors["errors"]; types: readonly JobTypeSummary[] }>) {
  const recent = errors.filter((each) => each.count >= FAILURES_MIN && nowMs.value - Date.parse(each.newest_at) < HOUR_MS);
  const group = recent.find(({ job_type: type }) => types.some((each) => each.job_type === type && each.sleeping > 0));
  const { body: letter } = useDeadLetter(group?.jobs[0]);
  return letter?.queue === undefined ? null : <Offer type={letter.job_type} name={letter.queue} />;
}

function Offer({ type, name }: Readonly<{ type: string; name: string }>) {
  const { body: queue, again } = useQuery<Queue>(to(["queues", name]));
  const sleeping = useJobTypes({ job_type: type, queue: name }).body?.[0]?.sleeping;
  if (queue === undefined || !sleeping) return null;
  const action = queue.paused ? queueActions.resume : queueActions.pause;
  return (
    <div class={queue.paused ? "why calm" : "why wary"}>
      <p>
        <a href={to(["jobs"], { type, queue: name, status: "sleeping" })}>
          {count(sleeping, `more ${type} run is`, `more ${type} runs are`)} sleeping
        </a>
        {queue.paused ? `. The queue ${name} is paused, so nothing in it runs until you resume it.` : ", and may fail in the same way."}
      </p>
      <div class="acts">
        <ActionButton action={action} label={`${action.label} the queue ${name}`} ids={[name]} after={again} look="small" />
      </div>
    </div>
  );
}
