// The UI for actions: buttons, confirmation dialogs, result notices and the equivalent CLI commands.

import { useEffect } from "preact/hooks";
import { commandText, type Action, type OneTimeSecret } from "./actions.ts";
import { notice, disabledReason, progress, pendingAction, start } from "./run-action.ts";
import type { Spaces } from "../access/permissions.ts";
import { PromptDialog } from "./prompt-dialog.tsx";
import { Command } from "../ui/copy-command.tsx";
import { LastingDialog } from "../ui/form-dialog.tsx";

type ActionButtonProps = {
  readonly action: Action;
  readonly ids: readonly string[];
  readonly after?: (() => void) | undefined;
  readonly look?: string;
  readonly label?: string;
  /** Setting this disables the button. The text tells the user why. */
  readonly over?: string | undefined;
  readonly spaces?: Spaces;
};

export function ActionButton({ action, ids, after, look = "", label = action.label, over, spaces }: ActionButtonProps) {
  const why = over ?? disabledReason(action, spaces);
  const keys = action.key === undefined ? "" : ` (Alt+${action.key.toUpperCase()})`;
  const title = why ?? (ids.length === 1 ? commandText(action, ids[0] ?? "") + keys : `For each: ${commandText(action, "JOB")}`);
  const press = (): void => {
    // Touch screens have no tooltips, so pressing a disabled button shows a notice that explains why it is disabled.
    if (why === undefined) start(action, ids, after);
    else notice.value = { text: `${label}: ${why}.` };
  };
  return (
    <button type="button" class={look} aria-disabled={why !== undefined} title={title} onClick={press} data-key={action.key}>
      {label}
    </button>
  );
}

type CommandsProps = { readonly actions: readonly Action[]; readonly id: string; readonly others?: readonly string[] };

export function Commands({ actions, id, others = [] }: CommandsProps) {
  return (
    <details class="commands">
      <summary>CLI commands</summary>
      {[...actions.map((action) => commandText(action, id)), ...others].map((text) => (
        <Command key={text} text={text} />
      ))}
    </details>
  );
}

export function ActionDialogs() {
  const pending = pendingAction.value;
  if (pending === undefined) return null;
  const key = `${pending.action.name} ${pending.ids.join()}`;
  return <PromptDialog key={key} asked={pending} />;
}

/** Success notices close automatically after this long. */
const NOTICE_MS = 10_000;

export function Notices() {
  const on = progress.value;
  const current = notice.value;
  useEffect(() => {
    if (current === undefined || current.isBad === true || current.once !== undefined) return undefined;
    const timer = setTimeout(() => {
      if (notice.value === current) notice.value = undefined;
    }, NOTICE_MS);
    return () => clearTimeout(timer);
  }, [current]);
  return (
    <div class="notices" role="status">
      {on === undefined || on.of < 2 ? null : (
        <p class="notice">
          {on.done} of {on.of} done. Keep this page open…
        </p>
      )}
      {current === undefined || current.once !== undefined ? null : (
        <p class={current.isBad === true ? "notice bad" : "notice"}>
          <span>{current.text}</span> {current.link === undefined ? null : <a href={current.link.address}>{current.link.text}</a>}
          <button type="button" class="plain" aria-label="Close this message" onClick={() => (notice.value = undefined)}>
            Close
          </button>
        </p>
      )}
    </div>
  );
}

/** Shows a newly created secret until the user dismisses it. */
export function SecretNotice() {
  const once = notice.value?.once;
  return once === undefined ? null : <SecretDialog key={once.secret} {...once} text={notice.value?.text ?? ""} />;
}

function SecretDialog({ text, name, secret, others = [] }: OneTimeSecret & { readonly text: string }) {
  const close = (): void => {
    notice.value = undefined;
  };
  return (
    <LastingDialog aria-labelledby="once">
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
    </LastingDialog>
  );
}
