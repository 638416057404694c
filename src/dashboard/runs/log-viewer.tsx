// Shows numbered lines of output, with search, follow and full screen. Only one page of lines is rendered, but search covers them all.

import type { ComponentChildren } from "preact";
import { useLayoutEffect, useMemo, useRef, useState } from "preact/hooks";
import { count } from "../../descriptions/humanize.ts";
import { foreignLines, isErrorLine, matchingLines, paintLines, type LogLine } from "./log-lines.ts";

const PAGE_LINES = 1_000;
const END_PX = 24;

/** `children` go in the toolbar. `dropped` lines came before `lines`. If the attempt `hasFailed`, the viewer opens at its error. */
type ViewerProps = Readonly<{
  lines: readonly LogLine[];
  dropped: number;
  label: string;
  isLive: boolean;
  hasFailed: boolean;
  children: ComponentChildren;
}>;
/** The page's first line, and a line to scroll to. Both count dropped lines too. A viewer without a place follows the end. */
type LogPlace = { readonly from: number; readonly line?: number };

export function LogViewer({ lines, dropped, label, isLive, hasFailed, children }: ViewerProps) {
  const [[search, turn], setSearch] = useState<[string, number]>(["", 0]);
  const [place, setPlace] = useState<LogPlace>();
  const [isFull, setFull] = useState<boolean>();
  const [dialog, box, toggle] = [useRef<HTMLDialogElement>(null), useRef<HTMLPreElement>(null), useRef<HTMLButtonElement>(null)];
  const matches = useMemo(() => matchingLines(lines, search), [lines, search]);
  const match = matches.at(turn % matches.length) ?? -1;
  const from = Math.max(0, Math.min((place?.from ?? Infinity) - dropped, lines.length - PAGE_LINES));
  const later = lines.length - from - PAGE_LINES;
  const [isFolded, setFolded] = useState(true);
  const unfold = isFolded && search === "" ? () => setFolded(false) : undefined;
  const rows = useMemo(() => renderLines(lines, { from, dropped, match }, search, unfold), [lines, from, dropped, match, search, isFolded]);
  const goTo = (at: number): void => setPlace({ from: dropped + at - PAGE_LINES / 2, line: dropped + at });
  const follow = (isOn: boolean): void => setPlace(isOn ? undefined : { from: dropped + from });
  useLayoutEffect(() => (match < 0 ? undefined : goTo(match)), [search, turn]);
  useLayoutEffect(() => {
    dialog.current?.showModal();
    if (isFull !== undefined) (isFull ? box : toggle).current?.focus();
  }, [isFull]);
  useLayoutEffect(() => scrollToPlace(box.current, place, hasFailed), [place ?? lines, isFull, hasFailed]);
  const onScroll = ({ currentTarget: pre }: { readonly currentTarget: HTMLElement }): void => {
    const isAtEnd = later <= 0 && Math.abs(restingTop(pre, hasFailed) - pre.scrollTop) < END_PX;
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

/** Where a viewer without a place rests: at the end, unless that would hide the start of the last error. */
function restingTop(pre: HTMLElement, hasFailed: boolean): number {
  const error = hasFailed ? [...pre.querySelectorAll<HTMLElement>("[data-line].failed")].at(-1) : undefined;
  return Math.max(0, Math.min(pre.scrollHeight - pre.clientHeight, (error?.offsetTop ?? Infinity) - END_PX / 3));
}

function scrollToPlace(pre: HTMLElement | null, place: LogPlace | undefined, hasFailed: boolean): void {
  const row = pre?.querySelector<HTMLElement>(`[data-line="${(place?.line ?? -1) + 1}"]`);
  if (pre && place === undefined) pre.scrollTop = restingTop(pre, hasFailed);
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

/** Highlights a handler's errors and warnings. */
function lineLook(line: LogLine): string {
  if (line.stream !== "log") return line.stream;
  return isErrorLine(line) ? "failed" : line.text.startsWith("warn ") ? "warned" : "";
}

type PageOfLines = Record<"from" | "dropped" | "match", number>;

/** With `unfold`, stack frames that aren't the handler's own are replaced by a button that calls it. */
function renderLines(lines: readonly LogLine[], { from, dropped, match }: PageOfLines, search: string, unfold?: () => void) {
  const page = lines.slice(from, from + PAGE_LINES);
  const [spans, foreign] = [paintLines(page, search), foreignLines(page)];
  return page.map((line, at) => {
    const number = dropped + from + at + 1;
    if (unfold && foreign[at] && foreign[at - 1]) return null;
    if (unfold && foreign[at] && foreign[at + 1]) {
      const end = foreign.indexOf(false, at);
      return (
        <span key={number} data-line={number} class="frames">
          {tool(`${(end < 0 ? page.length : end) - at} lines in libraries`, unfold)}
        </span>
      );
    }
    return (
      <span key={number} data-line={number} class={foreign[at] ? "soft" : lineLook(line)} aria-current={from + at === match}>
        {spans[at]?.map(({ text, look, isMatch }) => (isMatch ? <mark>{text}</mark> : look ? <span class={look}>{text}</span> : text))}
        {"\n"}
      </span>
    );
  });
}
