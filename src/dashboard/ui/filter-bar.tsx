// The filter bar of the job, run and failure lists: one search field that suggests filters, and shows them as chips.

import { useEffect, useRef, useState } from "preact/hooks";
import type { Suggestions } from "../../client/index.ts";
import { currentRoute, to, updateQuery } from "../app/router.ts";
import { partsAt, useParts } from "../app/use-list.ts";
import { useQuery } from "../app/use-query.ts";
import { SEARCH_MAX_CHARS } from "../jobs/search.ts";
import { choicesOf, LABEL, labelsIn, NAMESPACE, TYPE, withLabel, wordingOf, type Choice, type Facet } from "./facets.ts";
import { Time } from "./timestamp.tsx";

const HINTS_MAX = 4;
const CHOICES_MAX = 12;
const PARTS_MAX = 25;

/** Returns the values of the chosen facet. Until one is chosen, returns the facets, or the filters that `text` may mean. */
function useChoices(facets: readonly Facet[], chosen: Facet | undefined, text: string, isOpen: boolean): readonly Choice[] {
  const [completed, listed] = [chosen ?? LABEL, chosen ?? NAMESPACE];
  const params = { field: completed.name, search: text, namespace: currentRoute.value.query.get("namespace") ?? "" };
  const isAsked = isOpen && completed.source === "suggestions" && (chosen !== undefined || text.length > 1);
  const load = partsAt<Suggestions>((paging) => to(["suggestions"], { ...params, ...paging }));
  const { body: found = [], isLoading } = useParts(
    isAsked ? JSON.stringify(params) : undefined,
    load,
    chosen || text.includes("=") ? PARTS_MAX : 1,
  );
  const rows = useQuery<Record<string, string>[]>(isOpen && listed.source !== "suggestions" ? listed.source : undefined, 0).body ?? [];
  const types = useQuery<Record<string, string>[]>(isOpen && chosen === undefined ? TYPE.source : undefined, 0).body ?? [];
  if (!isOpen) return [];
  const named = facets
    .filter(({ label, fromLink }) => !chosen && !fromLink && label.toLowerCase().startsWith(text.toLowerCase()))
    .map((facet) => ({ facet }));
  if (!chosen && text === "") return named;
  const choices = (chosen ? [chosen] : facets).flatMap((facet) => {
    const values = [
      ...Object.keys(facet.values ?? {}),
      ...(facet === completed ? found.flatMap((part) => part.values) : []),
      ...(facet === TYPE ? types.flatMap((row) => row["job_type"] ?? []) : []),
      ...(facet === listed ? rows.flatMap((row) => row["node_id"] ?? row["job_type"] ?? row["name"] ?? []) : []),
    ];
    const known = choicesOf(facet, values, text);
    const takesText = facet.name === "error" || (facet === chosen && facet.values === undefined && (!isLoading || text.includes("=")));
    return known.length === 0 && takesText && text !== "" ? [{ facet, value: text }] : known;
  });
  return [...named, ...choices].slice(0, chosen ? CHOICES_MAX : HINTS_MAX);
}

/** Returns a function that focuses the first row, once the results have loaded. */
function useFocusFirst(isStale: boolean): () => void {
  const [isWanted, want] = useState(false);
  useEffect(() => {
    if (!isWanted || isStale) return;
    want(false);
    document.querySelector<HTMLElement>("tbody a.job")?.focus();
  }, [isWanted, isStale]);
  return () => want(true);
}

const setFilters = (changes: Readonly<Record<string, string>>): void => updateQuery({ ...changes, cursor: undefined });

function valuesIn(facet: Facet): readonly string[] {
  const value = currentRoute.value.query.get(facet.name) ?? "";
  return facet === LABEL ? labelsIn(value) : [value].filter(Boolean);
}

function addFilter(facet: Facet, value: string): void {
  setFilters({ [facet.name]: facet === LABEL ? withLabel(valuesIn(facet).join("\n"), value) : value });
}

function removeFilter({ facet, value }: Choice): void {
  const others = valuesIn(facet).filter((each) => each !== value);
  setFilters({ [facet.name]: others.join("\n") });
}

export function FilterBar({ facets, isStale }: { readonly facets: readonly Facet[]; readonly isStale: boolean }) {
  const { query } = currentRoute.value;
  const field = useRef<HTMLInputElement>(null);
  const [menu, setMenu] = useState<Partial<Choice> & { readonly at: number }>();
  const { facet, value: text = query.get("q") ?? "", at = -1 } = menu ?? {};
  // While the user adds a filter, the field holds text of its own, and the search stays as it is.
  const isAdding = menu?.value !== undefined;
  const choices = useChoices(facets, facet, text.trim(), menu !== undefined);
  const chips = facets.flatMap((each) => valuesIn(each).map((value) => ({ facet: each, value })));
  const focusFirst = useFocusFirst(isStale);
  const open = (next: typeof menu): void => {
    field.current?.focus();
    setMenu(next);
  };
  const choose = (choice: Choice): void => {
    open(choice.value === undefined ? { facet: choice.facet, value: "", at: 0 } : undefined);
    if (!isAdding) setFilters({ q: "" });
    if (choice.value !== undefined) addFilter(choice.facet, choice.value);
  };
  const remove = (chip: Choice): void => {
    open(undefined);
    removeFilter(chip);
  };
  const type = (value: string): void => {
    setMenu(isAdding ? { ...menu, value, at: 0 } : { at: -1 });
    if (!isAdding) setFilters({ q: value });
  };
  const press = (event: KeyboardEvent): void => {
    const [key, choice, last] = [event.isComposing ? "" : event.key, choices[at], chips.at(-1)];
    const isErasing = key === "Backspace" && text === "" && !event.repeat;
    if (key === "ArrowDown") setMenu({ ...menu, at: at + 1 < choices.length ? at + 1 : 0 });
    else if (key === "ArrowUp") setMenu({ ...menu, at: (at > 0 ? at : choices.length) - 1 });
    else if (key === "Enter" && choice) choose(choice);
    else if (key === "Enter" && !isAdding) focusFirst();
    else if (key === "Escape" || (isErasing && isAdding)) setMenu(undefined);
    else if (isErasing && last) remove(last);
    else return;
    event.preventDefault();
  };
  return (
    <div class="filter-bar" role="search">
      <button type="button" class="add" onClick={() => open({ value: "", at: 0 })}>
        Add filter
      </button>
      {chips.map((each) => (
        <Chip key={`${each.facet.name} ${each.value}`} {...each} remove={() => remove(each)} />
      ))}
      {facet ? <b>{facet.label}:</b> : null}
      <div>
        <input
          ref={field}
          id="find-job"
          role="combobox"
          autocomplete="off"
          placeholder={isAdding ? "Choose or type" : "Search by name, key, error, label or command"}
          aria-label={facet?.label ?? "Search"}
          aria-expanded={choices.length > 0}
          aria-controls="choices"
          aria-activedescendant={choices[at] && `choice-${at}`}
          maxLength={SEARCH_MAX_CHARS}
          value={text}
          onInput={(event) => type(event.currentTarget.value)}
          onKeyDown={press}
          onBlur={() => setMenu(undefined)}
        />
        <Choices choices={choices} at={at} areHints={!facet && text.trim() !== ""} choose={choose} />
      </div>
    </div>
  );
}

function Chip({ facet, value, remove }: Required<Choice> & { readonly remove: () => void }) {
  return (
    <button type="button" class="chip" title="Remove this filter" onClick={remove}>
      {facet.label} <b>{facet.fromLink === "time" && Date.parse(value) ? <Time at={value} /> : wordingOf(facet, value)}</b>
    </button>
  );
}

type ChoicesProps = Readonly<{ choices: readonly Choice[]; at: number; areHints: boolean; choose: (choice: Choice) => void }>;

function Choices({ choices, at, areHints, choose }: ChoicesProps) {
  return (
    <ul id="choices" role="listbox" aria-label="Filters" class={areHints ? "hints" : ""} onMouseDown={(event) => event.preventDefault()}>
      {choices.map((choice, i) => (
        <li key={i} id={`choice-${i}`} role="option" aria-selected={i === at} onClick={() => choose(choice)}>
          {areHints && choice.value ? <span class="soft">{choice.facet.label} </span> : null}
          {choice.value === undefined ? `${choice.facet.label}…` : wordingOf(choice.facet, choice.value)}
        </li>
      ))}
    </ul>
  );
}
