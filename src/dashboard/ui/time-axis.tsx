// Building blocks for timeline charts. Positions are set from script or as SVG attributes, because the CSP forbids inline styles.

import { signal } from "@preact/signals";
import type { ComponentChildren } from "preact";
import { useLayoutEffect, useRef } from "preact/hooks";
import { clock, date, offsetMinutes } from "../format/timestamps.ts";
import { nowMs } from "../app/live-stats.ts";
import { currentRoute, to } from "../app/router.ts";
import { spans, ticksOf, packLabels, type Scale, type SpanName, type Step } from "./time-scale.ts";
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

type BarsProps = {
  readonly steps: readonly Step[];
  readonly scale: Scale;
  /** A text summary for screen readers. */
  readonly told: string;
  /** The area before this time has no data and is hatched, since blank space would suggest that nothing failed. */
  readonly knownMs?: number;
  readonly children?: ComponentChildren;
};

export function Bars({ steps, scale, told, knownMs = 0, children }: BarsProps) {
  const now = positionOn(scale, nowMs.value);
  const max = Math.max(1, ...steps.map((step) => step.up + step.coming));
  const wide = WIDTH / steps.length;
  const height = (n: number): number => (n === 0 ? 0 : Math.max(2, (66 * n) / max));
  return (
    <svg class="time" viewBox={`0 0 ${WIDTH} 116`} height="116" preserveAspectRatio="none" role="img" aria-label={told}>
      {knownMs <= scale.fromMs ? null : (
        <>
          <pattern id="hatch" width="8" height="8" patternUnits="userSpaceOnUse">
            <path d="M0 8L8 0" />
          </pattern>
          <rect class="blank" y="20" width={percent(positionOn(scale, knownMs))} height="96" />
        </>
      )}
      {steps.map(({ up, bad, odd, coming }, i) => {
        const x = i * wide + wide * 0.1;
        const width = wide * 0.8;
        const below = Math.max(6, Math.min(16, 6 + bad + odd));
        return (
          <g key={i}>
            {coming === 0 ? null : <rect class="next" x={x} width={width} y={LINE - height(up + coming)} height={height(up + coming)} />}
            {up === 0 ? null : <rect class="past" x={x} width={width} y={LINE - height(up)} height={height(up)} />}
            {bad === 0 ? null : <rect class="bad" x={x} width={width} y={LINE + 12} height={below} />}
            {odd === 0 ? null : (
              <rect class="odd" x={x + (bad === 0 ? 0 : width / 2)} width={bad === 0 ? width : width / 2} y={LINE + 12} height={below} />
            )}
          </g>
        );
      })}
      <path class="rack ahead" d={teeth(now * WIDTH, WIDTH, wide)} />
      <path class="rack" d={teeth(0, now * WIDTH, wide)} />
      {children}
    </svg>
  );
}

/** Returns an SVG path that draws the axis as a sawtooth line, with one tooth per time step. */
function teeth(from: number, until: number, wide: number): string {
  const points = [`M${from.toFixed(1)} 96V94`];
  for (let x = Math.ceil(from / wide) * wide; x + wide <= until + 0.01; x += wide)
    points.push(`L${x.toFixed(1)} 94L${(x + wide).toFixed(1)} 87V94`);
  return `${points.join("")}L${until.toFixed(1)} 94V96z`;
}

export type ChartLabel = { readonly atMs: number; readonly state: string; readonly text: string; readonly address: string };

const LETTER_PX = 8.5;
/** The approximate width of a character relative to the chart. Used on the wall page, where text scales with the chart. */
const WALL_LETTER = 0.0088;
const LINES = 3;

/** Draws labels for failures under the axis. If they don't all fit, the first ones in the list take priority. */
export function ChartLabels({ said, scale }: { readonly said: readonly ChartLabel[]; readonly scale: Scale }) {
  const now = positionOn(scale, nowMs.value);
  const visible = said.filter(({ atMs }) => atMs >= scale.fromMs && atMs < scale.toMs);
  const letter = Math.max(LETTER_PX / chartPx.value, currentRoute.value.parts[0] === "wall" ? WALL_LETTER : 0);
  const placed = visible.map((each) => {
    const wide = letter * each.text.length + 0.01;
    const step = Math.floor((each.atMs - scale.fromMs) / scale.stepMs);
    // Labels must end before the "now" line, so they don't cross it.
    return { ...each, wide, from: Math.max(0, Math.min((step + 0.1) / scale.steps, now - wide)) };
  });
  const lines = packLabels(placed, LINES);
  return (
    <>
      {(lines.length === 0 ? [[]] : lines).map((line, i) => (
        <div key={i} class="said">
          {line.map(({ from, state, text, address }) => (
            <a key={address} class={state} href={address} style={{ left: percent(from) }}>
              {text}
            </a>
          ))}
        </div>
      ))}
    </>
  );
}
