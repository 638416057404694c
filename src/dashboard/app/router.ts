// Client-side routing. View state lives in the URL, so links can be shared and the Back button works.

import { signal } from "@preact/signals";
import { placeOf, to, type Place, type Query } from "./url.ts";
import { confirmLeaving, watchDrafts } from "./unsaved-changes.ts";

export { to };

export const place = signal<Place>(placeOf(""));

/** The URL of the rendered page. After Back, it differs from the browser's URL until the user agrees to leave a form. */
let shown = "";

const here = (): string => `${location.pathname}${location.search}`;

function read(): void {
  shown = here();
  const before = place.value.parts.join("/");
  place.value = placeOf(shown);
  // The focused element is gone, so move focus to the top of the new page for keyboard and screen reader users.
  if (place.value.parts.join("/") !== before) document.getElementById("main")?.focus({ preventScroll: true });
}

/** Intercepts internal links, so they navigate without a page load. */
export function followAddress(): void {
  watchDrafts();
  // Back can't be prevented, so restore the form's URL if the user chooses to stay.
  addEventListener("popstate", () => {
    if (here() === shown) read();
    else confirmLeaving(read, { stay: () => history.pushState(null, "", shown) });
  });
  addEventListener("click", (event) => {
    const { target, button, ctrlKey, metaKey, shiftKey, altKey, defaultPrevented } = event;
    if (defaultPrevented || button !== 0 || ctrlKey || metaKey || shiftKey || altKey) return;
    const link = target instanceof Element ? target.closest("a") : null;
    if (link === null || link.origin !== location.origin || link.hasAttribute("download") || link.target !== "") return;
    // Leave in-page anchors to the browser.
    if (link.getAttribute("href")?.startsWith("#") === true) return;
    event.preventDefault();
    go(`${link.pathname}${link.search}`);
  });
  read();
}

/** Asks first if a form on this page has unsaved input. */
export function go(address: string): void {
  if (address === shown) goSaved(address);
  else confirmLeaving(() => goSaved(address));
}

/** Navigates without the unsaved-input check, for a form that has just been saved. */
export function goSaved(address: string): void {
  history.pushState(null, "", address);
  read();
  scrollTo(0, 0);
}

/** Updates the page's filters. Uses replaceState, so typing doesn't add a history entry per keystroke. */
export function refine(changes: Query): void {
  const { parts, query } = place.value;
  history.replaceState(null, "", to(parts, { ...Object.fromEntries(query), ...changes }));
  read();
}
