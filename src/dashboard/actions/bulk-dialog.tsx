// The confirmation dialog for a bulk operation. The node counts and names the jobs first, and for risky actions the user types the count.

import { useState } from "preact/hooks";
import { jobActions } from "./actions.ts";
import type { BulkRequest } from "./bulk-choices.ts";
import { FINAL_LABEL } from "./cancellation.ts";
import { fetchApi, change, errorMessage } from "../app/api.ts";
import { disabledReason, notice } from "./run-action.ts";
import { needsTyping } from "./confirmation-level.ts";
import { actionWords, bulkCommand, bulkRequest, describeSelection, type BulkVerb, type Selection } from "./bulk-operations.ts";
import type { OperationPreview } from "../../client/index.ts";
import { useParts } from "../app/use-list.ts";
import { Targets } from "./bulk-targets.tsx";
import { count } from "../../descriptions/humanize.ts";
import { Checkbox, FormDialog } from "../ui/form-dialog.tsx";
import { deletionText, sumOfEffects } from "../../descriptions/consequences.ts";

const PARTS_MAX = 10_000;
const LITERAL_SEARCH = "Deleting matches the search as one text, and not in types, keys or errors, so the list may show jobs that stay.";

type BulkDialogProps = BulkRequest & {
  readonly close: () => void;
  /** Called once the operation has started. */
  readonly after: () => void;
};

type Preview = Omit<OperationPreview, "cursor"> & { readonly effects: string; readonly error: string | undefined };

function usePreview(action: BulkVerb, select: Selection, final?: true): Preview {
  // A key of its own, because a count from an earlier dialog must never be confirmed.
  const [key] = useState(() => `preview ${Math.random()}`);
  const { body = [], error } = useParts<OperationPreview>(
    `${key} ${final}`,
    async ({ cursor, signal }) =>
      (await fetchApi<OperationPreview>("/operations/preview", { method: "POST", body: { action, select, final, cursor }, signal })).body,
    PARTS_MAX,
  );
  const counts = body.at(-1) ?? { total: 0, refused: 0, paused: 0, managed: 0, complete: false };
  return { ...counts, sample: body.flatMap(({ sample }) => sample), effects: deletionText(sumOfEffects(body), final === true), error };
}

/** `ask` opens the dialog. */
export function BulkButton({ ask, ...request }: BulkRequest & { readonly ask: (request: BulkRequest) => void }) {
  const { what, action, select } = request;
  const why = disabledReason(action, select.namespace) ?? disabledReason(jobActions.trigger);
  const press = (): void => {
    if (why === undefined) ask(request);
    else notice.value = { text: `${action.label}: ${why}.` };
  };
  return (
    <button type="button" class="small" aria-disabled={why !== undefined} title={why ?? bulkCommand(what, select)} onClick={press}>
      {action.label}
    </button>
  );
}

export function BulkDialog({ what, action, select, close, after }: BulkDialogProps) {
  const { label, about, warning } = action;
  const [isFinal, setFinal] = useState(false);
  const chosen = usePreview(what, select, isFinal || undefined);
  const [isBusy, setBusy] = useState(false);
  const [refusal, setRefusal] = useState<string>();
  const [does, doing] = actionWords(what, select.status);
  const number = chosen.total;
  const isCounted = chosen.complete;
  const begin = async (): Promise<void> => {
    setBusy(true);
    setRefusal(undefined);
    try {
      const words = `${doing} ${describeSelection(select)}`;
      await change(words, "POST", "/operations", bulkRequest(what, select, isFinal));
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
      error={refusal ?? chosen.error}
      command={bulkCommand(what, select, isFinal)}
      label={isBusy ? "Starting…" : label}
      isReady={isCounted && number > 0 && !isBusy}
      expected={needsTyping(action.name, number) ? number : undefined}
      submit={begin}
      close={close}
    >
      {(about ?? warning) === undefined ? null : <p>{about ?? `${warning} This can't be undone.`}</p>}
      {action.canBeFinal ? (
        <Checkbox isOn={isFinal} set={setFinal}>
          {FINAL_LABEL}. This includes jobs that have failed
        </Checkbox>
      ) : null}
      <p role="status">
        <b>{isCounted ? countedText(what, number, chosen.refused) : `Counting… ${number.toLocaleString("en")} so far`}</b>
      </p>
      <Targets ids={chosen.sample} total={number} />
      {isCounted && number > 0 && chosen.effects !== "" ? <p class="why calm">{chosen.effects}</p> : null}
      {what === "cancel" && select.search !== undefined ? <p>{LITERAL_SEARCH}</p> : null}
      {chosen.managed === 0 || what === "trigger" ? null : (
        <p>The next pawl apply may undo this for {count(chosen.managed, "job")} that it manages.</p>
      )}
    </FormDialog>
  );
}

const NONE: Readonly<Record<BulkVerb, string>> = {
  pause: "There is nothing to pause: these jobs are already paused or finished.",
  resume: "There is nothing to resume: none of these jobs is paused.",
  cancel: "There is nothing to delete.",
  wake: "There is nothing to hurry: none of these jobs is waiting for a time.",
  trigger: "There is nothing to run: a filter runs only recurring jobs, and paused ones only if you filter by Paused.",
};

function countedText(what: BulkVerb, done: number, refused: number): string {
  const why = `you lack permission, ${what === "cancel" ? "other jobs depend on them, " : ""}or they are copies of a job`;
  const others = refused === 0 ? "" : ` ${count(refused, "other")} would be rejected: ${why}.`;
  const verb = what === "trigger" ? "will run" : done === 1 ? "matches" : "match";
  return done === 0 ? `${NONE[what]}${others}` : `${count(done, "job")} ${verb}.${others}`;
}
