// Owns: the header row of a table.

type ColumnsProps = {
  readonly names: readonly string[];
  /** The names of the columns that hold numbers, which are aligned to the right. */
  readonly numbers?: readonly string[];
  /** The column by which the rows are sorted, in one direction or the other. */
  readonly ascending?: string;
  readonly descending?: string;
  /** Adds a last column for buttons, named for screen readers only. */
  readonly hasActions?: boolean;
};

export function Columns({ names, numbers = [], ascending, descending, hasActions = false }: ColumnsProps) {
  const sortOf = (name: string) => (name === ascending ? "ascending" : name === descending ? "descending" : undefined);
  return (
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
  );
}
