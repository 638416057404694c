// Owns: what a peer is: a package that keeps jobs in a store, once as who submits and once as who handles, each in a process of its own.

import type { FleetHandler, Producer } from "./application/driver.ts";
import type { OrderQueue } from "./application/orders.ts";
import type { Facts } from "./side.ts";
import type { StoreKind } from "./stores.ts";
import type { Tally } from "./tally.ts";

export interface Caller extends Producer {
  submit(count: number, dueAtMs: (at: number) => number): Promise<void>;
  tick(count: number): Promise<void>;
  /** Jobs that are not done. */
  remaining(): Promise<number>;
  close(): Promise<void>;
}

export type Peer = {
  readonly facts: Facts;
  readonly store: StoreKind;
  /** How many processes handle jobs. */
  readonly processes: number;
  /** Makes what the peer needs in an empty store, and connects. `forLatency` chooses settings that trade throughput for latency. */
  open(at: string, forLatency?: boolean): Promise<Caller>;
  /** Handles jobs in this process until the function that it returns is called. */
  handle(at: string, tally: Pick<Tally, "note">, forLatency?: boolean): Promise<() => Promise<void>>;
  /** Starts one worker of a fleet, with its own connections. */
  join(at: string, slots: number, run: FleetHandler): Promise<void>;
  orders(at: string): Promise<OrderQueue>;
  /** Whether a retry's delay can be set in milliseconds. */
  readonly retriesQuickly: boolean;
};
