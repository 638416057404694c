// Describes the getters that JSON drops of a class's instance.

import { gettersOf } from "./lost-values.ts";

const NAMED_MAX = 3;

export function lostGetters(value: unknown): string | undefined {
  const names = gettersOf(value);
  if (names.length === 0) return undefined;
  const listed = names.slice(0, NAMED_MAX).join(", ") + (names.length > NAMED_MAX ? ` and ${names.length - NAMED_MAX} more` : "");
  return `JSON drops the getters of the class ${(value as object).constructor?.name} (${listed}); copy what you need into a plain object`;
}
