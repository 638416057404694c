// The Alerts page: each alert's recipient, events and delivery status.

import { alertActions, jobActions } from "../actions/actions.ts";
import { useLoader, useQuery } from "../app/use-query.ts";
import { askPages } from "../app/api.ts";
import { useStableList } from "../app/stable-list.ts";
import { ActionButton } from "../actions/buttons.tsx";
import { DataTable } from "../ui/data-table.tsx";
import { Command } from "../ui/copy-command.tsx";
import { Empty, Head, QueryStatus, JobLink } from "../ui/page-layout.tsx";
import { AddAlertForm } from "../alerts/alert-form.tsx";
import { State } from "../ui/status-badge.tsx";
import { Time } from "../ui/timestamp.tsx";
import { Undelivered } from "../alerts/undelivered.tsx";
import { describeEvents, describeMatch, alertStatus, describeRecipient } from "../alerts/describe.ts";
import type { Alert, ListedJob } from "../app/types.ts";
import { count } from "../../descriptions/humanize.ts";
import { DialogButton } from "../ui/form-dialog.tsx";
import { Menu } from "../ui/menu.tsx";
import { to } from "../app/router.ts";
import { rights } from "../app/session.ts";
import { catchUp } from "../app/freshness.ts";

const DEFINITIONS_POLL_MS = 60_000;
const idOf = ({ job_id: id }: Alert): string => id;

export function Alerts() {
  const result = useQuery<Alert[]>("/alerts");
  const { body: alerts } = result;
  const held = useStableList(alerts, idOf);
  const { rows = [] } = held;
  const ids = rows.map(idOf).join(",");
  const defined = useDefinitions(ids);
  const add = alerts && (
    <DialogButton label="Add an alert" look="first">
      {(close) => <AddAlertForm close={close} />}
    </DialogButton>
  );
  return (
    <>
      <Head title="Alerts" actions={add}>
        {alerts === undefined ? "Alerts" : headline(alerts)}
      </Head>
      <QueryStatus asked={result} what="Alerts" />
      {alerts?.length === 0 ? <Empty>An alert notifies you by email, Slack, Teams, Discord, PagerDuty or a webhook.</Empty> : null}
      <Undelivered alerts={alerts ?? []} />
      {rows.length === 0 ? null : <Table alerts={rows} gone={held.gone} defined={defined} />}
      <details class="commands">
        <summary>CLI commands</summary>
        <Command text="pawl alert ls" />
        <Command text="pawl alert add --on failed --email ops@example.com" />
      </details>
    </>
  );
}

type AlertDefinition = { readonly namespace: string; readonly payload?: unknown };

/** Fetches each alert's definition to get its recipient and namespace. */
function useDefinitions(ids: string): ReadonlyMap<string, AlertDefinition> {
  const path = `/jobs?payload=true&job_ids=${encodeURIComponent(ids)}`;
  const { body: jobs } = useLoader(
    ids === "" ? undefined : path,
    (options) => askPages<ListedJob>(path, options),
    DEFINITIONS_POLL_MS,
    true,
  );
  return new Map(jobs?.map((job) => [job.job_id, job]));
}

function headline(alerts: readonly Alert[]) {
  const bad = alerts.filter(({ error }) => error !== null).length;
  const silent = alerts.filter(({ paused, muted_until: muted }) => paused || muted !== null).length;
  const sentAt = alerts
    .flatMap(({ told_at: at }) => (at === null ? [] : [at]))
    .sort()
    .at(-1);
  // Alerts in other namespaces may cover this user's jobs.
  if (alerts.length === 0)
    return rights.value.may("jobs:read", "*") ? "Nobody is notified when a job fails." : "Your namespaces have no alerts.";
  if (bad > 0)
    return (
      <>
        <b class="failed">{count(bad, "alert")}</b> couldn't be delivered. <span>Nobody has received {bad === 1 ? "it" : "them"}.</span>
      </>
    );
  if (silent === alerts.length) return `${silent === 1 ? "The only alert is" : `All ${silent} alerts are`} muted or paused.`;
  return (
    <>
      {count(alerts.length - silent, "alert")} {alerts.length - silent === 1 ? "is" : "are"} ready.{" "}
      <span>
        {silent === 0 ? "" : `${count(silent, "is", "are")} muted or paused. `}
        {sentAt === undefined ? null : (
          <>
            The last message was sent <Time at={sentAt} relative />.
          </>
        )}
      </span>
    </>
  );
}

type TableProps = {
  readonly alerts: readonly Alert[];
  readonly gone: ReadonlySet<string>;
  readonly defined: ReadonlyMap<string, AlertDefinition>;
};

function Table({ alerts, gone, defined }: TableProps) {
  return (
    <section>
      <DataTable class="stack alerts" ascending="Alert" names={["State", "Alert", "Notifies", "When", "Last sent", "Next"]} hasActions>
        {alerts.map((alert) => (
          <Row key={alert.job_id} alert={alert} defined={defined.get(alert.job_id)} isGone={gone.has(alert.job_id)} />
        ))}
      </DataTable>
    </section>
  );
}

type RowProps = { readonly alert: Alert; readonly defined: Partial<AlertDefinition> | undefined; readonly isGone: boolean };

function Row({ alert, defined: { payload, namespace } = {}, isGone }: RowProps) {
  const { job_id: id, job_type: type, muted_until: muted, told_at: sentAt, next_at: next, pending, match, dropped } = alert;
  const recipient = payload === undefined ? type : describeRecipient(type, payload);
  const what = `${describeMatch(match ?? {})}: ${describeEvents(alert)}`;
  const shared = { ids: [id], spaces: namespace, look: "small" } as const;
  return (
    <tr class={isGone ? "gone" : ""}>
      <td class="fit">
        <State {...alertStatus(alert)} />
        {dropped === undefined ? null : (
          <span class="soft" title="Events dropped while it was muted or paused">
            {" "}
            ({count(dropped, "event")} dropped)
          </span>
        )}
      </td>
      <td class="name">
        <JobLink id={id} />
      </td>
      <td class="cut" title={recipient}>
        {recipient}
      </td>
      <td class="cut soft" title={what}>
        {what}
      </td>
      <td class="fit later">
        <Time at={sentAt} none="never" />
      </td>
      <td class="fit when">
        {muted !== null ? (
          <>
            muted until <Time at={muted} />
          </>
        ) : alert.undelivered !== undefined ? (
          <>
            {count(alert.undelivered.count, "event")} <Time at={alert.undelivered.next_attempt_at} relative />
          </>
        ) : pending === 0 ? (
          ""
        ) : (
          <>
            {count(pending, "event")} <Time at={next} relative />
          </>
        )}
      </td>
      <td class="fit num">
        <div class="acts">
          <a class="button small" href={to(["jobs", id, "edit"])}>
            Edit
          </a>
          {alert.paused ? <ActionButton action={jobActions.resume} {...shared} /> : null}
          <ActionButton action={alertActions.test} {...shared} />
          <Menu label={`More actions for ${id}`}>
            <ActionButton action={alertActions[muted === null ? "mute" : "unmute"]} {...shared} />
            <ActionButton action={jobActions.delete} {...shared} after={catchUp} />
          </Menu>
        </div>
      </td>
    </tr>
  );
}
