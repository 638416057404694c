// Maps the server's validation errors to form fields, and rewords them using the form's labels.

import { reasonText, refusalText } from "../format/api-words.ts";

export type FieldRefusal = { readonly field: string; readonly detail: string };
/** Maps each visible field's API name to its label, in display order. */
export type FieldLabels = ReadonlyMap<string, string>;

/** Maps API field names to form field names where they differ, so that errors appear at the right field. */
const FIELD_ALIASES: Readonly<Record<string, string>> = {
  "resources.cpu": "payload.cpu",
  "resources.memory_mb": "payload.memory_mb",
  "retry.max_delay": "retry.initial_delay",
};

/**
 * Picks the form field to show an error on: the field itself, or else its parent. Schedule errors fall back to the first schedule field.
 */
function findFormField(field: string, labels: FieldLabels): string | undefined {
  const names = [...labels.keys()];
  const own = names.find((name) => name === field || name === FIELD_ALIASES[field]) ?? names.find((name) => field.startsWith(`${name}.`));
  return own ?? (/^schedule(\.|$)/.test(field) ? names.find((name) => /^schedule[._]/.test(name)) : undefined);
}

/** `placed` has one message per visible field. `others` lists the errors that match no visible field. */
export function assignErrors(
  errors: readonly FieldRefusal[],
  labels: FieldLabels,
): { readonly placed: ReadonlyMap<string, string>; readonly others: readonly string[] } {
  const placed = new Map<string, string>();
  const others: string[] = [];
  for (const { field, detail } of errors) {
    const name = findFormField(field, labels);
    if (name === undefined) others.push(refusalText(field, detail));
    else if (!placed.has(name)) placed.set(name, reword(field, detail, name, labels));
  }
  return { placed, others };
}

function reword(field: string, detail: string, name: string, labels: FieldLabels): string {
  const text = reasonText(field, detail, labels);
  const part = field.startsWith(`${name}.`) ? field.slice(name.length + 1) : "";
  // If the error is about a named header, label or input, prefix the message with that name. List indexes aren't shown.
  if (/^\D/.test(part) && !name.startsWith("schedule")) return `${part}: ${text}`;
  if (text === "is required" || text === "is empty") return "This can't be empty";
  if (field === "retry.max_delay" && text.startsWith("is less"))
    return "It is longer than retry.max_delay, which you can raise under “All fields as JSON”";
  const sentence = text.replace(/^(?:is|has|must|needs|holds) /, "It $&");
  return sentence.replace(/^[a-z]+(?= )/, (word) => word.charAt(0).toUpperCase() + word.slice(1));
}
