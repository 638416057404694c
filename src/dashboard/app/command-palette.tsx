// The Ctrl-K search palette. Enter opens a page, sets a preference or opens an action's dialog, but never changes the cluster by itself.

import { render } from "preact";
import { useEffect, useLayoutEffect, useRef, useState } from "preact/hooks";
import { abortableAfter } from "./use-query.ts";
import { errorMessage } from "./api.ts";
import { SEARCH_MAX_CHARS, DEBOUNCE_MS } from "../jobs/search.ts";
import { generalCommands, lookUp, matching, nodesAndQueues, type Destination, type Hit } from "./palette-search.ts";
import { navigate, to } from "./router.ts";
import { count } from "../../descriptions/humanize.ts";
import { ActionButton } from "../actions/buttons.tsx";
import { State } from "../ui/status-badge.tsx";

/** Pages to offer even if the navigation bar doesn't link to them. */
const UNLISTED: readonly Destination[] = [
  { name: "New job", address: to(["new"]) },
  { name: "Nodes", address: to(["nodes"]) },
  { name: "Wall", address: to(["wall"]) },
];

/** Renders the palette synchronously in its own root, so the search field has focus before the next keystroke. */
export function openPalette(listed: readonly Destination[]): void {
  const root = document.body.appendChild(document.createElement("div"));
  const all = [...listed, ...UNLISTED.filter(({ address }) => !listed.some((page) => page.address === address))];
  const close = (): void => {
    root.querySelector("dialog")?.close();
    render(null, root);
    root.remove();
  };
  render(<Palette pages={[...all.map((page): Hit => ({ ...page, kind: "Page" })), ...generalCommands()]} close={close} />, root);
}

type Results = { readonly text: string; readonly hits: readonly Hit[]; readonly isDone: boolean; readonly error?: string };

function useResults(text: string, pages: readonly Hit[]): Results & { readonly isStale: boolean } {
  const [results, setResults] = useState<Results>({ text: "", hits: [], isDone: true });
  const others = useRef<Promise<readonly Hit[]>>(undefined);
  useEffect(() => {
    if (text === "") return undefined;
    return abortableAfter(DEBOUNCE_MS, (signal) => {
      others.current ??= nodesAndQueues(new AbortController().signal).then((hits) => [...pages, ...hits]);
      const tell = (hits: readonly Hit[], isDone: boolean): void => void (signal.aborted || setResults({ text, hits, isDone }));
      lookUp({ text, others: others.current, signal, tell }).catch((error: unknown) => {
        if (signal.aborted) return;
        others.current = undefined;
        setResults({ text, hits: matching(pages, text), isDone: true, error: errorMessage(error) });
      });
    });
  }, [text]);
  if (text === "") return { text, hits: pages, isDone: true, isStale: false };
  if (results.text === text) return { ...results, isStale: false };
  const earlier = results.hits.filter(({ kind }) => !["Page", "List", "Action"].includes(kind));
  return { text, hits: matching([...pages, ...earlier], text), isDone: false, isStale: true };
}

function statusOf({ text, hits, isDone, error }: Results): string {
  if (error !== undefined) return `The search failed: ${error}`;
  if (text === "") return "Type words from a job's name, description, owner, URL, command or label, or an action like “drain”.";
  if (!isDone) return "Searching…";
  return hits.length === 0 ? "Nothing found." : `${count(hits.filter(({ kind }) => kind !== "List").length, "result")} shown.`;
}

function Palette({ pages, close }: { readonly pages: readonly Hit[]; readonly close: () => void }) {
  const dialog = useRef<HTMLDialogElement>(null);
  const [typed, setTyped] = useState("");
  const [chosen, choose] = useState<string>();
  // Remembers that Enter was pressed, in case the results haven't arrived yet.
  const [isEntered, setEntered] = useState(false);
  const results = useResults(typed.trim(), pages);
  const { hits, isStale, isDone } = results;
  const chosenAt = hits.findIndex(({ address }) => address === chosen);
  const at = Math.max(0, chosenAt);
  const hit = hits[at];
  const open = ({ address, run = () => navigate(address) }: Hit): void => {
    close();
    run();
  };
  useLayoutEffect(() => dialog.current?.showModal(), []);
  useEffect(() => document.getElementById(`hit-${at}`)?.scrollIntoView({ block: "nearest" }), [at]);
  useEffect(() => {
    if (!isEntered || (isStale && chosen === undefined)) return;
    // Opening a result unmounts the palette. Defer the call, because Preact may run this effect in the middle of a render.
    if (hit !== undefined) queueMicrotask(() => open(hit));
    else if (isDone) setEntered(false);
  }, [isEntered, isStale, isDone, hit]);
  const onKeyDown = (event: KeyboardEvent): void => {
    const step = { ArrowDown: 1, ArrowUp: -1 }[event.key];
    const isToggle = event.key === "k" && (event.ctrlKey || event.metaKey);
    if (event.isComposing || (step === undefined && event.key !== "Enter" && !isToggle)) return;
    event.preventDefault();
    if (step !== undefined) choose(hits.at((at + step) % hits.length)?.address);
    else if (!isToggle) setEntered(true);
    else if (!event.repeat) close();
  };
  const onInput = (text: string): void => {
    setTyped(text);
    choose(undefined);
    setEntered(false);
  };
  return (
    <dialog ref={dialog} class="palette" aria-label="Find" onClose={close} onClick={({ target }) => target === dialog.current && close()}>
      <div class="query">
        <input
          type="text"
          role="combobox"
          aria-label="Find a job, run, node, page or action"
          placeholder="Find a job, run, node, page or action"
          aria-autocomplete="list"
          aria-controls="hits"
          aria-expanded={hit !== undefined}
          aria-activedescendant={hit && `hit-${at}`}
          autocomplete="off"
          autocapitalize="off"
          spellcheck={false}
          enterkeyhint="go"
          maxLength={SEARCH_MAX_CHARS}
          onInput={(event) => onInput(event.currentTarget.value)}
          onKeyDown={onKeyDown}
        />
      </div>
      <ul id="hits" role="listbox" aria-label="Results" tabIndex={-1} hidden={hit === undefined}>
        {hits.map((each, i) => (
          <Option key={each.address} hit={each} id={`hit-${i}`} isChosen={i === at} open={open} choose={choose} />
        ))}
      </ul>
      <Buttons hit={isStale ? undefined : hit} close={close} />
      <p class={results.error === undefined ? "soft" : "failed"} role="status">
        {statusOf(results)}
      </p>
    </dialog>
  );
}

type OptionProps = {
  readonly hit: Hit;
  readonly id: string;
  readonly isChosen: boolean;
  readonly open: (hit: Hit) => void;
  readonly choose: (address: string) => void;
};

function Option({ hit, id, isChosen, open, choose }: OptionProps) {
  const { kind, name, address, detail, state, actions = [] } = hit;
  // For mouse and touch users, the dots button highlights a result without opening it.
  const highlight = (event: Event): void => {
    event.stopPropagation();
    choose(address);
  };
  return (
    <li id={id} role="option" aria-selected={isChosen} onMouseDown={(event) => event.preventDefault()} onClick={() => open(hit)}>
      <span class="kind">{kind}</span> <b>{name}</b> <span class="detail">{detail}</span>
      {state === undefined ? null : <State {...state} />}
      {actions.length === 0 ? null : <span class="choose" title="Show actions" onClick={highlight} />}
    </li>
  );
}

/** A search result's action buttons. Each closes the palette, which would otherwise cover the action's dialog or notice. */
function Buttons({ hit, close }: { readonly hit: Hit | undefined; readonly close: () => void }) {
  const { name = "", id = name, namespace, actions = [] } = hit ?? {};
  const onClick = ({ target }: Event): void => void (target instanceof HTMLButtonElement && close());
  return (
    <div class="acts" role="group" aria-label={actions.length === 0 ? "Actions" : `Actions for ${name}`} onClick={onClick}>
      {actions.length === 0 ? null : (
        <span>
          <kbd>Tab</kbd> <b>{name}</b>
        </span>
      )}
      {actions.map((action) => (
        <ActionButton key={`${hit?.address} ${action.name}`} action={action} ids={[id]} spaces={namespace} look="small" />
      ))}
      <button type="button" class="plain leave">
        Close
      </button>
    </div>
  );
}
