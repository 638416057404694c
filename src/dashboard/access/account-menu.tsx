// The account menu: the current user's name, links to the access and settings pages, and a logout button.

import { currentRoute, to } from "../app/router.ts";
import { me, signOut } from "../app/session.ts";
import { confirmLeaving } from "../app/unsaved-changes.ts";
import { Menu } from "../ui/menu.tsx";

type AccountProps = { readonly pages: readonly { readonly path: readonly string[]; readonly title?: string }[] };

export function AccountMenu({ pages }: AccountProps) {
  const [here = ""] = currentRoute.value.parts;
  const name = me.value?.name ?? "";
  return (
    <Menu label={`Logged in as ${name}`} text={name} look="account">
      {pages.map(({ path, title }) => (
        <a key={title} href={to(path)} aria-current={here === path[0] ? "page" : undefined}>
          {title}
        </a>
      ))}
      <button type="button" class="plain" onClick={() => confirmLeaving(() => void signOut())}>
        Log out
      </button>
    </Menu>
  );
}
