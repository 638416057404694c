// Building blocks for timeline charts. Positions are set from script or as SVG attributes, because the CSP forbids inline styles.

import { signal } from "@preact/signals";
import type { ComponentChildren } from "preact";
import { useLayoutEffect, useRef } from "preact/hooks";
import { clock, date, moment, offsetMinutes } from "../format/timestamps.ts";
import { nowMs } from "../app/live-stats.ts";
import { currentRoute, to } from "../app/router.ts";
import { spans, ticksOf, type Scale, type SpanName, type Step } from "./time-scale.ts";
import { zone } from "../app/preferences.ts";
import { DAY_MS } from "../../base/duration.ts";

const WIDTH = 1000;
const LINE = 86;
/** The widths of the "now" marker and of an hour label, as fractions of the chart. */
const FLAG = 0.08;
const HOUR = 0.045;
/** Below this chart width, each label needs a larger share of the chart. */
const ROOMY_PX = 1200;
/** The initial position of "now" on a narrow screen, as a fraction of its width. */
const NOW_POSITION = 0.36;

/** The chart's rendered width, which may exceed the screen's. */
const chartPx = signal(WIDTH);

export function spanName(fallback: SpanName): SpanName {
  const chosen = currentRoute.value.query.get("span");
  return chosen !== null && Object.hasOwn(spans, chosen) ? (chosen as SpanName) : fallback;
}

function Spans({ names, chosen }: { readonly names: readonly SpanName[]; readonly chosen: SpanName }) {
  const { parts, query } = currentRoute.value;
  return (
    <p class="span" role="group" aria-label="Time range">
      {names.map((name) => (
        <a key={name} href={to(parts, { ...Object.fromEntries(query), span: name })} aria-current={name === chosen ? "true" : undefined}>
          {spans[name].label}
        </a>
      ))}
    </p>
  );
}

export function positionOn({ fromMs, toMs }: Scale, atMs: number): number {
  return Math.min(1, Math.max(0, (atMs - fromMs) / (toMs - fromMs)));
}

export const percent = (part: number): string => `${(100 * part).toFixed(2)}%`;

type TimeChartProps = {
  readonly label: string;
  readonly scale: Scale;
  readonly names: readonly SpanName[];
  readonly chosen: SpanName;
  readonly legend: ComponentChildren;
  readonly children: ComponentChildren;
};

export function TimeChart({ label, scale, names, chosen, legend, children }: TimeChartProps) {
  const now = positionOn(scale, nowMs.value);
  const offsetMs = offsetMinutes(nowMs.value, zone.value) * 60_000;
  const view = useRef<HTMLDivElement>(null);
  const latest = useRef(now);
  latest.current = now;
  // If the chart is wider than the screen, scroll "now" into view.
  useLayoutEffect(() => {
    const { current } = view;
    if (current === null) return undefined;
    let shownPx: number | undefined;
    const showNow = (): void => {
      // Phones fire resize events while scrolling, so ignore those that don't change the width.
      if (current.clientWidth === shownPx) return;
      shownPx = current.clientWidth;
      chartPx.value = current.scrollWidth || WIDTH;
      current.scrollLeft = latest.current * current.scrollWidth - NOW_POSITION * shownPx;
    };
    showNow();
    addEventListener("resize", showNow);
    return () => removeEventListener("resize", showNow);
  }, [chosen]);
  const crowding = Math.max(1, ROOMY_PX / chartPx.value);
  const hasRoom = (at: number): boolean => at + HOUR * crowding < now || (at > now + FLAG * crowding && at < 1 - HOUR * crowding);
  return (
    <figure class="ribbon">
      <header>
        <p class="key">{legend}</p>
        <Spans names={names} chosen={chosen} />
      </header>
      <div ref={view} class="window" tabIndex={0} role="group" aria-label={label}>
        <div class="plane" style={{ "--now": now.toFixed(4) }}>
          <div class="hours" aria-hidden="true">
            {ticksOf(scale, offsetMs).map((tickMs) => (
              <span key={tickMs} style={{ left: percent(positionOn(scale, tickMs)) }}>
                {hasRoom(positionOn(scale, tickMs)) ? (scale.tickMs >= DAY_MS ? date : clock)(tickMs, zone.value) : ""}
              </span>
            ))}
          </div>
          {children}
          <div class="now">
            <b>{clock(nowMs.value, zone.value, true)}</b>
          </div>
        </div>
      </div>
    </figure>
  );
}

export type BarNote = { readonly atMs: number; readonly text: string };

const NOTES_MAX = 10;

type BarsProps = {
  readonly steps: readonly Step[];
  readonly scale: Scale;
  /** A text summary for screen readers. */
  readonly told: string;
  /** The area before this time has no data and is hatched, since blank space would suggest that nothing failed. */
  readonly knownMs?: number;
  /** Describes a bar's height, for the label at the top and for tooltips. */
  readonly top?: (height: number) => string;
  /** Extra lines for the tooltips. */
  readonly notes?: readonly BarNote[];
  readonly openMs?: number;
  readonly onOpen?: ((atMs: number) => void) | undefined;
};

function tooltip({ up, bad, odd, coming }: Step, atMs: number, { scale, top, notes = [] }: BarsProps): string {
  const texts = new Set(notes.filter((note) => note.atMs >= atMs && note.atMs < atMs + scale.stepMs).map(({ text }) => text));
  const figures = [up && top?.(up), coming && top && `${top(coming)} expected`, bad && `${bad} failed`, odd && `${odd} unknown or missed`];
  return [moment(atMs, nowMs.value, zone.value), ...figures.filter(Boolean), ...[...texts].slice(0, NOTES_MAX)].join("\n");
}

export function Bars(props: BarsProps) {
  const { steps, scale, told, knownMs = 0, top, openMs, onOpen } = props;
  const max = Math.max(...steps.map((step) => step.up + step.coming));
  const wide = WIDTH / steps.length;
  const height = (n: number): number => (n === 0 ? 0 : Math.max(2, (66 * n) / max));
  return (
    <div class="plot">
      {top === undefined || max === 0 ? null : (
        <p class="maximum">
          <span>{top(max)}</span>
        </p>
      )}
      <svg class="time" viewBox={`0 0 ${WIDTH} 116`} height="116" preserveAspectRatio="none" role="img" aria-label={told}>
        {knownMs <= scale.fromMs ? null : (
          <>
            <pattern id="hatch" width="8" height="8" patternUnits="userSpaceOnUse">
              <path d="M0 8L8 0" />
            </pattern>
            <rect class="blank" y="20" width={percent(positionOn(scale, knownMs))} height="96" />
          </>
        )}
        <path class="rack" d={teeth(steps.length)} />
        {steps.map((step, i) => {
          const { up, bad, odd, coming } = step;
          if (up + bad + odd + coming === 0) return null;
          const atMs = scale.fromMs + i * scale.stepMs;
          const open = onOpen && up + bad + odd > 0 ? () => onOpen(atMs) : undefined;
          const x = i * wide + wide * 0.1;
          const width = wide * 0.8;
          const below = Math.max(6, Math.min(16, 6 + bad + odd));
          return (
            <g key={i}>
              <title>{tooltip(step, atMs, props)}</title>
              {coming === 0 ? null : <rect class="next" x={x} width={width} y={LINE - height(up + coming)} height={height(up + coming)} />}
              {up === 0 ? null : <rect class="past" x={x} width={width} y={LINE - height(up)} height={height(up)} />}
              {bad === 0 ? null : <rect class="bad" x={x} width={width} y={LINE + 12} height={below} />}
              {odd === 0 ? null : (
                <rect class="odd" x={x + (bad === 0 ? 0 : width / 2)} width={bad === 0 ? width : width / 2} y={LINE + 12} height={below} />
              )}
              <rect
                class={atMs === openMs ? "hit open" : open && "hit"}
                fill="transparent"
                x={i * wide}
                width={wide}
                height="100%"
                onClick={open}
              />
            </g>
          );
        })}
      </svg>
    </div>
  );
}

/** Returns an SVG path that draws the axis as a sawtooth line, with one tooth per time step. */
function teeth(count: number): string {
  return `M0 96V94${`l${WIDTH / count} -5v5`.repeat(count)}V96z`;
}
