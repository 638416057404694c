// A dropdown filter whose value is stored in the URL.

import { updateQuery } from "../app/router.ts";

type FilterProps = {
  readonly label: string;
  /** The query parameter's name. */
  readonly name: string;
  readonly value: string;
  /** The options: a list of values, or a map from values to labels. */
  readonly words: readonly string[] | Readonly<Record<string, string>>;
  readonly any?: string;
};

export function Filter({ label, name, value, words, any = "any" }: FilterProps) {
  const known: Readonly<Record<string, string>> = isList(words) ? Object.fromEntries(words.map((word) => [word, word])) : words;
  const shown = value === "" || Object.hasOwn(known, value) ? known : { ...known, [value]: value };
  return (
    <label class={value === "" ? "filter" : "filter on"}>
      <span>{label}</span>
      <select value={value} onChange={(event) => updateQuery({ [name]: event.currentTarget.value, cursor: undefined })}>
        <option value="">{any}</option>
        {Object.entries(shown).map(option)}
      </select>
    </label>
  );
}

function isList(words: FilterProps["words"]): words is readonly string[] {
  return Array.isArray(words);
}

export function option([value, label]: readonly [string | number, string | number]) {
  return (
    <option key={value} value={value}>
      {label}
    </option>
  );
}
