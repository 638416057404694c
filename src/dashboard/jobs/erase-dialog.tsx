// Erases jobs, by their ids or by a label. The dialog shows a dry run first, with whatever would keep its data.

import type { ComponentChildren } from "preact";
import { useEffect, useState } from "preact/hooks";
import { operand, typeable } from "../../base/values.ts";
import { eraseAll, type AwaitJob, type EraseOutcome, type EraseSelection } from "../../client/erasures.ts";
import { erasureLimits } from "../../limits/erasure.ts";
import { erasureGaps, firstGaps } from "../../protocol/erasure-gaps.ts";
import type { Filters } from "../actions/bulk-operations.ts";
import { disabledReason, notice } from "../actions/run-action.ts";
import { change, errorMessage, fetchApi, Problem } from "../app/api.ts";
import { nameOf } from "../app/job-names.ts";
import { noteErasure } from "../app/live-stats.ts";
import type { ListedJob } from "../app/types.ts";
import { count } from "../../descriptions/humanize.ts";
import { labelsIn } from "../ui/facets.ts";
import { Checkbox, DialogButton, FormDialog } from "../ui/form-dialog.tsx";

type Erasable = Pick<ListedJob, "job_id" | "job_type" | "ancestors" | "namespace" | "status" | "schedule">;
type Target = { readonly name: string; readonly selections: readonly EraseSelection[] };
type Outcome = Required<Pick<EraseOutcome, "erased" | "refused" | "left" | "warnings">>;

const FINISHED = ["completed", "failed", "cancelled", "unknown", "missed", "skipped"];
const SHOWN_MAX = 8;
const RELATIVES = "Erase parents and summaries too";

const mayErase = ({ namespace }: Erasable): boolean => disabledReason({ permission: "jobs:erase" }, namespace) === undefined;
const isErasable = (job: Erasable): boolean => (job.schedule === null || FINISHED.includes(job.status)) && mayErase(job);

function byIds(jobs: readonly Erasable[]): Target {
  const name = jobs.length === 1 ? nameOf(jobs[0] as Erasable) : count(jobs.length, "job");
  return { name, selections: jobs.map(({ job_id: id }) => ({ job_id: id })) };
}

/** Returns undefined if the list has a filter that an erasure lacks, since that would take more than the list shows. */
function byLabel({ label, namespace, type, ...others }: Filters): Target | undefined {
  if (!label.includes("=") || labelsIn(label).length > 1 || Object.values(others).some((value) => value !== "")) return undefined;
  return { name: `the jobs with ${label}`, selections: [{ label, namespace: namespace || undefined, job_type: type || undefined }] };
}

export function EraseButton({ job }: { readonly job: Erasable }): ComponentChildren {
  if (!isErasable(job)) return null;
  return <DialogButton label="Erase data…">{(close) => <EraseDialog {...byIds([job])} close={close} />}</DialogButton>;
}

type SelectedProps = {
  /** Undefined unless these are all the selected jobs. */
  readonly jobs: readonly Erasable[] | undefined;
  /** Undefined unless all that match them are selected. */
  readonly filters: Filters | undefined;
  readonly after: () => void;
};

/** A label goes first, because it also finds the jobs that no longer show it. */
export function EraseSelectedButton({ jobs, filters, after }: SelectedProps): ComponentChildren {
  const labeled = filters && disabledReason({ permission: "jobs:erase" }) === undefined ? byLabel(filters) : undefined;
  const target = labeled ?? (jobs?.some(isErasable) ? byIds(jobs) : undefined);
  if (target === undefined) return null;
  return (
    <DialogButton label="Erase data…" look="small">
      {(close) => <EraseDialog {...target} close={close} after={after} />}
    </DialogButton>
  );
}

function EraseDialog({ close, after, ...given }: Target & { readonly close: () => void; readonly after?: () => void }): ComponentChildren {
  // What is erased must be what the dry run showed, even if the list changes meanwhile.
  const [target] = useState(given);
  const [options, setOptions] = useState({ thorough: false, cancel: false });
  const [preview, setPreview] = useState<Outcome>();
  const [error, setError] = useState<string>();
  const [isBusy, setBusy] = useState(false);
  useEffect(() => {
    let isCurrent = true;
    erase(target, { ...options, dry_run: true }).then(
      (outcome) => isCurrent && setPreview(outcome),
      (thrown: unknown) => isCurrent && setError(errorMessage(thrown)),
    );
    return () => void (isCurrent = false);
  }, [options]);
  const choose = (choice: Partial<typeof options>): void => {
    setPreview(undefined);
    setError(undefined);
    setOptions({ ...options, ...choice });
  };
  const submit = async (): Promise<void> => {
    setBusy(true);
    try {
      report(await erase(target, options, jobWaiter(close)));
      close();
      after?.();
    } catch (thrown) {
      // The dialog goes with its rows, which an earlier page may have erased.
      notice.value = { text: `The erasure is incomplete: ${errorMessage(thrown)}`, isBad: true };
      setError(errorMessage(thrown));
    }
    setBusy(false);
    noteErasure();
  };
  return (
    <FormDialog
      title={`Erase the data of ${target.name}?`}
      error={error}
      command={commandFor(target, options)}
      label={preview === undefined ? "Erase" : `Erase ${count(preview.erased.length, "job")}`}
      isReady={!isBusy && preview !== undefined}
      submit={submit}
      close={close}
    >
      <p>
        This removes payloads, steps, results, errors and output, also those of children and hooks. A failed job leaves Failures, and can't
        be run again. You can't undo this.
      </p>
      <Checkbox isOn={options.cancel} set={(cancel) => choose({ cancel })}>
        Cancel unfinished jobs permanently first, which runs their onCancel hooks
      </Checkbox>
      <Checkbox isOn={options.thorough} set={(thorough) => choose({ thorough })}>
        {RELATIVES}
      </Checkbox>
      <Lines title="These jobs will be erased:" lines={preview?.erased.map((id) => nameOf(id))} />
      <Lines title="The erasure will be incomplete:" lines={preview && gapsOf(preview)} />
    </FormDialog>
  );
}

/** A cancelled job's attempt or hook may take long, so a notice takes the dialog's place. */
function jobWaiter(close: () => void): AwaitJob {
  let polls = 0;
  return async (jobId) => {
    if (polls++ === 0) close();
    notice.value = { text: `The erasure is waiting for ${nameOf(jobId)} to end. Keep this page open…` };
    await new Promise((resolve) => setTimeout(resolve, erasureLimits.pollMs));
    return polls * erasureLimits.pollMs <= erasureLimits.attemptsWaitMs;
  };
}

function commandFor({ selections: [first, second] }: Target, options: Readonly<Record<string, boolean>>): string | undefined {
  if (first === undefined || second !== undefined) return undefined;
  const { job_id: id, label, namespace, job_type: type } = first;
  const flags = Object.entries({ label, namespace, type }).flatMap(([name, value]) => (value === undefined ? [] : [`--${name}`, value]));
  const chosen = Object.keys(options).flatMap((name) => (options[name] ? `--${name}` : []));
  return typeable(["pawl", "job", "erase", ...(id === undefined ? flags : [operand(id)]), ...chosen]);
}

function gapsOf({ left, ...others }: Outcome): string[] {
  return erasureGaps({ ...others, left: left.map((each) => ({ ...each, job_id: nameOf(each.job_id) })) }, `choose "${RELATIVES}"`);
}

function report(outcome: Outcome): void {
  const [gaps, done] = [gapsOf(outcome), `Erased ${count(outcome.erased.length, "job")}`];
  notice.value =
    gaps.length === 0
      ? { text: `${done}. Members wipe their disks within a day.` }
      : { text: `The erasure is incomplete. ${done}, but ${firstGaps(gaps)}.`, isBad: true };
}

/** One job that is refused doesn't stop the others. A job that one selection leaves, another may take. */
async function erase({ name, selections }: Target, options: EraseSelection, awaitJob?: AwaitJob): Promise<Outcome> {
  const send = async <T,>({ body }: { readonly body?: unknown }): Promise<T> =>
    options.dry_run
      ? (await fetchApi<T>("/erasures", { method: "POST", body })).body
      : change(`Erasing ${name}`, "POST", "/erasures", body);
  const all: Pick<EraseOutcome, keyof Outcome>[] = [];
  for (const selection of selections) {
    const refusal = (thrown: unknown): Pick<Outcome, "erased" | "refused"> => {
      if (selections.length === 1 || !(thrown instanceof Problem) || thrown.field !== "job_id") throw thrown;
      return { erased: [], refused: [{ job_id: selection.job_id ?? "", code: thrown.code, message: thrown.message }] };
    };
    all.push(await eraseAll(send, { ...selection, ...options }, awaitJob).catch(refusal));
  }
  const erased = new Set(all.flatMap((each) => each.erased));
  const staying = <T extends { readonly job_id: string }>(jobs: readonly T[]): T[] => [
    ...new Map(jobs.filter(({ job_id: id }) => !erased.has(id)).map((job) => [job.job_id, job])).values(),
  ];
  return {
    erased: [...erased],
    refused: staying(all.flatMap(({ refused }) => refused)),
    left: staying(all.flatMap(({ left = [] }) => left)),
    warnings: [...new Set(all.flatMap(({ warnings = [] }) => warnings))],
  };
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
