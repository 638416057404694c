// The Queues page: each queue's running and waiting runs, limits and pause state.

import { queueActions, updateQueueAction } from "../actions/actions.ts";
import { ownerOf } from "../../definition/queues.ts";
import { ALL_NAMESPACES } from "../access/permissions.ts";
import { rights } from "../app/session.ts";
import { useQuery } from "../app/use-query.ts";
import { useStableList } from "../app/stable-list.ts";
import { nowMs, leaderStatus } from "../app/live-stats.ts";
import { ActionButton } from "../actions/buttons.tsx";
import { DataTable } from "../ui/data-table.tsx";
import { Command } from "../ui/copy-command.tsx";
import { Head, QueryStatus } from "../ui/page-layout.tsx";
import { PauseDetails } from "../cluster/pause-banner.tsx";
import { State } from "../ui/status-badge.tsx";
import { Time } from "../ui/timestamp.tsx";
import { describeRate, describeReasons, hasOwnersLimits, reasonsIn, waitingIn } from "../cluster/queues.ts";
import { to } from "../app/router.ts";
import type { Queue } from "../app/types.ts";
import { count, duration } from "../../descriptions/humanize.ts";

const QUEUES_MAX = 1000;
const POLL_MS = 2_000;
const nameOf = ({ name }: Queue): string => name;

export function Queues() {
  const result = useQuery<Queue[]>(`/queues?limit=${QUEUES_MAX}`, POLL_MS);
  const { rows = [], gone } = useStableList(result.body, nameOf);
  return (
    <>
      <Head title="Queues">
        {result.status === 403 ? "Queues." : result.body === undefined ? "Loading…" : headline(result.body, result.next !== undefined)}
      </Head>
      <QueryStatus asked={result} what="Queues" />
      {rows.length === 0 ? null : <Table queues={rows} gone={gone} />}
      {result.next === undefined ? null : <p class="more soft">Showing the first {QUEUES_MAX} by name.</p>}
      <details class="commands">
        <summary>CLI commands</summary>
        <Command text="pawl queue ls" />
        <p class="soft">A queue is created when a job first uses it, or when you configure it:</p>
        <Command text="pawl queue set emails --rate 100/1m --max-concurrent 20" />
      </details>
    </>
  );
}

function headline(queues: readonly Queue[], isMore: boolean) {
  const waiting = waitingIn(queues);
  const running = queues.reduce((sum, queue) => sum + queue.running, 0);
  const scope = isMore ? ` in the first ${QUEUES_MAX} queues` : "";
  const runs = `${count(running, "run")} in progress${scope}.`;
  if (waiting === undefined)
    return (
      <>
        The number of waiting runs is unknown. <span>There is no leader, or it can't be reached. {runs}</span>
      </>
    );
  const stopped = queues.filter(({ paused }) => paused !== null).map(nameOf);
  const verb = stopped.length === 1 ? "is" : "are";
  const pauses = stopped.length === 0 ? "" : ` ${stopped.length > 3 ? `${stopped.length} queues` : stopped.join(", ")} ${verb} paused.`;
  if (waiting === 0)
    return (
      <>
        No runs are waiting{scope}.{" "}
        <span>
          {runs}
          {pauses}
        </span>
      </>
    );
  const reasons = reasonsIn(queues);
  const why = reasons.length === 0 ? "" : `${reasons.length > 1 ? ", mostly" : ""} ${describeReasons(reasons.slice(0, 1))}`;
  const oldest = queues.flatMap(({ oldest_due_at: at }) => (at === null ? [] : [Date.parse(at)]));
  return (
    <>
      <b class="retrying">{count(waiting, "run")}</b> {waiting === 1 ? "is" : "are"} waiting{scope}
      {why}. <span>The oldest has waited {duration(Math.max(0, nowMs.value - Math.min(...oldest)))}.</span>
    </>
  );
}

type TableProps = { readonly queues: readonly Queue[]; readonly gone: ReadonlySet<string> };

function Table({ queues, gone }: TableProps) {
  return (
    <section>
      <DataTable
        class="stack queues"
        ascending="Queue"
        names={["State", "Queue", "Running", "Waiting", "Reason", "Oldest due", "Rate limit", "Weight"]}
        numbers={["Running", "Waiting", "Oldest due", "Weight"]}
        hasActions
      >
        {queues.map((queue) => (
          <Row key={queue.name} queue={queue} isGone={gone.has(queue.name)} />
        ))}
      </DataTable>
    </section>
  );
}

function stateOf({ paused, waiting, running }: Queue): { readonly state: string; readonly word: string } {
  if (paused !== null || (leaderStatus.value?.paused ?? null) !== null) return { state: "paused", word: "Paused" };
  if ((waiting ?? 0) > 0) return { state: "queued", word: "Waiting" };
  if (running > 0) return { state: "running", word: "Running" };
  return waiting === null ? { state: "unknown", word: "Unknown" } : { state: "scheduled", word: "Idle" };
}

type RowProps = { readonly queue: Queue; readonly isGone: boolean };

function Row({ queue, isGone }: RowProps) {
  const { name, weight, running, waiting, max_concurrent: max, rate_limit: rate, paused, oldest_due_at: oldest } = queue;
  const ids = [name];
  const isOperator = rights.value.may("settings:write", ALL_NAMESPACES);
  const button = { ids, look: "small", spaces: ownerOf(name) ?? ALL_NAMESPACES };
  const isOperatorsPause = !isOperator && (queue.operator ?? queue).paused !== null;
  return (
    <tr class={isGone ? "gone" : ""}>
      <td class="fit">
        <State {...stateOf(queue)} />
      </td>
      <td class="name">
        <a class="job" href={to(["jobs"], { queue: name })} title={`Jobs in ${name}`}>
          {name}
        </a>
        {queue.fair === true ? <span class="soft"> fair</span> : null}
      </td>
      <td class="fit num">
        {running.toLocaleString("en")}
        {max === null ? "" : ` of ${max.toLocaleString("en")}`}
        <span class="narrow soft"> running</span>
      </td>
      <td class="fit num">
        {waiting === null ? "?" : waiting.toLocaleString("en")}
        <span class="narrow soft"> waiting</span>
      </td>
      <td class="cut soft" title={paused?.reason}>
        {paused === null ? (
          describeReasons(reasonsIn([queue]))
        ) : (
          <>
            Paused <PauseDetails halt={paused} />
          </>
        )}
      </td>
      <td class="fit num soft later">
        <Time at={oldest} relative />
      </td>
      <td class="fit">{describeRate(rate)}</td>
      <td class="fit num later">{weight}</td>
      <td class="fit num row-actions">
        {isOperator && hasOwnersLimits(queue) ? <ActionButton action={queueActions.resetOwner} label="Reset" {...button} /> : null}{" "}
        <ActionButton action={updateQueueAction(queue, isOperator)} {...button} />{" "}
        <ActionButton
          action={paused === null ? queueActions.pause : queueActions.resume}
          over={isOperatorsPause ? "An operator has paused it" : undefined}
          {...button}
        />
      </td>
    </tr>
  );
}
