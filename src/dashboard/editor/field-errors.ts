// Decides at which field of the form each of the node's refusals appears, and rewords it with the form's labels. Pure.

import { isoWords } from "../format/humanize.ts";

export type FieldRefusal = { readonly field: string; readonly detail: string };
/** The fields on the screen, in their order: the API's name and the label. */
export type FieldLabels = ReadonlyMap<string, string>;

/** Names under which the form shows the same value. */
const OTHER_NAMES: Readonly<Record<string, string>> = {
  "resources.cpu": "payload.cpu",
  "resources.memory_mb": "payload.memory_mb",
  "retry.max_delay": "retry.initial_delay",
};

/** The field itself, else one that contains it, else the schedule's first field. */
function shownAs(field: string, labels: FieldLabels): string | undefined {
  const names = [...labels.keys()];
  const own = names.find((name) => name === field || name === OTHER_NAMES[field]) ?? names.find((name) => field.startsWith(`${name}.`));
  return own ?? (/^schedule(\.|$)/.test(field) ? names.find((name) => /^schedule[._]/.test(name)) : undefined);
}

/** `placed` has a text for each field that is on the screen; `others` are the refusals that have no field there. */
export function placeRefusals(
  refusals: readonly FieldRefusal[],
  labels: FieldLabels,
): { readonly placed: ReadonlyMap<string, string>; readonly others: readonly string[] } {
  const placed = new Map<string, string>();
  const others: string[] = [];
  for (const { field, detail } of refusals) {
    const name = shownAs(field, labels);
    if (name === undefined) others.push(detail);
    else if (!placed.has(name)) placed.set(name, reworded(field, detail, name, labels));
  }
  return { placed, others };
}

function reworded(field: string, detail: string, name: string, labels: FieldLabels): string {
  const why = detail.startsWith(`${field}: `) ? detail.slice(field.length + 2) : detail;
  // Quoted text is the user's own.
  const text = why.replace(/"[^"]*"|\b[a-z]+(?:[._][a-z]+)+\b|\bPT?\d\w+/g, (word) => {
    return labels.has(word) ? `“${labels.get(word)}”` : isoWords(word);
  });
  const part = field.startsWith(`${name}.`) ? field.slice(name.length + 1) : "";
  // A header, a label or an input is named; a place in a list is not.
  if (/^\D/.test(part) && !name.startsWith("schedule")) return `${part}: ${text}`;
  if (text === "is required" || text === "is empty") return "This can't be empty";
  if (field === "retry.max_delay" && text.startsWith("is less"))
    return "It is longer than retry.max_delay, which you can raise under “All fields as JSON”";
  const sentence = text.replace(/^(?:is|has|must|needs|holds) /, "It $&");
  return sentence.replace(/^[a-z]+(?= )/, (word) => word.charAt(0).toUpperCase() + word.slice(1));
}
