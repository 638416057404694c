// Confirms a bulk operation. It can't start until a dry run has counted the jobs, and risky actions require typing that number.

import { useEffect, useState } from "preact/hooks";
import type { Action } from "./actions.ts";
import { ask, change, textOf } from "../app/api.ts";
import { notice } from "./run-action.ts";
import { needsTyping } from "./confirmation-level.ts";
import { actionWords, manyCommand, requestOf, selectionWords, type ManyAction, type Selection } from "./bulk-operations.ts";
import type { Operation } from "../app/types.ts";
import { count } from "../format/humanize.ts";
import { FormDialog } from "./confirm-dialog.tsx";

const LOOK_MS = 250;
const LITERAL_SEARCH = "Deleting matches the search as one text, accents and quotes included, so the list may show jobs that stay.";

export type ManyProps = {
  readonly what: ManyAction;
  readonly action: Action;
  readonly select: Selection;
  /** A warning about jobs that `pawl apply` manages. */
  readonly managed: string;
  readonly close: () => void;
  /** Called once the operation has started. */
  readonly after: () => void;
};

type Counted = { readonly found: Operation | undefined; readonly error: string | undefined };

function useDryRun(what: ManyAction, select: Selection): Counted {
  const [counted, tell] = useState<Counted>({ found: undefined, error: undefined });
  useEffect(() => {
    let isOpen = true;
    const look = async (): Promise<void> => {
      let found = await change<Operation>("Counting", "POST", "/operations", requestOf(what, select, true));
      const path = `/operations/${found.operation_id}`;
      while (isOpen && found.status === "running") {
        tell({ found, error: undefined });
        await new Promise((resolve) => setTimeout(resolve, LOOK_MS));
        found = (await ask<Operation>(path)).body;
      }
      if (isOpen) tell({ found, error: undefined });
      else if (found.status === "running") await change("Cancelling the count", "POST", `${path}/cancel`);
    };
    look().catch((error: unknown) => isOpen && tell({ found: undefined, error: textOf(error) }));
    return () => {
      isOpen = false;
    };
  }, []);
  return counted;
}

export function Many({ what, action, select, managed, close, after }: ManyProps) {
  const { label, warning } = action;
  const { found, error } = useDryRun(what, select);
  const [typed, type] = useState("");
  const [isBusy, busy] = useState(false);
  const [refusal, refuse] = useState<string>();
  const [does, doing] = actionWords(what);
  const number = found?.status === "done" ? found.done : undefined;
  const isTyped = needsTyping(action.name, number ?? 0);
  const isSure = !isTyped || typed.replace(/[,.\s]/g, "") === String(number);
  const isReady = number !== undefined && number > 0 && isSure && !isBusy;
  const begin = async (): Promise<void> => {
    busy(true);
    refuse(undefined);
    try {
      const words = `${doing} ${selectionWords(select)}`;
      await change(words, "POST", "/operations", requestOf(what, select));
      notice.value = { text: `${words}. This continues even if you leave the page.` };
      close();
      after();
    } catch (failure) {
      refuse(textOf(failure));
      busy(false);
    }
  };
  return (
    <FormDialog
      title={`${does} ${selectionWords(select)}?`}
      error={refusal ?? error}
      command={manyCommand(what, select)}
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
          <input type="text" inputMode="numeric" value={typed} autocomplete="off" onInput={(event) => type(event.currentTarget.value)} />
        </label>
      )}
    </FormDialog>
  );
}

const NONE: Readonly<Record<ManyAction, string>> = {
  pause: "There is nothing to pause: these jobs are already paused or finished.",
  resume: "There is nothing to resume: none of these jobs is paused.",
  cancel: "There is nothing to delete.",
  trigger: "There is nothing to run: these jobs are finished.",
};

function countedText(what: ManyAction, found: Operation | undefined): string {
  if (found === undefined) return "Counting…";
  const { status, done, refused } = found;
  if (status === "running") return `Counting… ${done.toLocaleString("en")} so far`;
  const others = refused === 0 ? "" : ` ${count(refused, "other")} would be rejected: you lack permission, or they are copies of a job.`;
  return done === 0 ? `${NONE[what]}${others}` : `${count(done, "job")} ${done === 1 ? "matches" : "match"}.${others}`;
}
