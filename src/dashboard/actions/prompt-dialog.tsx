// The dialog that prompts for an action's inputs and shows the equivalent command.

import { useState } from "preact/hooks";
import { commandText } from "./actions.ts";
import { pendingAction, submit, type PendingAction } from "./run-action.ts";
import type { DialogValues } from "../cluster/queues.ts";
import { count } from "../format/humanize.ts";
import { Text } from "../editor/text-field.tsx";
import { FormDialog } from "../ui/form-dialog.tsx";

export function PromptDialog({ asked }: { readonly asked: PendingAction }) {
  const { action, ids } = asked;
  const { asks = [], about, label } = action;
  const [id = ""] = ids;
  const [values, setValues] = useState<DialogValues>(Object.fromEntries(asks.map(({ name, value = "" }) => [name, value])));
  const [isBusy, setBusy] = useState(false);
  const [error, setError] = useState<string>();
  const send = async (): Promise<void> => {
    setBusy(true);
    setError(await submit(asked, values));
    setBusy(false);
  };
  return (
    <FormDialog
      title={`${action.title ?? label} ${ids.length === 1 ? id : count(ids.length, "job")}`}
      error={error}
      command={ids.length === 1 ? commandText(action, id, values) : undefined}
      label={isBusy ? "Working…" : label.replace(/ with…$/, "")}
      isReady={!isBusy}
      submit={send}
      close={() => (pendingAction.value = undefined)}
    >
      {about === undefined ? null : <p>{about}</p>}
      {asks.map(({ name, label: words, hint = "", note, says, isHidden }) => (
        <Text
          key={name}
          label={words}
          value={values[name] ?? ""}
          set={(text) => setValues((previous) => ({ ...previous, [name]: text }))}
          hint={hint}
          note={says?.(values[name] ?? "") ?? note}
          isHidden={isHidden === true}
        />
      ))}
    </FormDialog>
  );
}
