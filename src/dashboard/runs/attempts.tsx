// A timeline of an execution's attempts and its next retry. Only the attempts that this node still remembers are shown.

import { nowMs } from "../app/live-stats.ts";
import type { Execution } from "../app/types.ts";
import { duration } from "../../descriptions/humanize.ts";
import { tookMs } from "../jobs/last-run.ts";
import { State } from "../ui/status-badge.tsx";
import { Time } from "../ui/timestamp.tsx";

type Attempt = NonNullable<Execution["attempts"]>[number];
type Alike = [Attempt, ...Attempt[]];

export const WIDTH = 500;
const SHOWN_MAX = 50;

const stateOf = ({ status }: Attempt): string => (status === "retried" ? "failed" : status);

/** Whether an attempt has ended in a retry, and another has begun. A run that only slept has had one attempt, as people count them. */
export function wasRetried({ attempts = [], attempt: last }: Execution): boolean {
  return attempts.some(({ attempt, status }) => attempt < last && status !== "slept");
}

/** The API numbers every start of a handler. Here, an attempt keeps its number through its sleeps. */
export function attemptNumber({ attempts = [] }: Pick<Execution, "attempts">, start: number): number {
  return start - attempts.filter(({ attempt, status }) => attempt < start && status === "slept").length;
}

/** Groups consecutive attempts that ended alike. */
export function foldAttempts({ attempts = [] }: Pick<Execution, "attempts">): readonly Alike[] {
  const groups: Alike[] = [];
  for (const each of attempts.slice(-SHOWN_MAX)) {
    const last = groups.at(-1);
    const isNext = last !== undefined && last[0].attempt + last.length === each.attempt;
    if (isNext && stateOf(last[0]) === stateOf(each) && last[0].error === each.error) last.push(each);
    else groups.push([each]);
  }
  return groups;
}

/** `said` is an error that the page already shows. */
export function Attempts({ run, said }: { readonly run: Execution; readonly said?: string | null }) {
  const { next_attempt_at: next, end_time: end } = run;
  const groups = foldAttempts(run);
  if (groups[0] === undefined) return null;
  // Start the chart at the first attempt, not at the due time. In a backfill, the due time can be days earlier.
  const fromMs = Date.parse(groups[0][0].start_time);
  const endMs = end === null ? Math.max(nowMs.value, next === undefined ? 0 : Date.parse(next)) : Date.parse(end);
  const scale = WIDTH / Math.max(1, endMs - fromMs);
  const xOf = (at: string): number => Math.max(0, (Date.parse(at) - fromMs) * scale);
  return (
    <table class="tries">
      <thead>
        <tr>
          <th>State</th>
          <th class="num" aria-sort="ascending">
            Attempt
          </th>
          <th class="at">Started</th>
          <th>Timeline</th>
          <th>Took</th>
          <th class="at">Node</th>
          <th class="at">Error</th>
        </tr>
      </thead>
      <tbody>
        {groups.map((group) => (
          <Row key={group[0].attempt} run={run} group={group} said={said} xOf={xOf} scale={scale} />
        ))}
        {next === undefined ? null : (
          <tr>
            <td class="fit">
              <State state={run.detail === "sleeping" ? "scheduled" : "retrying"} word="Upcoming" />
            </td>
            <td class="fit num">{attemptNumber(run, run.attempt + 1)}</td>
            <td class="fit at">
              <Time at={next} seconds />
            </td>
            <td class="bars">
              <Bar x={xOf(next)} width={4} state="next" />
            </td>
            <td class="fit soft">
              <Time at={next} relative />
            </td>
            <td class="fit at" />
            <td class="fit at" />
          </tr>
        )}
      </tbody>
    </table>
  );
}

type RowProps = {
  readonly run: Execution;
  readonly group: Alike;
  readonly said: unknown;
  readonly xOf: (at: string) => number;
  readonly scale: number;
};

function Row({ run, group, said, xOf, scale }: RowProps) {
  const [each] = group;
  const msOf = (attempt: Attempt): number => tookMs(attempt, nowMs.value) ?? 0;
  const range = [Math.min, Math.max].map((pick) => duration(pick(...group.map(msOf))));
  const nodes = new Set(group.map(({ node_id: node }) => node));
  const state = stateOf(each);
  const numbers = [each, group.at(-1) ?? each].map(({ attempt }) => attemptNumber(run, attempt));
  return (
    <tr>
      <td class="fit">
        <State state={state} {...(state === "slept" && { word: "Went to sleep" })} />
      </td>
      <td class="fit num">{[...new Set(numbers)].join("–")}</td>
      <td class="fit at">
        <Time at={each.start_time} seconds />
      </td>
      <td class="bars">
        <div class="overlaid">
          {group.map((one) => (
            <Bar key={one.attempt} x={xOf(one.start_time)} width={msOf(one) * scale} state={state} />
          ))}
        </div>
      </td>
      <td class="fit">{[...new Set(range)].join("–")}</td>
      <td class="fit at">{nodes.size > 2 ? `${nodes.size} nodes` : [...nodes].join(", ")}</td>
      <td class="cut at" title={each.error ?? undefined}>
        {each.error && each.error === said ? <span class="soft">As above</span> : each.error}
      </td>
    </tr>
  );
}

export function Bar({ x, width, state }: { readonly x: number; readonly width: number; readonly state: string }) {
  const left = Math.min(x, WIDTH - 3);
  return (
    <svg viewBox={`0 0 ${WIDTH} 14`} height="14" preserveAspectRatio="none" aria-hidden="true">
      <rect class="ground" y="9" width={WIDTH} height="1" />
      <rect class={`bar-${state}`} x={left} y="4" width={Math.max(3, Math.min(width, WIDTH - left))} height="6" />
    </svg>
  );
}
