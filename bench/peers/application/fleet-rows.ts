// The benchmark's main workload: jobs arrive at random moments from many producers, and many small workers run them. Unlike in the other
// rows, each process has one job at a time to send or report, so little can be batched.

import { median } from "../works.ts";
import type { Fleet } from "./program.ts";
import type { Row, RowFigure } from "./rows.ts";
import type { Cost, RoundResult } from "./running.ts";

export const FLEET: Fleet = { producers: 20, workers: 100, slots: 10, handlerMs: 20 };
const LIGHT_PER_SECOND = 100;

const callNames = { requests: "HTTP exchanges", messages: "messages between threads", entries: "log entries" } as const;

export const fleetRow: Row = {
  purpose: "fleet",
  round(application, { fleetPerSecond, roundMs, fleetTimes }, { handledPerSecond }) {
    // A scheduler that falls far behind gets shorter rounds, which favors it.
    const share = Math.min(1, (2 * handledPerSecond) / fleetPerSecond);
    return application.arrive({ perSecond: fleetPerSecond, forMs: share * roundMs * fleetTimes });
  },
  figures: (results, { fleetPerSecond }) => fleetFigures(`Fleet at ${fleetPerSecond.toLocaleString("en")} jobs/s`, results),
};

export const lightRow: Row = {
  purpose: "fleet",
  round: (application, { roundMs, fleetTimes }) => application.arrive({ perSecond: LIGHT_PER_SECOND, forMs: roundMs * fleetTimes }),
  figures: (results) => fleetFigures(`Fleet at ${LIGHT_PER_SECOND} jobs/s`, results),
};

function fleetFigures(name: string, results: readonly RoundResult[]): RowFigure[] {
  const figure = (what: string, unit: string, valueOf: (result: RoundResult) => number): RowFigure => {
    const rounds = results.map(valueOf);
    return { figure: `${name}, ${what}`, value: median(rounds), unit, better: "lower", rounds };
  };
  const perJob = (what: string, unit: string, valueOf: (cost: Cost) => number): RowFigure =>
    figure(what, unit, ({ cost, delaysMs }) => valueOf(cost as Cost) / delaysMs.length);
  const calls = (Object.keys(callNames) as (keyof typeof callNames)[]).filter((key) => results[0]?.cost?.[key] !== undefined);
  return [
    figure("from enqueue to the handler, p50", "ms", ({ delaysMs }) => percentile(delaysMs, 0.5)),
    figure("from enqueue to the handler, p95", "ms", ({ delaysMs }) => percentile(delaysMs, 0.95)),
    { ...figure("handled, until the last is stored", "jobs/s", ({ handledPerSecond }) => handledPerSecond), better: "higher" },
    perJob("servers' processor time", "µs a job", ({ serverSeconds }) => 1e6 * serverSeconds),
    perJob("with producers and workers", "µs a job", ({ serverSeconds, programSeconds }) => 1e6 * (serverSeconds + programSeconds)),
    figure("servers' private memory", "MiB", ({ memoryMib }) => Number(memoryMib?.servers)),
    figure("producers' and workers' memory", "MiB", ({ memoryMib }) => Number(memoryMib?.programs)),
    ...calls.map((key) => perJob(callNames[key], "a job", (cost) => cost[key] as number)),
  ];
}

function percentile(values: readonly number[], share: number): number {
  return values.toSorted((a, b) => a - b)[Math.floor(share * values.length)] as number;
}
