// The UI for actions: buttons, confirmation dialogs, result notices and the equivalent CLI commands.

import { useEffect, useRef, useState } from "preact/hooks";
import { commandText, type Action, type OnlyOnce } from "./actions.ts";
import { notice, obstacle, progress, question, run, start, type Question } from "./run-action.ts";
import { needsTyping } from "./confirmation-level.ts";
import type { Spaces } from "../access/permissions.ts";
import { count } from "../format/humanize.ts";
import { Blanks } from "./prompt-dialog.tsx";
import { Command } from "../ui/copy-command.tsx";
import { FormDialog } from "./confirm-dialog.tsx";

type ActProps = {
  readonly action: Action;
  readonly ids: readonly string[];
  readonly after?: () => void;
  readonly look?: string;
  readonly label?: string;
  /** If set, the button is disabled for this reason. */
  readonly over?: string | undefined;
  readonly spaces?: Spaces;
};

export function Act({ action, ids, after, look = "", label = action.label, over, spaces }: ActProps) {
  const why = over ?? obstacle(action, spaces);
  const title = why ?? (ids.length === 1 ? commandText(action, ids[0] ?? "") : `For each: ${commandText(action, "JOB")}`);
  const press = (): void => {
    // Touch screens have no tooltips, so a disabled button shows its reason as a notice.
    if (why === undefined) start(action, ids, after);
    else notice.value = { text: `${label}: ${why}.` };
  };
  return (
    <button type="button" class={look} aria-disabled={why !== undefined} title={title} onClick={press} data-key={action.key}>
      {label}
      {action.key === undefined || ids.length !== 1 || look === "small" ? null : <kbd>Alt+{action.key.toUpperCase()}</kbd>}
    </button>
  );
}

export function Commands({
  actions,
  id,
  others = [],
}: {
  readonly actions: readonly Action[];
  readonly id: string;
  readonly others?: readonly string[];
}) {
  return (
    <details class="commands">
      <summary>CLI commands</summary>
      {[...actions.map((action) => commandText(action, id)), ...others].map((text) => (
        <Command key={text} text={text} />
      ))}
    </details>
  );
}

export function Questions() {
  const asked = question.value;
  if (asked === undefined) return null;
  const key = `${asked.action.name} ${asked.ids.join()}`;
  return asked.action.asks === undefined ? <Sure key={key} {...asked} /> : <Blanks key={key} asked={asked} />;
}

function Sure(asked: Question) {
  const { action, ids } = asked;
  const [typed, type] = useState("");
  const wanted = ids.length === 1 ? (ids[0] ?? "") : String(ids.length);
  const target = ids.length === 1 ? wanted : count(ids.length, "job");
  // The target goes before an adverb: "Run 6 jobs again?"
  const title = `${action.label.replace(/(?= now$| again$)|$/, () => ` ${target}`)}?`;
  const isTyped = needsTyping(action.name, ids.length);
  return (
    <FormDialog
      title={title}
      command={ids.length === 1 ? commandText(action, wanted) : undefined}
      label={action.label}
      isReady={!isTyped || typed.trim() === wanted}
      submit={() => run(asked)}
      close={() => (question.value = undefined)}
    >
      <p>{isTyped ? `${action.warning} This can't be undone.` : action.warning}</p>
      {isTyped ? (
        <label class="field">
          <span>
            Type <b>{wanted}</b> to confirm
          </span>
          <input type="text" value={typed} autocomplete="off" spellcheck={false} onInput={(event) => type(event.currentTarget.value)} />
        </label>
      ) : null}
    </FormDialog>
  );
}

/** Success notices close automatically after this long. */
const SAID_MS = 10_000;

export function Notices() {
  const on = progress.value;
  const said = notice.value;
  useEffect(() => {
    if (said === undefined || said.isBad === true || said.once !== undefined) return undefined;
    const timer = setTimeout(() => {
      if (notice.value === said) notice.value = undefined;
    }, SAID_MS);
    return () => clearTimeout(timer);
  }, [said]);
  return (
    <div class="notices" role="status">
      {on === undefined || on.of < 2 ? null : (
        <p class="notice">
          {on.done} of {on.of} done. Keep this page open…
        </p>
      )}
      {said === undefined || said.once !== undefined ? null : (
        <p class={said.isBad === true ? "notice bad" : "notice"}>
          <span>{said.text}</span> {said.link === undefined ? null : <a href={said.link.address}>{said.link.text}</a>}
          <button type="button" class="plain" aria-label="Close this message" onClick={() => (notice.value = undefined)}>
            Close
          </button>
        </p>
      )}
    </div>
  );
}

/** Shows a newly created secret until the user dismisses it. */
export function ToldOnce() {
  const once = notice.value?.once;
  return once === undefined ? null : <Once key={once.secret} {...once} text={notice.value?.text ?? ""} />;
}

function Once({ text, name, secret, others = [] }: OnlyOnce & { readonly text: string }) {
  const dialog = useRef<HTMLDialogElement>(null);
  useEffect(() => dialog.current?.showModal(), []);
  const close = (): void => {
    notice.value = undefined;
  };
  return (
    <dialog ref={dialog} onCancel={(event) => event.preventDefault()} aria-labelledby="once">
      <h2 id="once">{text}</h2>
      <p>{name} won't be shown again. Copy it before you close this dialog.</p>
      <Command text={secret} />
      {others.map(({ label, text: same }) => (
        <div key={label}>
          <p class="soft">{label}</p>
          <Command text={same} />
        </div>
      ))}
      <div class="acts">
        <button type="button" class="first" onClick={close}>
          Done
        </button>
      </div>
    </dialog>
  );
}
