// A table with a row of column names above its rows.

import type { ComponentChildren } from "preact";

type DataTableProps = {
  readonly class?: string;
  readonly children: ComponentChildren;
  readonly names: readonly string[];
  /** The names of the columns that hold numbers, which are aligned to the right. */
  readonly numbers?: readonly string[];
  /** The column by which the rows are sorted, in one direction or the other. */
  readonly ascending?: string;
  readonly descending?: string;
  /** Adds a last column for buttons, named for screen readers only. */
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
