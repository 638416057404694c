// Compares two revisions of a job, and provides the rollback dialog.

import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { option } from "../ui/filter.tsx";
import { operand, typeable } from "../../base/values.ts";
import { change, Problem, errorMessage } from "../app/api.ts";
import { useQuery } from "../app/use-query.ts";
import { disabledReason, notice } from "../actions/run-action.ts";
import { managedText, type ManagedResult } from "./drift-notice.ts";
import type { Differences } from "./timeline-entries.ts";
import type { Job } from "../app/types.ts";
import { Changes } from "./diff.tsx";
import { FormDialog } from "../ui/form-dialog.tsx";
import { ErrorText } from "../ui/page-layout.tsx";
import { Managed } from "./managed-banner.tsx";
import { nameOf } from "../app/job-names.ts";

export const jobPath = ({ job_id: id }: Job): string => `/jobs/${encodeURIComponent(id)}`;

export function Compare({ job, numbers }: { readonly job: Job; readonly numbers: readonly number[] }): ComponentChildren {
  const [isOpen, setOpen] = useState(false);
  const [picked, pick] = useState<Readonly<Record<string, number>>>({});
  const { From: from = numbers[1], To: to = numbers[0] } = picked;
  const { body, error } = useQuery<Differences>(isOpen ? `${jobPath(job)}/diff?from=${from}&to=${to}` : undefined, 0);
  return (
    <details class="compare commands" onToggle={(event) => setOpen(event.currentTarget.open)}>
      <summary>Compare two revisions</summary>
      <div class="acts">
        {Object.entries({ From: from, To: to }).map(([label, value]) => (
          <label key={label}>
            {label} revision{" "}
            <select value={value} onChange={(event) => pick({ ...picked, [label]: Number(event.currentTarget.value) })}>
              {numbers.map((number) => option([number, number]))}
            </select>
          </label>
        ))}
      </div>
      <ErrorText error={error} />
      {body?.changes.length === 0 ? <p>These revisions are identical.</p> : body && <Changes {...body} />}
    </details>
  );
}

type RollbackProps = { readonly job: Job; readonly to: number; readonly close: () => void };

type ButtonProps = Omit<RollbackProps, "close"> & { readonly open: (to: number) => void };

export function RollbackButton({ job, to, open }: ButtonProps): ComponentChildren {
  const why = disabledReason({ permission: "jobs:write" }, job.namespace);
  if (!job.actions?.includes("update")) return null;
  return (
    <button
      type="button"
      aria-disabled={why !== undefined}
      title={why}
      onClick={() => (why === undefined ? open(to) : (notice.value = { text: `Roll back: ${why}.` }))}
    >
      Roll back to revision {to}
    </button>
  );
}

/** The rollback dialog. Rollback fails if the job changed after the dialog opened, so only the displayed diff can be applied. */
export function Rollback({ job, to, close }: RollbackProps): ComponentChildren {
  const [from] = useState(job.revision);
  const [isBusy, setBusy] = useState(false);
  const [refusal, setRefusal] = useState<string>();
  const { body, error, etag = "" } = useQuery<Differences>(`${jobPath(job)}/diff?from=${from}&to=${to}`, 0);
  const id = job.job_id;
  const submit = async (): Promise<void> => {
    setBusy(true);
    try {
      const condition = { "if-match": etag.replace(/\d+"$/, `${from}"`) };
      const done = await change<ManagedResult>(`Rolling back ${nameOf(job)}`, "POST", `${jobPath(job)}/rollback`, { to }, condition);
      notice.value = { text: `${nameOf(job)} was rolled back to revision ${to}.${managedText(done)}` };
      close();
    } catch (thrown) {
      const isConflict = thrown instanceof Problem && thrown.status === 412;
      setRefusal(
        isConflict ? "Someone changed the job in the meantime. Close this dialog and review their change first." : errorMessage(thrown),
      );
      setBusy(false);
    }
  };
  return (
    <FormDialog
      title={`Roll ${nameOf(job)} back to revision ${to}?`}
      error={refusal ?? error}
      command={typeable(["pawl", "job", "rollback", operand(id), "--to", String(to)])}
      label="Roll back"
      isReady={!isBusy && body !== undefined && body.changes.length > 0}
      submit={submit}
      close={close}
    >
      <p>{body?.changes.length === 0 ? "The job already has these fields." : "This creates a new revision with these changes:"}</p>
      {body && <Changes {...body} />}
      <Managed name={job.managed_by} />
    </FormDialog>
  );
}
