// Owns: the address as state: any view can be sent to somebody else, and back goes back.

import { signal } from "@preact/signals";
import { placeOf, to, type Place, type Query } from "./url.ts";
import { confirmLeaving, watchDrafts } from "./unsaved-changes.ts";

export { to };

export const place = signal<Place>(placeOf(""));

/** The address of the page on the screen. After Back, it differs from the browser's until you agree to leave a form. */
let shown = "";

const here = (): string => `${location.pathname}${location.search}`;

function read(): void {
  shown = here();
  const before = place.value.parts.join("/");
  place.value = placeOf(shown);
  // What was pressed is gone with its page: the keyboard goes on from the top of the new one, and a screen reader tells what it is.
  if (place.value.parts.join("/") !== before) document.getElementById("main")?.focus({ preventScroll: true });
}

/** Links to other pages change the address without loading anything. */
export function followAddress(): void {
  watchDrafts();
  // Back can't be prevented, so staying puts the form's address back.
  addEventListener("popstate", () => {
    if (here() === shown) read();
    else confirmLeaving(read, { stay: () => history.pushState(null, "", shown) });
  });
  addEventListener("click", (event) => {
    const { target, button, ctrlKey, metaKey, shiftKey, altKey, defaultPrevented } = event;
    if (defaultPrevented || button !== 0 || ctrlKey || metaKey || shiftKey || altKey) return;
    const link = target instanceof Element ? target.closest("a") : null;
    if (link === null || link.origin !== location.origin || link.hasAttribute("download") || link.target !== "") return;
    // To a place on the same page.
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

/** For a form that has just been saved. */
export function goSaved(address: string): void {
  history.pushState(null, "", address);
  read();
  scrollTo(0, 0);
}

/** Changes filters of this page. The address is replaced, since each letter that is typed would be a step back otherwise. */
export function refine(changes: Query): void {
  const { parts, query } = place.value;
  history.replaceState(null, "", to(parts, { ...Object.fromEntries(query), ...changes }));
  read();
}
