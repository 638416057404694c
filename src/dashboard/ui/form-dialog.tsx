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
  readonly submit: () => Promise<void>;
  readonly close: () => void;
};

export function FormDialog({ title, children, error, command, label, isReady, submit, close }: FormDialogProps) {
  const dialog = useRef<HTMLDialogElement>(null);
  useEffect(() => dialog.current?.showModal(), []);
  const send = (event: Event): void => {
    event.preventDefault();
    if (isReady) void submit();
  };
  const cancel = (event: Event): void => {
    event.preventDefault();
    confirmLeaving(() => dialog.current?.close(), { within: dialog.current });
  };
  // Handle keydown as well as `cancel`, because browsers close the dialog on a second Escape press even if `cancel` is prevented.
  const escape = (event: KeyboardEvent): void => {
    if (event.key === "Escape" && !event.isComposing) cancel(event);
  };
  return (
    <dialog ref={dialog} onClose={close} onCancel={cancel} onKeyDown={escape} aria-labelledby="question">
      <form onSubmit={send}>
        <h2 id="question">{title}</h2>
        {children}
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

type DialogButtonProps = Readonly<{ label: string; look?: string; children: (close: () => void) => ComponentChildren }>;

/** A button that opens a dialog. The dialog exists only while it is open, so it never keeps earlier input. */
export function DialogButton({ label, look, children }: DialogButtonProps) {
  const button = useRef<HTMLButtonElement>(null);
  const [isOpen, setOpen] = useState<boolean>();
  useEffect(() => void (isOpen === false && button.current?.focus()), [isOpen]);
  return (
    <>
      <button ref={button} type="button" class={look} aria-haspopup="dialog" onClick={() => setOpen(true)}>
        {label}
      </button>
      {isOpen ? children(() => setOpen(false)) : null}
    </>
  );
}
