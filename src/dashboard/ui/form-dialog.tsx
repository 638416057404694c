// The shared layout of action dialogs: a title, the equivalent command, an error message and two buttons.

import type { ComponentChildren } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import { Command } from "./copy-command.tsx";
import { confirmLeaving } from "../app/unsaved-changes.ts";
import { ErrorText } from "./page-layout.tsx";

type FormDialogProps = {
  readonly title: string;
  readonly children: ComponentChildren;
  readonly error?: string | undefined;
  readonly command: string | undefined;
  readonly label: string;
  /** While false, neither the button nor the Enter key submits the form. */
  readonly isReady: boolean;
  /** The name or the number of jobs that the user must type first. */
  readonly expected?: string | number | undefined;
  readonly submit: () => Promise<void>;
  readonly close: () => void;
};

export function FormDialog({ title, children, error, command, label, expected, submit, close, ...props }: FormDialogProps) {
  const dialog = useRef<HTMLDialogElement>(null);
  useEffect(() => dialog.current?.showModal(), []);
  const [typed, setTyped] = useState("");
  const isNumber = typeof expected === "number";
  const isReady =
    props.isReady && (expected === undefined || String(expected) === (isNumber ? typed.replace(/[,.\s]/g, "") : typed.trim()));
  const send = (event: Event): void => {
    event.preventDefault();
    if (isReady) void submit();
  };
  const cancel = (event: Event): void => {
    event.preventDefault();
    confirmLeaving(() => dialog.current?.close(), { within: dialog.current });
  };
  const press = (event: KeyboardEvent): void => {
    // Browsers close the dialog on a second Escape press even if `cancel` is prevented.
    if (event.key === "Escape" && !event.isComposing) cancel(event);
    // A checkbox may have the first focus, and one Enter too many must not confirm the dialog.
    if (event.key === "Enter" && (event.target as Element).matches("[type=checkbox]")) event.preventDefault();
  };
  return (
    <dialog ref={dialog} onClose={close} onCancel={cancel} onKeyDown={press} aria-labelledby="question">
      <form onSubmit={send}>
        <h2 id="question">{title}</h2>
        {children}
        {expected === undefined ? null : (
          <label class="field">
            <span>Type {isNumber ? "the number of jobs" : <b>{expected}</b>} to confirm</span>
            <input
              type="text"
              inputMode={isNumber ? "numeric" : "text"}
              value={typed}
              autocomplete="off"
              spellcheck={false}
              onInput={(event) => setTyped(event.currentTarget.value)}
            />
          </label>
        )}
        <ErrorText error={error} look="failed" />
        {command === undefined ? null : <Command text={command} />}
        <div class="acts">
          <button class="first" aria-disabled={!isReady}>
            {label}
          </button>
          <button type="button" onClick={close}>
            {/* Next to "Cancel run", a plain "Cancel" would be ambiguous. */}
            {title.startsWith("Cancel") || label.startsWith("Cancel") ? "Go back" : "Cancel"}
          </button>
        </div>
      </form>
    </dialog>
  );
}

type CheckboxProps = Readonly<{ isOn: boolean; set: (isOn: boolean) => void; children: ComponentChildren }>;

export function Checkbox({ isOn, set, children }: CheckboxProps) {
  return (
    <label class="include">
      <input type="checkbox" checked={isOn} onChange={(event) => set(event.currentTarget.checked)} /> {children}
    </label>
  );
}

/** A dialog that Escape doesn't close. Safari ignores `closedby`, so it also opens again. */
export function LastingDialog(props: Readonly<{ class?: string; "aria-labelledby": string; children: ComponentChildren }>) {
  const dialog = useRef<HTMLDialogElement>(null);
  const open = (): void => dialog.current?.showModal();
  useEffect(open, []);
  return <dialog ref={dialog} closedby="none" onClose={open} {...props} />;
}

type DialogButtonProps = Readonly<{ label: string; look?: string; children: (close: () => void) => ComponentChildren }>;

/** A button that opens a dialog. The dialog exists only while it is open, so it never keeps earlier input. */
export function DialogButton({ label, look, children }: DialogButtonProps) {
  const [isOpen, setOpen] = useState(false);
  return (
    <>
      <button type="button" class={look} aria-haspopup="dialog" onClick={() => setOpen(true)}>
        {label}
      </button>
      {isOpen ? children(() => setOpen(false)) : null}
    </>
  );
}
