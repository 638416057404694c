// A button that opens a list of links and actions. The items stay in the page while it's closed, so that their shortcuts work.

import type { ComponentChildren } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import { currentRoute } from "../app/router.ts";

/** `text` replaces the three dots. */
type MenuProps = { readonly label: string; readonly text?: string; readonly look?: string; readonly children: ComponentChildren };

export function Menu({ label, text, look = "dots", children }: MenuProps) {
  const box = useRef<HTMLDetailsElement>(null);
  const [isOpen, setOpen] = useState(false);
  const close = (): void => {
    if (box.current !== null) box.current.open = false;
  };
  // Give the focus back, or it would be lost with the hidden item.
  const leave = (): void => {
    if (box.current?.open === true) box.current.querySelector("summary")?.focus();
    close();
  };
  useEffect(close, [currentRoute.value]);
  useEffect(() => {
    if (!isOpen) return undefined;
    const outside = ({ target }: Event): void => {
      if (!(target instanceof Node && box.current?.contains(target) === true)) close();
    };
    const stop = new AbortController();
    for (const type of ["pointerdown", "focusin"]) addEventListener(type, outside, { signal: stop.signal });
    return () => stop.abort();
  }, [isOpen]);
  const onKey = ({ key }: KeyboardEvent): void => (key === "Escape" ? leave() : undefined);
  return (
    <details ref={box} class={`menu ${look}`} onToggle={({ currentTarget }) => setOpen(currentTarget.open)} onKeyDown={onKey}>
      <summary title={label}>{text ?? <span class="unseen">{label}</span>}</summary>
      <div role="group" aria-label={label} onClick={leave}>
        {children}
      </div>
    </details>
  );
}
