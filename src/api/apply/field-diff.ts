// Compares two definitions field by field, and uses the last applied definition to detect manual changes (drift).

import { isDeepStrictEqual } from "node:util";
import type { FieldChange } from "../../protocol/apply.ts";
import type { FieldValues } from "../../definition/table.ts";
import { limits } from "../../limits.ts";
import { isObject } from "../../base/values.ts";

/** Pass undefined for `applied` to skip drift detection. */
export function fieldChanges(current: FieldValues, wanted: FieldValues, applied: FieldValues | undefined): FieldChange[] {
  const changes: FieldChange[] = [];
  const walk = (field: string, from: unknown, to: unknown, last: unknown): void => {
    const [before, after] = [from ?? {}, to ?? {}];
    if (isObject(before) && isObject(after)) {
      const found = changes.length;
      const into = (name: string): void => {
        walk(field === "" ? name : `${field}.${name}`, partOf(before, name), partOf(after, name), partOf(last, name));
      };
      for (const name in after) if (before[name] !== after[name]) into(name);
      for (const name in before) if (before[name] !== undefined && !Object.hasOwn(after, name)) into(name);
      // An empty object still differs from a missing one.
      if (changes.length > found || (isObject(from) && isObject(to))) return;
    } else if (isDeepStrictEqual(from, to)) return;
    const isDrift = applied !== undefined && !isDeepStrictEqual(from, last);
    changes.push({ field, ...excerpts(from, to), ...(isDrift && { drift: true }) });
  };
  walk("", current, wanted, applied);
  return changes;
}

function partOf(value: unknown, name: string): unknown {
  return isObject(value) && Object.hasOwn(value, name) ? value[name] : undefined;
}

/** Long values become excerpts that start shortly before the first difference. */
function excerpts(from: unknown, to: unknown): Pick<FieldChange, "from" | "to"> {
  const max = limits.applyValueMaxChars;
  const [before = "", after = ""] = [from, to].map((value) => (typeof value === "string" ? value : JSON.stringify(value)));
  if (before.length <= max && after.length <= max) return { from, to };
  let same = 0;
  while (same < before.length && before[same] === after[same]) same++;
  const start = Math.max(0, same - max / 4);
  const excerpt = (text: string): string =>
    `${start > 0 ? "..." : ""}${text.slice(start, start + max).toWellFormed()}${text.length > start + max ? "..." : ""}`;
  return { from: from === undefined ? from : excerpt(before), to: to === undefined ? to : excerpt(after) };
}
