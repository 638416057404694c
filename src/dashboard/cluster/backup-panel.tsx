// The Backups section of the Cluster page.

import { formatBytes } from "../../base/values.ts";
import type { BackupSchedule } from "../../client/backups.ts";
import { BACKUP_JOB, SYSTEM_NAMESPACE } from "../../definition/backup-job.ts";
import { jobActions } from "../actions/actions.ts";
import { ActionButton } from "../actions/buttons.tsx";
import { rights } from "../app/session.ts";
import { useQuery } from "../app/use-query.ts";
import { Command } from "../ui/copy-command.tsx";
import { FactList, type FactRow } from "../ui/description-list.tsx";
import { JobLink, QueryStatus, Section } from "../ui/page-layout.tsx";
import { State } from "../ui/status-badge.tsx";
import { Time } from "../ui/timestamp.tsx";

const badges = {
  ok: { state: "completed", word: "Up to date" },
  pending: { state: "scheduled", word: "No backup yet" },
  paused: { state: "paused", word: "Paused" },
  failed: { state: "failed", word: "Failed" },
  overdue: { state: "failed", word: "Overdue" },
};
// The job page's shortcuts would be surprising here.
const [{ key: _, ...trigger }, { key: __, ...resume }] = [jobActions.trigger, jobActions.resume];

export function BackupPanel() {
  const query = useQuery<BackupSchedule>(rights.value.may("cluster:read", "*") ? "/cluster/backup/schedule" : undefined);
  const { body } = query;
  if (body === undefined) return query.error === undefined ? null : <QueryStatus asked={query} what="Backups" />;
  const { status, last_backup: last } = body;
  if (status === "off")
    return (
      <Section title="Backups">
        <p class="note soft">No backups are scheduled. To start:</p>
        <Command text="pawl backup schedule --every 6h --to s3://BUCKET/FOLDER" />
      </Section>
    );
  const trouble = body.error ?? last?.warning;
  const { bytes = 0, shared_bytes: shared = 0, uploaded_bytes: uploaded } = last ?? {};
  const sizes: FactRow[] = uploaded === undefined ? [] : [["Uploaded", `${formatBytes(uploaded)} of ${formatBytes(bytes + shared)}`]];
  const rows: FactRow[] = [
    ["Status", <State key="status" {...badges[status]} />],
    ["Schedule", `${body.schedule_text}, keeping ${body.keep}${body.incremental ? ", incremental" : ""}`],
    ["Destination", `${body.to}${body.node === undefined ? "" : ` on ${body.node}`}`],
    ["Last backup", <Time key="last" at={last?.started_at} relative none="None" />],
    ...sizes,
    ["Next backup", <Time key="next" at={body.next_run} relative none="None" />],
    ["History", <JobLink key="job" id={BACKUP_JOB} />],
  ];
  const action = status === "paused" ? { ...resume, label: "Resume backups" } : { ...trigger, label: "Back up now" };
  return (
    <Section title="Backups" more={<ActionButton action={action} ids={[BACKUP_JOB]} spaces={SYSTEM_NAMESPACE} look="small" />}>
      {trouble === undefined ? null : <p class="why">{trouble}</p>}
      <FactList rows={rows} />
    </Section>
  );
}
