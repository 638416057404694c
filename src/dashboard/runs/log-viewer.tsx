// Shows numbered lines of output, with search, follow and full screen. Only one page of lines is rendered, but search covers them all.

import type { ComponentChildren } from "preact";
import { useLayoutEffect, useMemo, useRef, useState } from "preact/hooks";
import { count } from "../format/humanize.ts";
import { matchingLines, paintLines, type LogLine } from "./log-lines.ts";

const PAGE_LINES = 1_000;
const END_PX = 24;

/** `children` go in the toolbar. `dropped` lines came before `lines`. */
type ViewerProps = Readonly<{ lines: readonly LogLine[]; dropped: number; label: string; isLive: boolean; children: ComponentChildren }>;
/** The page's first line, and a line to scroll to. Both count dropped lines too. A viewer without a place follows the end. */
type LogPlace = { readonly from: number; readonly line?: number };

export function LogViewer({ lines, dropped, label, isLive, children }: ViewerProps) {
  const [[search, turn], setSearch] = useState<[string, number]>(["", 0]);
  const [place, setPlace] = useState<LogPlace>();
  const [isFull, setFull] = useState<boolean>();
  const [dialog, box, toggle] = [useRef<HTMLDialogElement>(null), useRef<HTMLPreElement>(null), useRef<HTMLButtonElement>(null)];
  const matches = useMemo(() => matchingLines(lines, search), [lines, search]);
  const match = matches.at(turn % matches.length) ?? -1;
  const from = Math.max(0, Math.min((place?.from ?? Infinity) - dropped, lines.length - PAGE_LINES));
  const later = lines.length - from - PAGE_LINES;
  const rows = useMemo(() => renderLines(lines, { from, dropped, match }, search), [lines, from, dropped, match, search]);
  const goTo = (at: number): void => setPlace({ from: dropped + at - PAGE_LINES / 2, line: dropped + at });
  const follow = (isOn: boolean): void => setPlace(isOn ? undefined : { from: dropped + from });
  useLayoutEffect(() => (match < 0 ? undefined : goTo(match)), [search, turn]);
  useLayoutEffect(() => {
    dialog.current?.showModal();
    if (isFull !== undefined) (isFull ? box : toggle).current?.focus();
  }, [isFull]);
  useLayoutEffect(() => scrollToPlace(box.current, place), [place ?? lines, isFull]);
  const onScroll = ({ currentTarget: pre }: { readonly currentTarget: HTMLElement }): void => {
    const isAtEnd = later <= 0 && pre.scrollHeight - pre.scrollTop - pre.clientHeight < END_PX;
    if (place === undefined ? !isAtEnd : isAtEnd && search === "") follow(isAtEnd);
  };
  const panel = (
    <div class="output">
      <div class="log-tools">
        <LogSearch
          search={search}
          at={matches.indexOf(match)}
          of={matches.length}
          find={(text, by) => setSearch([text, by && turn + by])}
        />
        {isLive ? (
          <label>
            <input type="checkbox" checked={place === undefined} onChange={() => follow(place !== undefined)} /> Follow
          </label>
        ) : null}
        {children}
        <button ref={toggle} type="button" class="plain" onClick={() => setFull(!isFull)}>
          {isFull ? "Exit full screen" : "Full screen"}
        </button>
      </div>
      <pre ref={box} tabIndex={0} role="group" aria-label={label} onScroll={onScroll}>
        {from > 0 ? tool(count(from, "earlier line"), () => goTo(from)) : null}
        {rows}
        {later > 0 ? tool(count(later, "later line"), () => goTo(from + PAGE_LINES)) : null}
      </pre>
      {from > 0 ? tool("Jump to the start", () => goTo(0)) : null}
      {later > 0 ? tool("Jump to the end", () => follow(true)) : null}
    </div>
  );
  if (!isFull) return panel;
  return (
    <dialog ref={dialog} class="full-log" aria-label={label} onClose={() => setFull(false)}>
      {panel}
    </dialog>
  );
}

function tool(text: string, press: () => void) {
  return (
    <button type="button" class="plain" onClick={press}>
      {text}
    </button>
  );
}

function scrollToPlace(pre: HTMLElement | null, place: LogPlace | undefined): void {
  const row = pre?.querySelector<HTMLElement>(`[data-line="${(place?.line ?? -1) + 1}"]`);
  if (pre && place === undefined) pre.scrollTop = pre.scrollHeight;
  else if (pre && row) pre.scrollTop = (row.querySelector("mark") ?? row).offsetTop - pre.clientHeight / 2;
}

/** `find` moves `by` that many matches, or to the first match if it is 0. */
type LogSearchProps = Readonly<{ search: string; at: number; of: number; find: (text: string, by: number) => void }>;

function LogSearch({ search, at, of, find }: LogSearchProps) {
  return (
    <>
      <input
        type="search"
        aria-label="Search the output"
        placeholder="Search the output"
        maxLength={200}
        value={search}
        onInput={({ currentTarget }) => find(currentTarget.value, 0)}
        onKeyDown={({ key, shiftKey }) => (key === "Enter" ? find(search, shiftKey ? -1 : 1) : undefined)}
      />
      {of > 1 ? [tool("Previous", () => find(search, -1)), tool("Next", () => find(search, 1))] : null}
      <span aria-live="polite">{search === "" ? "" : of === 0 ? "No match" : `${at + 1} of ${count(of, "line")}`}</span>
    </>
  );
}

/** Highlights a handler's errors and warnings, and dims the stack frames that aren't in its own code. */
function lineLook({ stream, text }: LogLine): string {
  if (stream !== "log") return stream;
  if (/^(error |Traceback )/.test(text)) return "failed";
  return text.startsWith("warn ") ? "warned" : /^ +(at|File) .*(node:|node_modules|site-packages)/.test(text) ? "soft" : "";
}

function renderLines(lines: readonly LogLine[], { from, dropped, match }: Record<"from" | "dropped" | "match", number>, search: string) {
  const page = lines.slice(from, from + PAGE_LINES);
  const spans = paintLines(page, search);
  return page.map((line, at) => (
    <span key={dropped + from + at} data-line={dropped + from + at + 1} class={lineLook(line)} aria-current={from + at === match}>
      {spans[at]?.map(({ text, look, isMatch }) => (isMatch ? <mark>{text}</mark> : look ? <span class={look}>{text}</span> : text))}
      {"\n"}
    </span>
  ));
}
