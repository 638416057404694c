// Makes a refusal of every row of the table, with values that can be recognized in its text.

import { clauseTable, refusalTable, type RefusalName, type RefusalText } from "../../src/jobs/refusal-table.ts";
import { clause, joined, PLACEHOLDER, type Phrase, type NamedRefusal } from "../../src/jobs/refusals.ts";
import { oldRefusals } from "../../src/migrations/old-wording.ts";

const clauses: Readonly<Record<string, Phrase>> = {
  obstacle: clause("has_run_that", { problem: clause("has_no_timer") }),
  problem: clause("has_other_waits", { waits: "a, b" }),
  reason: clause("ancestor_went_on", { who: clause("its_parent", { runId: "r-1" }) }),
  ran: clause("ran_steps", { steps: "charge, ship (failed)" }),
};

export function placeholdersOf(text: RefusalText): string[] {
  return [...new Set(Array.from(joined(text).matchAll(PLACEHOLDER), ([, key = ""]) => key))];
}

export function sampleRefusal(name: RefusalName): NamedRefusal {
  const { code, text } = refusalTable[name];
  const old: Partial<Record<string, RefusalText>> = oldRefusals;
  const keys = [...placeholdersOf(text), ...placeholdersOf(old[name] ?? "")];
  return { code, name, values: Object.fromEntries(keys.map((key) => [key, clauses[key] ?? `<${key}>`])) };
}

export const refusalNames = Object.keys(refusalTable) as RefusalName[];
export const releasedNames = Object.keys(oldRefusals) as RefusalName[];
export const clauseNames = Object.keys(clauseTable);
