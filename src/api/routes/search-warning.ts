// Warns if a bulk operation's search selects jobs that don't contain its exact text.

import { PawlError } from "../../base/errors.ts";
import type { SurveyQuestion } from "../../jobs/views/surveys.ts";
import type { Backend } from "../backend.ts";
import { read, type Reader } from "../reading.ts";

type Previewed = Pick<Extract<SurveyQuestion, { kind: "operation_preview" }>, "action" | "select">;

/** Call this before the operation starts, because it changes the jobs that are counted here. */
export async function searchWarning(backend: Backend, reader: Reader, operation: Previewed): Promise<string | undefined> {
  const { search } = operation.select;
  if (search === undefined || operation.select.isWide || operation.action === "cancel" || search.includes('"')) return undefined;
  const selected = await countJobs(backend, reader, operation, false);
  const exact = selected && (await countJobs(backend, reader, operation, true));
  const hasWords = /\s/.test(search);
  const why = hasWords ? `its words match separately. To keep them together, search for "${search}" with the quotes` : "it ignores accents";
  if (selected === undefined || exact === undefined) return hasWords ? `the search may select more than you expect: ${why}` : undefined;
  return exact < selected ? `${selected - exact} of ${selected} selected jobs lack the search's exact text: ${why}` : undefined;
}

/** Returns undefined if one quick read can't tell. A warning must never hold up the operation. */
async function countJobs(backend: Backend, reader: Reader, operation: Previewed, isLiteral: boolean): Promise<number | undefined> {
  try {
    const { answer } = await read<"operation_preview">(backend, reader, { kind: "operation_preview", ...operation, isLiteral });
    return answer.cursor === undefined ? answer.counts.total : undefined;
  } catch (error) {
    if (error instanceof PawlError && error.code !== "no_quorum") return undefined;
    throw error;
  }
}
