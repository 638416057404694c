// The dialog that confirms an action, prompts for its inputs and shows the equivalent command.

import { useEffect, useState } from "preact/hooks";
import { commandText, type PromptField } from "./actions.ts";
import { pendingAction, run, stillHolds, submit, type PendingAction } from "./run-action.ts";
import { PausedQuestion, Targets } from "./bulk-targets.tsx";
import { FINAL_LABEL, isFinal } from "./cancellation.ts";
import { needsTyping } from "./confirmation-level.ts";
import type { DialogValues } from "../cluster/queues.ts";
import { count } from "../../descriptions/humanize.ts";
import { Text } from "../editor/text-field.tsx";
import { Checkbox, FormDialog } from "../ui/form-dialog.tsx";
import { nameOf } from "../app/job-names.ts";

const FINAL: PromptField = { name: "final", label: FINAL_LABEL, isCheckbox: true };

export function PromptDialog({ asked }: { readonly asked: PendingAction }) {
  const { action } = asked;
  const { asks = [], label, warning } = action;
  const paused = new Set(asked.paused === "unknown" ? [] : asked.paused);
  const [withPaused, include] = useState(false);
  const [values, setValues] = useState<DialogValues>(Object.fromEntries(asks.map(({ name, value = "" }) => [name, value])));
  const taken = asked.ids.filter((each) => !action.leavesOut?.(each, values));
  const ids = taken.filter((each) => withPaused || paused.size === asked.ids.length || !paused.has(each));
  const [id = ""] = ids;
  const target = ids.length === 1 ? (action.target ?? nameOf(id)) : count(ids.length, "job");
  // A key can be long or hard to type, so a job that is named after its type is confirmed with that.
  const expected = ids.length > 1 ? String(ids.length) : target === id ? id : target.replace(/ .*/s, "");
  const isTyped =
    (["redrive", "give-up"].includes(action.name) ? ids.length > 1 : warning !== undefined && action.asks === undefined) &&
    needsTyping(action.name, ids.length);
  // Put the target before a trailing "now" or "again", as in "Run 6 jobs again?"
  const question = `${(action.title ?? label).replace(/(?= now$| again$)|$/, () => ` ${target}`)}?`;
  const about = action.describe?.(ids, values) ?? (asked.repeats || action.about);
  const prediction = usePrediction({ ...asked, ids }, values);
  const [isBusy, setBusy] = useState(false);
  const [error, setError] = useState<string>();
  const send = async (): Promise<void> => {
    setBusy(true);
    if (!(await stillHolds(asked))) return setBusy(false);
    if (action.asks === undefined || ids.length < asked.ids.length) return run({ ...asked, ids }, values);
    setError(await submit(asked, values));
    setBusy(false);
  };
  return (
    <FormDialog
      title={action.asks === undefined ? question : `${action.title ?? label} ${target}`}
      error={error}
      command={ids.length === 1 ? commandText(action, id, values) : undefined}
      label={isBusy ? "Working…" : label.replace(/ with…$/, "")}
      isReady={!isBusy && prediction !== undefined && ids.length > 0}
      expected={isTyped ? expected : undefined}
      submit={send}
      close={() => (pendingAction.value = undefined)}
    >
      {about === undefined ? null : <p class="lines">{about}</p>}
      {warning === undefined ? null : <p>{isTyped ? `${warning} This can't be undone.` : warning}</p>}
      {action.canBeFinal ? (
        <Ask ask={FINAL} value={values["final"] ?? ""} set={(final) => setValues((all) => ({ ...all, final }))} />
      ) : null}
      {prediction === "" ? null : (
        <p class="why calm" role="status">
          {prediction ?? "Checking for hooks and children…"}
        </p>
      )}
      {asked.ids.length > 1 ? <Targets ids={ids} /> : null}
      {asked.paused === "unknown" ? (
        <p>Pawl couldn't check these jobs. If you continue, a job runs even if it is paused or already running.</p>
      ) : null}
      <PausedQuestion paused={paused.size} total={asked.ids.length} isIncluded={withPaused} include={include} />
      {asks.map((ask) => (
        <Ask key={ask.name} ask={ask} value={values[ask.name] ?? ""} set={(text) => setValues((all) => ({ ...all, [ask.name]: text }))} />
      ))}
    </FormDialog>
  );
}

/** Undefined until the node has answered. */
function usePrediction({ action: { predict }, ids }: PendingAction, values: DialogValues): string | undefined {
  // By choice, so that a slow answer never describes the other one.
  const choice = `${isFinal(values)} ${ids.length}`;
  const [texts, setTexts] = useState<Readonly<Record<string, string>>>({});
  const setText = (text: string): void => setTexts((all) => ({ ...all, [choice]: text }));
  const unknown = "Pawl couldn't check for hooks and children. Any onCancel hook will run, and unfinished children will be cancelled.";
  useEffect(() => void (ids.length > 0 && predict?.(ids, values).then(setText, () => setText(unknown))), [choice]);
  return predict === undefined || ids.length === 0 ? "" : texts[choice];
}

type AskProps = { readonly ask: PromptField; readonly value: string; readonly set: (value: string) => void };

function Choices({ ask: { choices = [], ...ask }, value, set }: AskProps) {
  const [isOther, setOther] = useState(false);
  const choose = (choice: string): void => {
    setOther(choice === "");
    set(choice);
  };
  return (
    <div role="radiogroup" aria-label={ask.label}>
      {[...choices, ""].map((choice) => (
        <label key={choice} class="include">
          <input
            type="radio"
            name={ask.name}
            checked={choice === "" ? isOther : !isOther && choice === value}
            onChange={() => choose(choice)}
          />{" "}
          {choice || <span class="soft">Another {ask.label.toLowerCase()}</span>}
        </label>
      ))}
      {isOther ? <Ask ask={ask} value={value} set={set} /> : null}
    </div>
  );
}

function Ask({ ask, value, set }: AskProps) {
  const { label, hint = "", note, says, isHidden, isCheckbox } = ask;
  if (ask.choices !== undefined) return <Choices ask={ask} value={value} set={set} />;
  if (isCheckbox !== true)
    return <Text label={label} value={value} set={set} hint={hint} note={says?.(value) ?? note} isHidden={isHidden === true} />;
  return (
    <Checkbox isOn={value === "on"} set={(isOn) => set(isOn ? "on" : "")}>
      {label}
    </Checkbox>
  );
}
