// The field for choosing a new job's upstream jobs. Dependencies can't be changed after creation.

import { useEffect, useState } from "preact/hooks";
import { abortableAfter } from "../app/use-query.ts";
import { option } from "../ui/filter.tsx";
import { fetchApi } from "../app/api.ts";
import type { ListedJob } from "../app/types.ts";
import { Text, type Change } from "./text-field.tsx";
import { ENDS, type On, type Upstreams } from "./upstream-list.tsx";
import { nameOf } from "../app/job-names.ts";

const SUGGESTIONS_MAX = 20;
const DEBOUNCE_MS = 150;
const ID_PREFIX = /^[\w.:-]{0,128}$/;

/** Returns the job ids that start with the input. */
function useSuggestions(typed: string): readonly string[] {
  const [suggestions, setSuggestions] = useState<readonly string[]>([]);
  useEffect(() => {
    if (!ID_PREFIX.test(typed)) return setSuggestions([]);
    return abortableAfter(DEBOUNCE_MS, (signal) => {
      const path = `/jobs?limit=${SUGGESTIONS_MAX}${typed === "" ? "" : `&prefix=${encodeURIComponent(typed)}`}`;
      fetchApi<ListedJob[]>(path, { signal }).then(
        ({ body }) => setSuggestions(body.map(({ job_id: id }) => id)),
        // Ignore errors. Without suggestions, the user can still type the full id.
        () => undefined,
      );
    });
  }, [typed]);
  return suggestions;
}

/** The id in the field counts as the last upstream job, so that saving needs no step that would move the button. */
export function RunsAfter({ upstreams: all, change }: { readonly upstreams: Upstreams; readonly change: Change }) {
  const [{ typed, isCounted }, setField] = useState({ typed: "", isCounted: false });
  const suggestions = useSuggestions(typed.trim());
  const upstreams = isCounted ? all.slice(0, -1) : all;
  const named = new Set(upstreams.map(({ job_id: id }) => id));
  const label = upstreams.length === 0 ? "Runs after" : "And after";
  const put = (listed: Upstreams, text = typed): void => {
    const id = text.trim();
    const isNew = id !== "" && !listed.some(({ job_id: other }) => other === id);
    setField({ typed: text, isCounted: isNew });
    change({ depends_on: isNew ? [...listed, { job_id: id, on: "success" }] : listed });
  };
  // Enter adds the typed id to the list. It only submits the form if the field is empty.
  const onKeyDown = (event: KeyboardEvent): void => {
    if (event.key !== "Enter" || event.isComposing || typed.trim() === "") return;
    event.preventDefault();
    put(all, "");
  };
  return (
    <>
      <ul class="upstreams">
        {upstreams.map(({ job_id: id, on = "success" }) => (
          <li key={id}>
            <b class="job">{nameOf(id)}</b>
            <select
              aria-label={`Runs when ${id}`}
              value={on}
              onChange={(event) => {
                const chosen = event.currentTarget.value as On;
                put(upstreams.map((each) => (each.job_id === id ? { job_id: id, on: chosen } : each)));
              }}
            >
              {Object.entries(ENDS).map(option)}
            </select>
            <button
              type="button"
              class="plain"
              aria-label={`Remove ${id}`}
              onClick={() => put(upstreams.filter((each) => each.job_id !== id))}
            >
              Remove
            </button>
          </li>
        ))}
      </ul>
      <div class="ask" onKeyDown={onKeyDown}>
        <Text label={label} field="depends_on" hint="job ID" list="upstreams" value={typed} set={(text) => put(upstreams, text)} />
        <button type="button" aria-disabled={typed.trim() === ""} onClick={() => put(all, "")}>
          Add
        </button>
      </div>
      <datalist id="upstreams">
        {suggestions
          .filter((id) => !named.has(id))
          .map((id) => (
            <option key={id} value={id} />
          ))}
      </datalist>
    </>
  );
}
