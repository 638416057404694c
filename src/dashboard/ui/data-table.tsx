// A table with a header row.

import type { ComponentChildren } from "preact";
import { currentRoute, updateQuery } from "../app/router.ts";

type DataTableProps = {
  readonly class?: string;
  readonly children: ComponentChildren;
  readonly names: readonly string[];
  /** The names of the numeric columns, which are right-aligned. */
  readonly numbers?: readonly string[];
  /** Set either `ascending` or `descending` to the name of the sorted column. */
  readonly ascending?: string;
  readonly descending?: string;
  /** Adds a final column for buttons, with a header for screen readers only. */
  readonly hasActions?: boolean;
};

export function DataTable({ class: look, children, names, numbers = [], ascending, descending, hasActions = false }: DataTableProps) {
  const sortOf = (name: string) => (name === ascending ? "ascending" : name === descending ? "descending" : undefined);
  return (
    <table class={look}>
      <thead>
        <tr>
          {names.map((name) => (
            <th key={name} class={numbers.includes(name) ? "num" : undefined} aria-sort={sortOf(name)}>
              {name}
            </th>
          ))}
          {hasActions ? (
            <th>
              <span class="unseen">Actions</span>
            </th>
          ) : null}
        </tr>
      </thead>
      <tbody>{children}</tbody>
    </table>
  );
}

export function SelectAllHeader({ isAll, toggle }: { readonly isAll: boolean; readonly toggle: () => void }) {
  return (
    <th class="pick">
      <input type="checkbox" aria-label="Select all shown" checked={isAll} onChange={toggle} />
    </th>
  );
}

type SortHeaderProps = Readonly<{ column: string; children: string; look?: string; isLargestFirst?: boolean }>;

/** A sortable column header. Clicking cycles through sorted, reversed and unsorted. */
export function SortHeader({ column, children, look, isLargestFirst = false }: SortHeaderProps) {
  const { query } = currentRoute.value;
  const [isBy, isReversed] = [query.get("by") === column, query.has("reverse")];
  const next = { by: isBy && isReversed ? undefined : column, reverse: isBy && !isReversed ? 1 : undefined, cursor: undefined };
  return (
    <th class={look} aria-sort={isBy ? (isReversed === isLargestFirst ? "ascending" : "descending") : undefined}>
      <button type="button" class="link order" onClick={() => updateQuery(next)}>
        {children}
      </button>
    </th>
  );
}
