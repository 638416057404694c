// A list of labeled values.

import type { ComponentChildren } from "preact";

export type FactRow = readonly [name: string, value: ComponentChildren];

export function FactList({ rows }: { readonly rows: readonly FactRow[] }) {
  return (
    <dl class="facts-list">
      {rows.map(([name, value]) => (
        <div key={name}>
          <dt>{name}</dt>
          <dd>{value}</dd>
        </div>
      ))}
    </dl>
  );
}
