// The dialog that prompts for an action's inputs and shows the equivalent command.

import { useState } from "preact/hooks";
import { commandText } from "./actions.ts";
import { question, submit, type Question } from "./run-action.ts";
import type { Typed } from "../cluster/queues.ts";
import { count } from "../format/humanize.ts";
import { Text } from "../editor/text-field.tsx";
import { FormDialog } from "./confirm-dialog.tsx";

export function Blanks({ asked }: { readonly asked: Question }) {
  const { action, ids } = asked;
  const { asks = [], about, label } = action;
  const [id = ""] = ids;
  const [typed, type] = useState<Typed>(Object.fromEntries(asks.map(({ name, value = "" }) => [name, value])));
  const [isBusy, busy] = useState(false);
  const [error, fail] = useState<string>();
  const send = async (): Promise<void> => {
    busy(true);
    fail(await submit(asked, typed));
    busy(false);
  };
  return (
    <FormDialog
      title={`${action.title ?? label} ${ids.length === 1 ? id : count(ids.length, "job")}`}
      error={error}
      command={ids.length === 1 ? commandText(action, id, typed) : undefined}
      label={isBusy ? "Working…" : label.replace(/ with…$/, "")}
      isReady={!isBusy}
      submit={send}
      close={() => (question.value = undefined)}
    >
      {about === undefined ? null : <p>{about}</p>}
      {asks.map(({ name, label: words, hint = "", note, says, isHidden }) => (
        <Text
          key={name}
          label={words}
          value={typed[name] ?? ""}
          set={(text) => type((was) => ({ ...was, [name]: text }))}
          hint={hint}
          note={says?.(typed[name] ?? "") ?? note}
          isHidden={isHidden === true}
        />
      ))}
    </FormDialog>
  );
}
