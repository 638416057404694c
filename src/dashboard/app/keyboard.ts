// Keyboard shortcuts. An element declares its key in the `data-key` attribute. A link responds to the key alone, and a button responds to
// Alt plus the key. While the user types in a field, only Ctrl-K works. While a dialog is open, no shortcut works.

import { effect, signal } from "@preact/signals";
import { navigate, to } from "./router.ts";
import { writeStored, readStored, cycleZone } from "./preferences.ts";
import { shortcutOf } from "./shortcuts.ts";

/** Whether shortcuts without a modifier work. WCAG 2.1.4 requires a way to turn them off. */
export const hasSingleKeys = signal(readStored("pawl.single-keys") !== "off");

export const goToPaths: Readonly<Record<string, readonly string[]>> = {
  o: [],
  j: ["jobs"],
  e: ["executions"],
  d: ["failures"],
  q: ["queues"],
  f: ["forecast"],
  a: ["alerts"],
  c: ["cluster"],
  p: ["people"],
  s: ["settings"],
};

const CHORD_MS = 1_500;
/** A key pressed this soon after an unbound key is treated as stray typing, not a shortcut. */
const WORD_MS = 1_000;
let prefixAtMs = 0;
let typedMs = 0;

function isTyping(target: EventTarget | null): boolean {
  return target instanceof HTMLElement && target.matches("input:not([type=checkbox]), textarea, select, [contenteditable]");
}

function move(by: number): void {
  const rows = [...document.querySelectorAll<HTMLElement>("tbody tr")];
  const at = rows.findIndex((row) => row.contains(document.activeElement));
  const next = rows[Math.min(rows.length - 1, Math.max(0, at + by))];
  next?.querySelector<HTMLElement>("a, button")?.focus();
}

/** Clicks the element bound to `key`, unless several match. An element inside a row matches only if that row has focus. */
function press(tag: "a" | "button", key: string): boolean {
  const all = [...document.querySelectorAll<HTMLElement>(`${tag}[data-key="${CSS.escape(key)}"]`)];
  const inRow = all.filter((each) => each.closest("tr, li")?.contains(document.activeElement) === true);
  const [only, other] = inRow.length > 0 ? inRow : all.filter((each) => each.closest("tr, li") === null);
  if (only === undefined || other !== undefined) return false;
  only.click();
  return true;
}

const keys: Readonly<Record<string, () => void>> = {
  g: () => (prefixAtMs = Date.now()),
  j: () => move(1),
  k: () => move(-1),
  x: () => document.activeElement?.closest("tr")?.querySelector<HTMLElement>("input[type=checkbox]")?.click(),
  a: () => document.querySelector<HTMLElement>(".bulk button")?.focus({ preventScroll: true }),
  n: () => navigate(to(["new"])),
  "?": () => navigate(to(["settings"])),
};

/** Returns whether the key was handled. */
function handleSingleKey(key: string): boolean {
  const path = Date.now() - prefixAtMs < CHORD_MS ? goToPaths[key] : undefined;
  prefixAtMs = 0;
  const handler = path === undefined ? keys[key] : () => navigate(to(path));
  const isInWord = Date.now() - typedMs < WORD_MS;
  // If the user seems to be typing text outside a field, swallow the space. Otherwise it would press whichever button has the focus.
  if (key === " ") return isInWord;
  if (!isInWord) {
    handler?.();
    if (handler !== undefined || press("a", key)) return true;
  }
  typedMs = Date.now();
  return false;
}

/** Both callbacks must move the focus before they return, or the next keystroke is lost. */
type Finders = { readonly findJob: () => void; readonly findAnything: () => void };

function handle(event: KeyboardEvent, { findJob, findAnything }: Finders): boolean {
  // Browser autofill fires keydown events that have no key.
  const shortcut = event instanceof KeyboardEvent ? shortcutOf(event) : undefined;
  if (shortcut === undefined || event.defaultPrevented || document.querySelector("dialog[open]") !== null) return false;
  const { kind, key } = shortcut;
  // Ignore repeats from a key that is held down, except for the navigation keys j and k.
  if (event.repeat && !(kind === "single" && "jk".includes(key))) return false;
  if (kind === "find") findAnything();
  else if (isTyping(event.target) || (kind === "single" && !hasSingleKeys.value)) return false;
  else if (kind === "single" && key === "/") findJob();
  else if (kind === "act" && key === "t") cycleZone();
  else return kind === "single" ? handleSingleKey(key) : press("button", key);
  return true;
}

export function listenToKeys(finders: Finders): void {
  effect(() => {
    const state = hasSingleKeys.value ? "on" : "off";
    writeStored("pawl.single-keys", state);
    document.documentElement.dataset["keys"] = state;
  });
  addEventListener("keydown", (event) => {
    if (handle(event, finders)) event.preventDefault();
  });
}
