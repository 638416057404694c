// The rows with real payloads and retries. Each keeps a fixed number of jobs under way, so the scheduler is fully loaded.

import { median } from "../works.ts";
import type { OrderSending, OrderWorkers } from "./orders.ts";
import type { Row, RowFigure } from "./rows.ts";
import type { RoundResult } from "./running.ts";

export const ORDER_WORKERS: OrderWorkers = { workers: 4, slots: 50 };
/** A round has to be long compared with the time that it takes to fill and drain the queue. */
const ROUND_TIMES = 3;

export const orderLoads = {
  "1kb": { records: 10, failures: 0, underWay: 200 },
  "30kb": { records: 320, failures: 0, underWay: 200 },
  retries: { records: 10, failures: 2, underWay: 1_000 },
} as const satisfies Record<string, OrderSending>;

export const orderRows: Readonly<Record<keyof typeof orderLoads, Row>> = {
  "1kb": orderRow("Records of 1 KB", orderLoads["1kb"]),
  "30kb": orderRow("Records of 30 KB", orderLoads["30kb"]),
  retries: orderRow("Records of 1 KB, failing twice", orderLoads.retries),
};

function orderRow(name: string, load: OrderSending): Row {
  return {
    purpose: "orders",
    orders: load,
    round: (application, { roundMs }) => application.order({ ...load, forMs: roundMs * ROUND_TIMES }),
    figures(results) {
      const figure = (what: string, unit: string, valueOf: (result: RoundResult) => number): RowFigure => {
        const rounds = results.map(valueOf);
        return { figure: `${name}, ${what}`, value: median(rounds), unit, better: "lower", rounds };
      };
      return [
        { ...figure("handled", "jobs/s", ({ handledPerSecond }) => handledPerSecond), better: "higher" },
        figure("servers' processor time", "µs a job", ({ perJobUs }) => Number(perJobUs?.servers)),
        figure("callers' and workers' processor time", "µs a job", ({ perJobUs }) => Number(perJobUs?.programs)),
      ];
    },
  };
}
