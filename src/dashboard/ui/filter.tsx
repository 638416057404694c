// Owns: a filter that lives in the address.

import { refine } from "../app/router.ts";

type FilterProps = {
  readonly label: string;
  /** Its name in the address. */
  readonly name: string;
  readonly value: string;
  /** Values, or values with the words that are shown for them. */
  readonly words: readonly string[] | Readonly<Record<string, string>>;
  readonly any?: string;
};

export function Filter({ label, name, value, words, any = "any" }: FilterProps) {
  const known: Readonly<Record<string, string>> = isList(words) ? Object.fromEntries(words.map((word) => [word, word])) : words;
  const shown = value === "" || Object.hasOwn(known, value) ? known : { ...known, [value]: value };
  return (
    <label class={value === "" ? "filter" : "filter on"}>
      <span>{label}</span>
      <select value={value} onChange={(event) => refine({ [name]: event.currentTarget.value, cursor: undefined })}>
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
