// The account menu: the current user's name, links to the access and settings pages, and a logout button.

import { useEffect, useRef, useState } from "preact/hooks";
import { currentRoute, to } from "../app/router.ts";
import { me, signOut } from "../app/session.ts";
import { confirmLeaving } from "../app/unsaved-changes.ts";

type AccountProps = { readonly pages: readonly { readonly path: readonly string[]; readonly title?: string }[] };

export function AccountMenu({ pages }: AccountProps) {
  const box = useRef<HTMLDetailsElement>(null);
  const [isOpen, setOpen] = useState(false);
  const [here = ""] = currentRoute.value.parts;
  useEffect(() => setOpen(false), [currentRoute.value]);
  useEffect(() => {
    if (!isOpen) return undefined;
    const outside = ({ target }: Event): void => {
      if (!(target instanceof Node && box.current?.contains(target) === true)) setOpen(false);
    };
    const escape = ({ key }: KeyboardEvent): void => {
      if (key !== "Escape") return;
      setOpen(false);
      box.current?.querySelector("summary")?.focus();
    };
    addEventListener("pointerdown", outside);
    addEventListener("focusin", outside);
    addEventListener("keydown", escape);
    return () => {
      removeEventListener("pointerdown", outside);
      removeEventListener("focusin", outside);
      removeEventListener("keydown", escape);
    };
  }, [isOpen]);
  const name = me.value?.name ?? "";
  return (
    <details ref={box} class="account" open={isOpen} onToggle={({ currentTarget: { open: now } }) => setOpen(now)}>
      <summary title={`Logged in as ${name}`}>{name}</summary>
      <nav aria-label={`Logged in as ${name}`}>
        {pages.map(({ path, title }) => (
          <a key={title} href={to(path)} aria-current={here === path[0] ? "page" : undefined}>
            {title}
          </a>
        ))}
        <button type="button" class="plain" onClick={() => confirmLeaving(() => void signOut())}>
          Log out
        </button>
      </nav>
    </details>
  );
}
