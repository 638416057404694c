// Erases a finished job. The dialog shows a dry run first, with the relatives that would keep their data.

import type { ComponentChildren } from "preact";
import { useEffect, useState } from "preact/hooks";
import { operand, typeable } from "../../base/values.ts";
import type { Erased } from "../../protocol/erasures.ts";
import { disabledReason, notice } from "../actions/run-action.ts";
import { change, errorMessage, fetchApi } from "../app/api.ts";
import { nameOf } from "../app/job-names.ts";
import type { Job } from "../app/types.ts";
import { count } from "../../descriptions/humanize.ts";
import { DialogButton, FormDialog } from "../ui/form-dialog.tsx";

type EraseProps = { readonly job: Job; readonly again: () => void };

const FINISHED = ["completed", "failed", "cancelled", "unknown", "missed", "skipped"];
const SHOWN_MAX = 8;

export function EraseButton({ job, again }: EraseProps): ComponentChildren {
  if (!FINISHED.includes(job.status) || disabledReason({ permission: "jobs:erase" }, job.namespace) !== undefined) return null;
  return <DialogButton label="Erase data…">{(close) => <EraseDialog job={job} again={again} close={close} />}</DialogButton>;
}

function EraseDialog({ job, again, close }: EraseProps & { readonly close: () => void }): ComponentChildren {
  const [isThorough, setThorough] = useState(false);
  const [preview, setPreview] = useState<Erased>();
  const [error, setError] = useState<string>();
  const [isBusy, setBusy] = useState(false);
  const request = { job_id: job.job_id, thorough: isThorough };
  useEffect(() => {
    let isCurrent = true;
    fetchApi<Erased>("/erasures", { method: "POST", body: { ...request, dry_run: true } }).then(
      ({ body }) => isCurrent && setPreview(body),
      (thrown: unknown) => isCurrent && setError(errorMessage(thrown)),
    );
    return () => void (isCurrent = false);
  }, [isThorough]);
  const toggle = (): void => {
    setPreview(undefined);
    setError(undefined);
    setThorough(!isThorough);
  };
  const submit = async (): Promise<void> => {
    setBusy(true);
    await erase(nameOf(job), request).then(close, (thrown: unknown) => setError(errorMessage(thrown)));
    setBusy(false);
    again();
  };
  return (
    <FormDialog
      title={`Erase the data of ${nameOf(job)}?`}
      error={error}
      command={typeable(["pawl", "job", "erase", operand(job.job_id), ...(isThorough ? ["--thorough"] : [])])}
      label={preview === undefined ? "Erase" : `Erase ${count(preview.erased.length, "job")}`}
      isReady={!isBusy && preview !== undefined}
      submit={submit}
      close={close}
    >
      <p>This removes payloads, results, errors and output. It can't be undone.</p>
      <label class="include">
        <input type="checkbox" checked={isThorough} onChange={toggle} /> Erase its relatives too
      </label>
      <Lines title="These jobs will be erased:" lines={preview?.erased.map((id) => nameOf(id))} />
      <Lines title="These relatives keep their data:" lines={preview?.left?.map(({ job_id: id, reason }) => `${nameOf(id)} (${reason})`)} />
      <Lines title="These can't be erased:" lines={preview?.refused.map(({ message }) => message)} />
      <Lines title="Warnings:" lines={preview?.warnings} />
    </FormDialog>
  );
}

async function erase(name: string, request: object): Promise<void> {
  for (let erased = 0, cursor: string | undefined; ;) {
    const page: Erased = await change(`Erasing ${name}`, "POST", "/erasures", { ...request, cursor });
    erased += page.erased.length;
    cursor = page.cursor ?? undefined;
    if (cursor !== undefined) continue;
    const left = page.refused.length + (page.left?.length ?? 0);
    const rest = left === 0 ? "" : `, but not ${count(left, "relative")}`;
    notice.value = { text: `Erased ${count(erased, "job")}${rest}. Members wipe their disks within a day.`, isBad: left > 0 };
    return;
  }
}

function Lines({ title, lines = [] }: { readonly title: string; readonly lines: readonly string[] | undefined }): ComponentChildren {
  if (lines.length === 0) return null;
  return (
    <>
      <p>{title}</p>
      <ul>
        {lines.slice(0, SHOWN_MAX).map((line) => (
          <li key={line}>{line}</li>
        ))}
        {lines.length > SHOWN_MAX ? <li>and {lines.length - SHOWN_MAX} more</li> : null}
      </ul>
    </>
  );
}
