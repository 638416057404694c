// Offers to stop the harm when a type keeps failing while more of its runs sleep. Pausing their jobs wouldn't keep those from waking.

import { HOUR_MS } from "../../base/duration.ts";
import type { JobTypeSummary } from "../../client/types.ts";
import { queueActions, type Action } from "../actions/actions.ts";
import { ActionButton } from "../actions/buttons.tsx";
import { areStatsForbidden, nowMs } from "../app/live-stats.ts";
import { to } from "../app/router.ts";
import type { DeadErrors, Queue } from "../app/types.ts";
import { useQuery } from "../app/use-query.ts";
import { count } from "../../descriptions/humanize.ts";
import { useJobTypes } from "../jobs/type-table.tsx";
import { useDeadLetter } from "./use-run.ts";

const FAILURES_MIN = 3;
const PAUSES_MAX = 2;

export function RunsAtRisk({ errors, types }: Readonly<{ errors: DeadErrors["errors"]; types: readonly JobTypeSummary[] }>) {
  const recent = errors.filter((each) => each.count >= FAILURES_MIN && nowMs.value - Date.parse(each.newest_at) < HOUR_MS);
  const group = recent.find(({ job_type: type }) => types.some((each) => each.job_type === type && each.sleeping > 0));
  const { body: letter } = useDeadLetter(group?.jobs[0]);
  const { body: queues = [] } = useQuery<Queue[]>(areStatsForbidden.value ? undefined : "/queues");
  const paused = queues.filter((queue) => queue.paused).map(({ name }) => name);
  // A pause stays in view once the failures are gone, because resumed runs wait for its end too.
  return (
    <>
      {paused.slice(0, PAUSES_MAX).map((name) => (
        <div key={name} class="why calm">
          <p>The queue {name} is paused. Its runs wait, including those that you resume here.</p>
          <QueueButton action={queueActions.resume} name={name} />
        </div>
      ))}
      {letter?.queue === undefined || paused.includes(letter.queue) ? null : <Offer type={letter.job_type} name={letter.queue} />}
    </>
  );
}

function Offer({ type, name }: { readonly type: string; readonly name: string }) {
  const sleeping = useJobTypes({ job_type: type, queue: name }).body?.[0]?.sleeping;
  if (!sleeping) return null;
  return (
    <div class="why wary">
      <p>
        <a href={to(["jobs"], { type, queue: name, status: "sleeping" })}>
          {count(sleeping, `more ${type} run is`, `more ${type} runs are`)} sleeping
        </a>
        , and may fail in the same way.
      </p>
      <QueueButton action={queueActions.pause} name={name} />
    </div>
  );
}

function QueueButton({ action, name }: { readonly action: Action; readonly name: string }) {
  return (
    <div class="acts">
      <ActionButton action={action} label={`${action.label} the queue ${name}`} ids={[name]} look="small" />
    </div>
  );
}
