// The scenarios of the application benchmark, called rows after their place in the results table. For each row, all the schedulers being
// compared (the sides) start empty, warm up, and then take turns round by round.

import { type Figure, median } from "../works.ts";
import { FLEET, fleetRow, lightRow } from "./fleet-rows.ts";
import { ORDER_WORKERS, orderRows } from "./order-rows.ts";
import type { OrderSending } from "./orders.ts";
import type { Fleet } from "./program.ts";
import { type RoundResult, RunningApplication } from "./running.ts";
import type { ApplicationSide, Purpose } from "./sides.ts";

const CALLERS = 64;

export type ApplicationSizes = {
  readonly rounds: number;
  readonly roundMs: number;
  readonly warmUpMs: number;
  readonly backlog: number;
  /** If a scheduler would need longer than this to work through `backlog` jobs, it is given fewer jobs. */
  readonly backlogMs: number;
  readonly fleet: Fleet;
  readonly fleetPerSecond: number;
  /** The length of a fleet's round and of its warm-up, in multiples of `roundMs` and `warmUpMs`. */
  readonly fleetTimes: number;
};

export const fullApplication: ApplicationSizes = {
  rounds: 5,
  roundMs: 1_000,
  warmUpMs: 6_000,
  backlog: 100_000,
  backlogMs: 4_000,
  fleet: FLEET,
  fleetPerSecond: 1_157,
  fleetTimes: 4,
};
export const smokeApplication: ApplicationSizes = {
  rounds: 2,
  roundMs: 30,
  warmUpMs: 30,
  backlog: 100,
  backlogMs: 60_000,
  fleet: { ...FLEET, producers: 2, workers: 3 },
  fleetPerSecond: 500,
  fleetTimes: 4,
};

export type RowFigure = Omit<Figure, "of">;

export type Row = {
  readonly purpose?: Purpose;
  readonly orders?: OrderSending;
  round(application: RunningApplication, sizes: ApplicationSizes, previous: RoundResult): Promise<RoundResult>;
  figures(results: readonly RoundResult[], sizes: ApplicationSizes): RowFigure[];
};

export const applicationRows: Readonly<Record<string, Row>> = {
  fleet: fleetRow,
  light: lightRow,
  ...orderRows,
  idle: {
    purpose: "latency",
    round: (application, { roundMs }) => application.call({ callers: 1, forMs: roundMs, manner: "idle" }),
    figures: idleFigures,
  },
  one: {
    round: (application, { roundMs }) => application.call({ callers: 1, forMs: roundMs }),
    figures: (results) => [rate("B one caller, enqueued", results, "enqueuedPerSecond")],
  },
  many: {
    round: (application, { roundMs }) => application.call({ callers: CALLERS, forMs: roundMs }),
    figures: (results) => bothRates(`C ${CALLERS} callers`, results),
  },
  backlog: {
    round: (application, { backlog, backlogMs }, { handledPerSecond }) =>
      application.backlog(Math.min(backlog, Math.ceil((handledPerSecond * backlogMs) / 1_000))),
    figures: backlogFigures,
  },
  http: {
    round: (application, { roundMs }) => application.call({ callers: CALLERS, forMs: roundMs, manner: "http" }),
    figures: (results) => bothRates(`E ${CALLERS} plain HTTP callers`, results),
  },
};

function rate(figure: string, results: readonly RoundResult[], key: "enqueuedPerSecond" | "handledPerSecond"): RowFigure {
  const rounds = results.map((result) => result[key]);
  return { figure, value: median(rounds), unit: "jobs/s", better: "higher", rounds };
}

function bothRates(name: string, results: readonly RoundResult[]): RowFigure[] {
  return [rate(`${name}, enqueued`, results, "enqueuedPerSecond"), rate(`${name}, handled`, results, "handledPerSecond")];
}

/** A single round has too few jobs for a p99, so the p99 is computed over all rounds together. */
function idleFigures(results: readonly RoundResult[]): RowFigure[] {
  const name = "A idle, from enqueue to the handler";
  const rounds = results.map(({ delaysMs }) => median(delaysMs));
  const all = results.flatMap(({ delaysMs }) => delaysMs).toSorted((a, b) => a - b);
  return [
    { figure: `${name}, p50`, value: median(rounds), unit: "ms", better: "lower", rounds },
    { figure: `${name}, p99`, value: all[Math.floor(0.99 * all.length)] as number, unit: "ms", better: "lower" },
  ];
}

function backlogFigures(results: readonly RoundResult[], { backlog, backlogMs }: ApplicationSizes): RowFigure[] {
  const rounds = results.map(({ delaysMs }) => delaysMs.length);
  const figure = `D its size: ${backlog.toLocaleString("en")}, or what fits in ${backlogMs / 1_000} s`;
  return [
    rate("D backlog, handled", results, "handledPerSecond"),
    { figure, value: median(rounds), unit: "jobs", better: "higher", rounds },
  ];
}

/** V8 optimizes code only after thousands of calls, so the warm-up makes the same kind of call as the measurement, at full speed. */
async function warmUp(application: RunningApplication, row: Row, sizes: ApplicationSizes): Promise<RoundResult> {
  const { warmUpMs, roundMs } = sizes;
  if (row.purpose === "fleet") {
    for (const untilMs = performance.now() + warmUpMs * sizes.fleetTimes; ;) {
      const result = await application.arrive({ perSecond: sizes.fleetPerSecond, forMs: warmUpMs });
      if (performance.now() >= untilMs) return result;
    }
  }
  if (row.purpose === "latency") return application.call({ callers: 1, forMs: warmUpMs });
  if (row.orders !== undefined) return application.order({ ...row.orders, forMs: warmUpMs });
  const first = await application.call({ callers: CALLERS, forMs: roundMs / 2 });
  return row.round(application, { ...sizes, roundMs: warmUpMs, backlogMs: warmUpMs }, first);
}

/** V8 discards compiled code in a process that rests for long. If each side warmed up in one go, only the last would still be warm. */
const WARM_UP_PARTS = 3;

/** Measures one scenario on applications that are already connected. They take turns, and a different one goes first in each round. */
export async function inTurns(applications: readonly RunningApplication[], row: Row, sizes: ApplicationSizes): Promise<Figure[]> {
  const sides = applications.map((application) => ({ application, results: [] as RoundResult[] }));
  const part = { ...sizes, warmUpMs: sizes.warmUpMs / WARM_UP_PARTS };
  for (let round = 0; round < WARM_UP_PARTS + sizes.rounds; round++) {
    const first = round % sides.length;
    for (const { application, results } of [...sides.slice(first), ...sides.slice(0, first)]) {
      const previous = round < WARM_UP_PARTS ? undefined : results.at(-1);
      results.push(await (previous === undefined ? warmUp(application, row, part) : row.round(application, sizes, previous)));
      await application.settle();
    }
  }
  return sides.flatMap(({ application, results }) =>
    row.figures(results.slice(WARM_UP_PARTS), sizes).map((each) => ({ of: application.name, ...each })),
  );
}

export class ApplicationComparison {
  private starting: Promise<RunningApplication>[] = [];
  private stopped: Promise<unknown> = Promise.resolve();

  async run(sides: readonly ApplicationSide[], name: string, sizes: ApplicationSizes): Promise<Figure[]> {
    const row = applicationRows[name];
    if (row === undefined) throw new Error(`no row is called ${name}`);
    const able = sides.filter((side) => {
      if (row.purpose === "orders") return side.orderRows.includes(name);
      return row.purpose === "fleet" ? side.hasFleet : side.hasHttp || name !== "http";
    });
    // A fleet that polls would take processor time from the other sides' turns.
    const groups = Map.groupBy(able, ({ key, polls }) => (row.purpose === "fleet" && polls === true ? key : ""));
    const figures: Figure[] = [];
    for (const group of groups.values()) figures.push(...(await this.compare(group, row, sizes)));
    return figures;
  }

  private async compare(sides: readonly ApplicationSide[], row: Row, sizes: ApplicationSizes): Promise<Figure[]> {
    const { purpose = "throughput" } = row;
    try {
      for (const side of sides) {
        const starting = RunningApplication.start(side, purpose);
        this.starting.push(starting);
        const application = await starting;
        if (purpose === "orders") await application.connectOrders(ORDER_WORKERS);
        else await application.connect(purpose === "fleet" ? sizes.fleet : undefined);
      }
      return await inTurns(await Promise.all(this.starting), row, sizes);
    } finally {
      await this.stop();
    }
  }

  async stop(): Promise<void> {
    const stopping = this.starting.splice(0).map(async (each) => (await each.catch(() => undefined))?.stop());
    this.stopped = Promise.all([this.stopped, ...stopping]);
    await this.stopped;
  }
}
