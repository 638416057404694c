// Owns: the header row of a table.

type ColumnsProps = {
  readonly names: readonly string[];
  /** The names of the columns that hold numbers, which are aligned to the right. */
  readonly numbers?: readonly string[];
  /** Adds a last column for buttons, named for screen readers only. */
  readonly hasActions?: boolean;
};

export function Columns({ names, numbers = [], hasActions = false }: ColumnsProps) {
  return (
    <thead>
      <tr>
        {names.map((name) => (
          <th key={name} class={numbers.includes(name) ? "num" : undefined}>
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
