// The parts of a confirmation that name the affected jobs, and ask about the paused ones.

import { nameOf } from "../app/job-names.ts";
import { Checkbox } from "../ui/form-dialog.tsx";

const NAMED_MAX = 8;

export function Targets({ ids, total = ids.length }: { readonly ids: readonly string[]; readonly total?: number }) {
  const named = ids.slice(0, NAMED_MAX);
  const more = total > named.length ? ` and ${(total - named.length).toLocaleString("en")} more` : "";
  const names = named.flatMap((id, i) => [i === 0 ? "" : ", ", <span key={id}>{nameOf(id)}</span>]);
  return named.length === 0 ? null : (
    <p class="targets">
      {names}
      {more}
    </p>
  );
}

type PausedProps = Readonly<{ paused: number; total: number; isIncluded: boolean; include: (isIncluded: boolean) => void }>;

export function PausedQuestion({ paused, total, isIncluded, include }: PausedProps) {
  if (paused === 0) return null;
  if (paused === total)
    return <p>{total === 1 ? "This job is paused. It" : "All of these jobs are paused. Each"} will run once, and stay paused.</p>;
  return (
    <Checkbox isOn={isIncluded} set={include}>
      {paused.toLocaleString("en")} of the {total.toLocaleString("en")} selected jobs{" "}
      {paused === 1 ? "is paused. Include it?" : "are paused. Include them?"}
    </Checkbox>
  );
}
