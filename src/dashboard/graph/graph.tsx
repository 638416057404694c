// Shows a job's upstream and downstream jobs as a graph and as a complete list.

import { useEffect, useLayoutEffect, useMemo, useRef, useState } from "preact/hooks";
import { graphCaption, graphStatuses, combineStatuses, type GraphStatus } from "./job-states.ts";
import { estimateOf, isConsistent, jobTime, slowestOf, type Estimate, type JobTime } from "./estimates.ts";
import { BOX_HEIGHT, layOutGraph, type Box, type GraphLayout } from "./layout.ts";
import { nowMs } from "../app/live-stats.ts";
import { sidesFrom } from "./ranks.ts";
import { to } from "../app/router.ts";
import { useTimedJobs } from "../runs/fetch-durations.ts";
import type { Graph } from "../app/types.ts";
import { isSlow } from "../runs/usual-duration.ts";
import { count, duration } from "../../descriptions/humanize.ts";
import type { ComponentChildren } from "preact";
import { Time } from "../ui/timestamp.tsx";
import { Section, JobLink } from "../ui/page-layout.tsx";
import { State } from "../ui/status-badge.tsx";
import { MINUTE_MS } from "../../base/duration.ts";
import { nameOf } from "../app/job-names.ts";

type GraphProps = { readonly graph: Graph; readonly id: string };
type JobStates = ReadonlyMap<string, GraphStatus & { readonly time: JobTime | undefined }>;

/** The fallback for when the container has no measurable width. */
const DEFAULT_WIDTH_PX = 1_190;
const TIMES_EVERY_MS = 5_000;

const isWaiting = (status: GraphStatus | undefined): boolean => status?.state === "blocked" || status?.state === "waiting";

export function DependencyGraph({ graph, id }: GraphProps) {
  const box = useRef<HTMLDivElement>(null);
  const [wide, setWidth] = useState(0);
  const [chosen, choose] = useState<readonly string[]>();
  useLayoutEffect(() => {
    const look = (): void => setWidth(box.current?.clientWidth || DEFAULT_WIDTH_PX);
    look();
    addEventListener("resize", look);
    return () => removeEventListener("resize", look);
  }, []);
  // The layout depends only on the graph's shape, so status changes don't move anything.
  const shape = `${graph.nodes.map(({ job_id: each }) => each).join()} ${graph.edges.map(({ from, to: end }) => `${from}>${end}`).join()}`;
  const picture = useMemo(() => (wide === 0 ? undefined : layOutGraph(graph, id, wide)), [shape, id, wide]);
  const jobs = useTimedJobs(
    graph.nodes.map(({ job_id: each }) => each),
    TIMES_EVERY_MS,
  );
  const timed = [...graphStatuses(graph)].map(
    ([each, own]) => [each, { ...own, time: jobTime(each, jobs.get(each), nowMs.value) }] as const,
  );
  // A waiting job's duration would be that of the chain's previous run.
  const of: JobStates = new Map(timed.map(([each, own]) => [each, isWaiting(own) ? { ...own, time: undefined } : own]));
  const slowest = slowestOf(timed.flatMap(([, { time }]) => time ?? []));
  const estimate = useRef<Estimate | undefined>(undefined);
  if (isConsistent(graph, jobs)) estimate.current = estimateOf(graph, id, jobs, nowMs.value);
  // Name the slowest job only if the graph is complete. Otherwise an even slower job may have been left out.
  const isAllKnown = graph.more === 0 && jobs.size >= graph.nodes.length;
  return (
    <Section title="Dependencies" note={graphCaption(graph, of)}>
      <ChainTime estimate={estimate.current} slowest={isAllKnown ? slowest : undefined} />
      <div ref={box} class="chain">
        {picture === undefined ? null : <GraphSvg picture={picture} graph={graph} of={of} choose={choose} />}
      </div>
      {graph.more === 0 ? null : (
        <p class="soft">
          {count(graph.more, "job")} further along the chain {graph.more === 1 ? "is" : "are"} not shown.
        </p>
      )}
      <List graph={graph} id={id} of={of} chosen={chosen} choose={choose} />
    </Section>
  );
}

type Choosing = { readonly choose: (ids: readonly string[] | undefined) => void };

type GraphSvgProps = Choosing & { readonly picture: GraphLayout; readonly graph: Graph; readonly of: JobStates };

function GraphSvg({ picture, graph, of, choose }: GraphSvgProps) {
  const { boxes, ways, wide, high, boxWide } = picture;
  const holders = new Map(boxes.flatMap((each) => each.ids.map((id) => [id, each.ids[0]])));
  const open = new Map<string, { isOpen: boolean; on: string }>();
  for (const { from, to: end, met, on } of graph.edges) {
    const key = `${holders.get(from)} ${holders.get(end)}`;
    // An unmet edge isn't always pending, because `met` is reset once the edge has triggered a run. So also check that the downstream job
    // is waiting.
    const isPending = !met && isWaiting(of.get(end));
    open.set(key, { isOpen: isPending || open.get(key)?.isOpen === true, on });
  }
  return (
    <svg width={wide} height={high} viewBox={`0 0 ${wide} ${high}`} role="group" aria-label="Dependency graph">
      {ways.map(({ key, path, isOnWay, near: [x, y] }) => {
        const { isOpen = false, on = "" } = open.get(key) ?? {};
        return (
          <g key={key} class={`way${isOnWay ? " on" : ""}${isOpen ? " open" : ""}`} aria-hidden="true">
            <path d={path} />
            {on === "success" ? null : (
              <text x={x} y={y - 5}>
                {on === "failure" ? "fails" : "ends"}
              </text>
            )}
          </g>
        );
      })}
      {boxes.map((each) => (
        <foreignObject key={each.ids[0]} x={each.x} y={each.y} width={boxWide} height={BOX_HEIGHT}>
          <JobBox box={each} of={of} choose={choose} />
        </foreignObject>
      ))}
    </svg>
  );
}

function JobBox({ box: { ids, side, isFar }, of, choose }: Choosing & { readonly box: Box; readonly of: JobStates }) {
  const [id = ""] = ids;
  const own = ids.flatMap((each) => of.get(each) ?? []);
  const status = ids.length === 1 ? own[0] : combineStatuses(own);
  const look = `box ${status?.state ?? ""}`;
  // A collapsed box shows the name and duration of just one job. It picks a failed job if there is one, and otherwise the slowest.
  const hasFailed = status?.state === "failed" || status?.state === "unknown";
  const time = hasFailed ? own.find((each) => each.state === status.state)?.time : slowestOf(own.flatMap((each) => each.time ?? []));
  const state = (
    <span class="timed">
      {status === undefined ? null : <State {...status} />}
      {status?.word.includes(", ") && !isSlow(time?.ms, time?.usual) ? null : <Took time={time} />}
    </span>
  );
  if (side === "self")
    return (
      <p class={look} data-side={side} title={id} aria-current="true">
        <b>{nameOf(id)}</b>
        {state}
      </p>
    );
  if (ids.length === 1)
    return (
      <a class={look} data-side={side} href={to(["jobs", id])} title={`${nameOf(id)}: ${status?.word}`}>
        <b>{nameOf(id)}</b>
        {state}
      </a>
    );
  return (
    <button
      type="button"
      class={`${look} fold`}
      data-side={side}
      title={`${status?.word}. Show them in the list`}
      onClick={() => choose(ids)}
    >
      <span class="names">
        <b>{count(ids.length, isFar ? `${side === "before" ? "earlier" : "later"} job` : "job")}</b>
        {isFar ? null : <span class="soft">{time?.id ?? id}, …</span>}
      </span>
      {state}
    </button>
  );
}

function Took({ time }: { readonly time: JobTime | undefined }) {
  if (time === undefined) return null;
  const { id, ms, usual } = time;
  const title = usual && `${nameOf(id)} usually takes ${duration(usual.ms)}`;
  const isSlower = isSlow(ms, usual);
  return (
    <span class={isSlower ? "warned" : "soft"} title={title}>
      {isSlower ? "slow, " : ""}
      {duration(ms)}
    </span>
  );
}

const CONDITION_LABELS: Readonly<Record<string, string>> = { success: "succeeds", failure: "fails", completion: "ends" };
const TITLES = { before: "Upstream jobs", after: "Downstream jobs", beside: "Other jobs in the chain" } as const;

type ListProps = Choosing & GraphProps & { readonly of: JobStates; readonly chosen: readonly string[] | undefined };

/** Lists every job, for searching and for screen readers. */
function List({ graph, id, of, chosen, choose }: ListProps) {
  const [isOpen, open] = useState(false);
  const list = useRef<HTMLDetailsElement>(null);
  useEffect(() => {
    if (chosen === undefined) return;
    open(true);
    list.current?.querySelector<HTMLElement>("summary")?.focus();
  }, [chosen]);
  const sides = sidesFrom(graph, id);
  const shown = chosen === undefined ? graph.nodes : graph.nodes.filter(({ job_id: each }) => chosen.includes(each));
  const direct = new Map(graph.edges.flatMap(({ from, to: end, on }) => (from === id ? [[end, on]] : end === id ? [[from, on]] : [])));
  return (
    <details ref={list} class="commands" open={isOpen} onToggle={(event) => open(event.currentTarget.open)}>
      <summary>{chosen === undefined ? `All ${graph.nodes.length} as a list` : `${chosen[0]} and ${chosen.length - 1} more`}</summary>
      {chosen === undefined ? null : (
        <button type="button" class="link soft" onClick={() => choose(undefined)}>
          Show all {graph.nodes.length}
        </button>
      )}
      {!isOpen
        ? null
        : (["before", "after", "beside"] as const).map((side) => {
            const own = shown.filter(({ job_id: each }) => sides.get(each) === side);
            return own.length === 0 ? null : (
              <div key={side}>
                <h3 class="after">{TITLES[side]}</h3>
                <ul class="members">
                  {own.map(({ job_id: each }) => (
                    <li key={each}>
                      <JobLink id={each} />
                      <State {...(of.get(each) ?? { state: "scheduled" })} />
                      <Took time={of.get(each)?.time} />
                      {direct.has(each) ? (
                        <span class="soft">
                          when {side === "before" ? "it" : id} {CONDITION_LABELS[direct.get(each) ?? ""]}
                        </span>
                      ) : null}
                    </li>
                  ))}
                </ul>
              </div>
            );
          })}
    </details>
  );
}

type ChainTimeProps = { readonly estimate: Estimate | undefined; readonly slowest: JobTime | undefined };

function ChainTime({ estimate, slowest }: ChainTimeProps): ComponentChildren {
  return (
    <p class="chain-time">
      {estimate && <Finish estimate={estimate} />} {slowest && <Slowest time={slowest} />}
    </p>
  );
}

function Finish({ estimate: { id, atMs, isUnderWay, overdue } }: { readonly estimate: Estimate }): ComponentChildren {
  const at = <Time at={new Date(Math.ceil(atMs / MINUTE_MS) * MINUTE_MS).toISOString()} worded />;
  return (
    <>
      <b>
        {isUnderWay ? nameOf(id) : `The next run of ${nameOf(id)}`} should finish{" "}
        {atMs - nowMs.value < MINUTE_MS && !overdue ? "within a minute" : at}
        {overdue && " or later"}.
      </b>{" "}
      This is an estimate from the usual run times{overdue && `, but ${overdue} is already taking longer`}.
    </>
  );
}

function Slowest({ time: { id, ms, isRunning, usual } }: { readonly time: JobTime }): ComponentChildren {
  return (
    <>
      The slowest job is <a href={to(["jobs", id])}>{nameOf(id)}</a>: {duration(ms)} {isRunning ? "so far" : "last time"}
      {usual && <span class={isSlow(ms, usual) ? "warned" : ""}>, usually {duration(usual.ms)}</span>}.
    </>
  );
}
