// Keeps the keyboard's place. If the focused element leaves the page, a browser would start again at the top.

/** When one of these goes, the focus returns to where it was before. */
const LAYERS = "dialog, .bulk, .notice";

/** The element and its ancestors, each with its position among its siblings. */
type Place = readonly { readonly element: HTMLElement; readonly index: number }[];

/** The last focus in each layer, in the order of their use. The page itself is null. */
const places = new Map<Element | null, Place>();

function remember(target: HTMLElement): void {
  const place = [];
  for (let element = target; element.parentElement !== null; element = element.parentElement)
    place.push({ element, index: [...element.parentElement.children].indexOf(element) });
  const layer = target.closest(LAYERS);
  places.delete(layer);
  places.set(layer, place);
}

/** The next row, the button with the same shortcut, or else what was around it. Never another button, which the next key would press. */
function heirOf(place: Place): HTMLElement | null | undefined {
  const at = place.findIndex(({ element }) => element.isConnected);
  const [parent, gone] = [place[at]?.element, place[at - 1]];
  if (parent === undefined || gone === undefined) return parent;
  if (!parent.closest("main, dialog, .bar")) return document.getElementById("main");
  const row = gone.element.matches("tr, li") ? (parent.children[gone.index] ?? parent.lastElementChild) : undefined;
  const key = gone.element.dataset["key"];
  return (key ? parent.querySelector<HTMLElement>(`[data-key="${key}"]`) : row?.querySelector("a")) ?? parent;
}

function restore(): void {
  if ([...places.values()].at(-1)?.[0]?.element.isConnected !== false || document.activeElement !== document.body) return;
  for (const layer of places.keys()) if (layer?.isConnected === false) places.delete(layer);
  const heir = heirOf([...places.values()].at(-1) ?? []) ?? document.getElementById("main");
  if (heir && heir.tabIndex < 0) heir.tabIndex = -1;
  heir?.focus({ preventScroll: true });
  if (heir?.matches(":is(a, button, input, summary):focus-visible")) heir.scrollIntoView({ block: "nearest" });
}

export function keepFocus(): void {
  addEventListener("focusin", ({ target }) => target instanceof HTMLElement && remember(target));
  new MutationObserver(restore).observe(document.body, { childList: true, subtree: true });
}
