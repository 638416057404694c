// Prompts before unsaved input is lost. Forms and fields mark such input with the `data-draft` attribute.
// A form that was submitted without an error counts as saved until the user types in it again.

import { h, render, type ComponentChildren } from "preact";
import { useLayoutEffect, useRef } from "preact/hooks";

const submitted = new WeakSet<Element>();
let host: HTMLElement | undefined;

function hasDraft(within: Element | null): boolean {
  return [...(within?.querySelectorAll("[data-draft]") ?? [])].some((each) => {
    const form = each.closest("form");
    return form !== null && (!submitted.has(form) || form.querySelector("[role=alert]") !== null);
  });
}

/** Reloading or closing the tab triggers the browser's own confirmation. */
export function watchDrafts(): void {
  addEventListener("submit", ({ target }) => target instanceof Element && submitted.add(target), true);
  addEventListener("input", ({ target }) => target instanceof Element && submitted.delete(target.closest("form") ?? target), true);
  addEventListener("beforeunload", (event) => {
    if (hasDraft(document.body)) event.preventDefault();
  });
}

type LeavingOptions = { readonly within?: Element | null; readonly stay?: () => void };

/** Calls `leave` immediately if there is no unsaved input, and otherwise after the user confirms. */
export function confirmLeaving(leave: () => void, { within = document.getElementById("main"), stay }: LeavingOptions = {}): void {
  const box = (host ??= document.body.appendChild(document.createElement("div")));
  render(null, box);
  if (!hasDraft(within)) return leave();
  const answer = (isLeaving: boolean): void => {
    // Close the dialog first, so the browser restores the previous focus.
    box.querySelector("dialog")?.close();
    render(null, box);
    if (isLeaving) leave();
    else stay?.();
  };
  render(h(Discard, { answer }), box);
}

/** The confirmation dialog. It avoids JSX because Node.js also loads this file (through the router) and can't parse JSX. */
function Discard({ answer }: { readonly answer: (isLeaving: boolean) => void }): ComponentChildren {
  const dialog = useRef<HTMLDialogElement>(null);
  useLayoutEffect(() => dialog.current?.showModal(), []);
  return h(
    "dialog",
    { ref: dialog, role: "alertdialog", "aria-labelledby": "discard", onCancel: () => answer(false) },
    h("h2", { id: "discard" }, "Discard your changes?"),
    h("p", null, "Your changes haven't been saved."),
    h(
      "div",
      { class: "acts" },
      h("button", { type: "button", class: "first", onClick: () => answer(false) }, "Keep editing"),
      h("button", { type: "button", onClick: () => answer(true) }, "Discard"),
    ),
  );
}
