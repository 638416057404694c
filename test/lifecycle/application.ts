// An application on a simulated cluster, which can be aged: its rows have been used before, and its leader restarts from a checkpoint.

import { join } from "node:path";
import { json } from "node:stream/consumers";
import { mock } from "node:test";
import type { Transport } from "../../src/client/transport.ts";
import type * as queryModule from "../../src/cluster/answers/queries.ts";
import type * as stateModule from "../../src/jobs/state.ts";
import type * as libraryModule from "../../src/library/index.ts";
import type { SimulatedCluster } from "../../src/testing/cluster.ts";
import type * as testing from "../../src/testing/test-pawl.ts";
import type * as wheelModule from "../../src/wheel/wheel.ts";
import type { Send } from "./api.ts";

const checkout = process.env["PAWL_TEST_CHECKOUT"] ?? join(import.meta.dirname, "..", "..");
export const fromCheckout = <Module>(path: string): Promise<Module> => import(join(checkout, "src", path));

export const library: typeof libraryModule = await fromCheckout("library/index.ts");
const { Stepper, testPawl } = await fromCheckout<typeof testing>("testing/test-pawl.ts");
const { State, lane, timerMemory } = await fromCheckout<typeof stateModule>("jobs/state.ts");
const { Wheel } = await fromCheckout<typeof wheelModule>("wheel/wheel.ts");
const { Queries } = await fromCheckout<typeof queryModule>("cluster/answers/queries.ts");
const { testingLimits } = await fromCheckout<{ testingLimits: object }>("limits/testing.ts");

const TABLE_ROWS = 128;
const OLD_JOBS = 8;
const old = library.defineJob("old", { run: () => undefined });

export async function inTurn<Item, Result>(items: readonly Item[], call: (item: Item, at: number) => Promise<Result>): Promise<Result[]> {
  const results: Result[] = [];
  for (const [at, item] of items.entries()) results.push(await call(item, at));
  return results;
}

export class Application {
  readonly pawl: testing.TestPawl;
  readonly warnings: string[] = [];
  private readonly stepper: testing.Stepper;

  private constructor(pawl: testing.TestPawl, stepper: testing.Stepper) {
    stepper.simulation["cluster"].stopsForKeep = true;
    this.pawl = pawl;
    this.stepper = stepper;
    Object.assign(stepper.link.options, { warn: (message: string) => this.warnings.push(message) });
  }

  static async start(jobs: readonly libraryModule.JobDefinition[], tags: readonly string[] = []): Promise<Application> {
    // Allocating tables of the usual size would take most of the time.
    const usual = { ...testingLimits };
    Object.assign(testingLimits, { steppedJobsMax: TABLE_ROWS });
    const starting = testPawl({ jobs: [], now: "2027-01-01T00:00:00Z", patience: "5m" });
    Object.assign(testingLimits, usual);
    const pawl = await starting;
    void pawl.work([...jobs, old], { tags });
    const step = mock.method(Stepper.prototype, "step");
    const advancing = pawl.advance();
    const stepper = step.mock.calls[0]?.this as testing.Stepper;
    mock.reset();
    await advancing;
    return new Application(pawl, stepper);
  }

  readonly send: Send = async <T>(method: string, path: string, body?: object) => {
    const request = { method, path: `/api/v1${path}`, headers: {}, body: body && JSON.stringify(body) };
    return (await json((await this.stepper.simulation.transport.send(request as never)).body)) as T;
  };

  get transport(): Transport {
    return this.stepper.simulation.transport;
  }

  get cluster(): SimulatedCluster {
    return this.stepper.simulation["cluster"];
  }

  /** The test clock of 0.5.0 doesn't stop for a `keep`, which takes the leader several turns. */
  async passMinutes(minutes: number): Promise<void> {
    for (let left = minutes; left > 0; left--) await this.pawl.advance("1m");
  }

  /** Runs what is due after each request of `call`, as a cluster does that is faster than its client. */
  async slowly<T>(call: () => Promise<T>): Promise<T> {
    const { transport } = this.stepper.link.options;
    const usual = { ...transport };
    transport.send = (request) => usual.send(request).finally(() => this.pawl.advance());
    return call().finally(() => Object.assign(transport, usual));
  }

  /** Fills the first rows with jobs that finish one by one, last row first, every `everyMs`. So a later job gets a lower row. */
  async occupyRows(everyMs: number): Promise<void> {
    for (let left = OLD_JOBS; left > 0; left--) await this.pawl.enqueue(old, undefined, { in: left * everyMs });
  }

  /** A new leader takes over, with only what a checkpoint stores. Workers keep their attempts. */
  restart(): void {
    const { clock } = this.stepper.simulation;
    const { cluster } = this;
    const [before, cold, history] = [cluster.state, cluster["cold"], cluster["history"]];
    const memory = timerMemory(before.capacity);
    const wheel = new Wheel(memory.items, memory.dueAtMs, memory.lanes, lane.count, 0);
    const state = new State(before.capacity, memory, wheel, cold);
    state.useBodies(before.bodies as never);
    state.historySink = history;
    for (const table of ["jobs", "live"] as const) {
      const { rows } = before[table];
      for (let page = 0; page * rows.pageRows < rows.rowCount(); page++) state[table].rows.restorePage(page, rows.copyPage(page));
    }
    state.restoreScalars(before.encodeScalars(), before.appliedIndex);
    for (const [prefix, restore] of state.held) {
      for (const key of cold.under(prefix)) restore(key.slice(prefix.length), cold.get(key) as Uint8Array);
    }
    while (wheel.advance(state.clockMs));
    Array.from(state.checkRows());
    Array.from(state.rebuild());
    Object.assign(cluster, { state, wheel, queries: new Queries(state, history, cold, clock.reading()) });
    for (const { session } of cluster["members"].values()) Object.assign(session, { state });
    cluster["watch"]();
    cluster["leadership"] = cluster["elected"]();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.pawl.close();
  }
}
