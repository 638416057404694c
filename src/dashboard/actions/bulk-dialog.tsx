// The confirmation dialog for a bulk operation. A dry run counts the jobs first, and for risky actions the user must type that count.

import { useEffect, useState } from "preact/hooks";
import type { Action } from "./actions.ts";
import { fetchApi, change, errorMessage } from "../app/api.ts";
import { notice } from "./run-action.ts";
import { needsTyping } from "./confirmation-level.ts";
import { actionWords, bulkCommand, bulkRequest, describeSelection, type BulkVerb, type Selection } from "./bulk-operations.ts";
import type { Operation } from "../app/types.ts";
import { count } from "../format/humanize.ts";
import { FormDialog } from "../ui/form-dialog.tsx";

const POLL_MS = 250;
const LITERAL_SEARCH = "Deleting matches the search as one text, accents and quotes included, so the list may show jobs that stay.";

export type BulkDialogProps = {
  readonly what: BulkVerb;
  readonly action: Action;
  readonly select: Selection;
  /** A warning about jobs that `pawl apply` manages. */
  readonly managed: string;
  readonly close: () => void;
  /** Called once the operation has started. */
  readonly after: () => void;
};

type DryRunState = { readonly found: Operation | undefined; readonly error: string | undefined };

function useDryRun(what: BulkVerb, select: Selection): DryRunState {
  const [state, setState] = useState<DryRunState>({ found: undefined, error: undefined });
  useEffect(() => {
    let isOpen = true;
    const poll = async (): Promise<void> => {
      let found = await change<Operation>("Counting", "POST", "/operations", bulkRequest(what, select, true));
      const path = `/operations/${found.operation_id}`;
      while (isOpen && found.status === "running") {
        setState({ found, error: undefined });
        await new Promise((resolve) => setTimeout(resolve, POLL_MS));
        found = (await fetchApi<Operation>(path)).body;
      }
      if (isOpen) setState({ found, error: undefined });
      else if (found.status === "running") await change("Cancelling the count", "POST", `${path}/cancel`);
    };
    poll().catch((error: unknown) => isOpen && setState({ found: undefined, error: errorMessage(error) }));
    return () => {
      isOpen = false;
    };
  }, []);
  return state;
}

export function BulkDialog({ what, action, select, managed, close, after }: BulkDialogProps) {
  const { label, warning } = action;
  const { found, error } = useDryRun(what, select);
  const [typed, setTyped] = useState("");
  const [isBusy, setBusy] = useState(false);
  const [refusal, setRefusal] = useState<string>();
  const [does, doing] = actionWords(what);
  const number = found?.status === "done" ? found.done : undefined;
  const isTyped = needsTyping(action.name, number ?? 0);
  const isConfirmed = !isTyped || typed.replace(/[,.\s]/g, "") === String(number);
  const isReady = number !== undefined && number > 0 && isConfirmed && !isBusy;
  const begin = async (): Promise<void> => {
    setBusy(true);
    setRefusal(undefined);
    try {
      const words = `${doing} ${describeSelection(select)}`;
      await change(words, "POST", "/operations", bulkRequest(what, select));
      notice.value = { text: `${words}. This continues even if you leave the page.` };
      close();
      after();
    } catch (failure) {
      setRefusal(errorMessage(failure));
      setBusy(false);
    }
  };
  return (
    <FormDialog
      title={`${does} ${describeSelection(select)}?`}
      error={refusal ?? error}
      command={bulkCommand(what, select)}
      label={isBusy ? "Starting…" : label}
      isReady={isReady}
      submit={begin}
      close={close}
    >
      {warning === undefined ? null : <p>{warning} This can't be undone.</p>}
      <p role="status">
        <b>{countedText(what, found)}</b>
      </p>
      {what === "cancel" && select.search !== undefined ? <p>{LITERAL_SEARCH}</p> : null}
      {managed === "" || what === "trigger" ? null : <p>{managed}</p>}
      {!isTyped ? null : (
        <label class="field">
          <span>Type the number of jobs to confirm</span>
          <input
            type="text"
            inputMode="numeric"
            value={typed}
            autocomplete="off"
            onInput={(event) => setTyped(event.currentTarget.value)}
          />
        </label>
      )}
    </FormDialog>
  );
}

const NONE: Readonly<Record<BulkVerb, string>> = {
  pause: "There is nothing to pause: these jobs are already paused or finished.",
  resume: "There is nothing to resume: none of these jobs is paused.",
  cancel: "There is nothing to delete.",
  trigger: "There is nothing to run: these jobs are finished.",
};

function countedText(what: BulkVerb, found: Operation | undefined): string {
  if (found === undefined) return "Counting…";
  const { status, done, refused } = found;
  if (status === "running") return `Counting… ${done.toLocaleString("en")} so far`;
  const others = refused === 0 ? "" : ` ${count(refused, "other")} would be rejected: you lack permission, or they are copies of a job.`;
  return done === 0 ? `${NONE[what]}${others}` : `${count(done, "job")} ${done === 1 ? "matches" : "match"}.${others}`;
}
