// The Cluster page's section on the disk space that finished jobs take.

import { formatBytes, formatCount } from "../../base/values.ts";
import type { FreedSpace, SpaceUse } from "../../protocol/bodies.ts";
import type { Action } from "../actions/actions.ts";
import { ActionButton } from "../actions/buttons.tsx";
import { change } from "../app/api.ts";
import { rights } from "../app/session.ts";
import { useQuery } from "../app/use-query.ts";
import { count } from "../../descriptions/humanize.ts";
import { Command } from "../ui/copy-command.tsx";
import { DataTable } from "../ui/data-table.tsx";
import { QueryStatus, Section } from "../ui/page-layout.tsx";

const SHOWN_MIN_BYTES = 2 ** 20;

const dropAction: Action = {
  name: "free-space",
  label: "Free space",
  title: "Drop payloads and results up to",
  permission: "cluster:admin",
  isOfAll: true,
  warning: "Jobs that finished on or before this day lose their payloads and results permanently. Running backups are aborted.",
  command: (day) => ["pawl", "cluster", "free-space", "--through", day],
  call: async (through) => {
    const { jobs, bytes } = await change<FreedSpace>("Freeing space", "POST", "/cluster/space/free", { through });
    return { text: `Dropped the bodies of up to ${count(jobs, "job")}. Each member is freeing about ${formatBytes(bytes)}.` };
  },
};

export function SpacePanel({ isBehind }: { readonly isBehind: boolean }) {
  const query = useQuery<SpaceUse>(rights.value.may("cluster:read", "*") ? "/cluster/space" : undefined);
  const { body } = query;
  if (body === undefined) return query.error === undefined ? null : <QueryStatus asked={query} what="Disk space" />;
  const [waitingBytes, deadBytes] = [body.waiting?.bytes ?? 0, body.dead_letters?.bytes ?? 0];
  const isMuch = waitingBytes + deadBytes >= SHOWN_MIN_BYTES;
  if (body.days.length === 0 && !isBehind && !isMuch) return null;
  return (
    <Section title="Disk space of finished jobs">
      {isBehind ? (
        <>
          <p class="note soft">Retention is {count(body.overdue_days, "day")} behind. To see what catching up would remove:</p>
          <Command text="pawl cluster expire --dry-run" />
        </>
      ) : null}
      {body.days.length === 0 ? null : <Days days={body.days} />}
      {isMuch ? (
        <p class="note soft">
          Unfinished jobs take about {formatBytes(waitingBytes)}, and dead letters {formatBytes(deadBytes)}. To drop those too, first delete
          the jobs or set the dead letters aside.
        </p>
      ) : null}
      {body.moving ? <p class="note soft">Some payloads are still leaving the database, and can't be dropped yet.</p> : null}
    </Section>
  );
}

function Days({ days }: { readonly days: SpaceUse["days"] }) {
  let total = 0;
  return (
    <DataTable ascending="Day (UTC)" names={["Day (UTC)", "Jobs", "Size", "Total"]} numbers={["Jobs", "Size", "Total"]} hasActions>
      {days.map(({ day, jobs, bytes }) => (
        <tr key={day}>
          <td>{day}</td>
          <td class="num">{formatCount(jobs)}</td>
          <td class="num">{formatBytes(bytes)}</td>
          <td class="num">{formatBytes((total += bytes))}</td>
          <td class="fit">
            <ActionButton action={dropAction} ids={[day]} look="small" />
          </td>
        </tr>
      ))}
    </DataTable>
  );
}
