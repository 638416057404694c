// The interface through which the benchmark's application uses a scheduler, and the payloads that the application sends.

import { randomBytes } from "node:crypto";
import type { Tally } from "../tally.ts";
import type { OrderQueue } from "./orders.ts";

const PAYLOAD_BYTES = 300;
const FLEET_PAYLOAD_BYTES = 1_000;

/** No two payloads have the same `dueAtMs`, so it also identifies the job. */
export type PaddedPayload = { readonly dueAtMs: number; readonly text: string };

export interface Producer {
  /** Resolves when the job is durable. */
  enqueue(payload: PaddedPayload): Promise<unknown>;
  /** Uses the scheduler's bulk call. */
  enqueueMany(payloads: readonly PaddedPayload[]): Promise<unknown>;
}

export type FleetHandler = (payload: PaddedPayload) => Promise<unknown>;

export type Driver = {
  open(): Promise<Producer>;
  /** Handles jobs in this process until the returned function is called. */
  handle(tally: Pick<Tally, "note">): Promise<() => Promise<unknown>>;
  /** Starts one worker of a fleet, with its own connections. It runs until the process ends. */
  join(slots: number, run: FleetHandler): Promise<void>;
  orders?(): Promise<OrderQueue>;
};

export type PawlAccess = {
  readonly api: "library" | "client";
  /** The folder that contains the build of Pawl to measure. */
  readonly build: string;
  /** The leader comes first. */
  readonly servers: readonly string[];
  readonly token: string;
  readonly concurrency: number;
  readonly variant?: Variant | undefined;
  /** The file with the cluster's authority, if it uses TLS. */
  readonly caFile?: string | undefined;
};

/** Orders usually have a key, and no TLS. These have no key, a key and a label, a key and a delay, or a key and TLS. */
export const variants = ["plain", "label", "delay", "tls"] as const;
export type Variant = (typeof variants)[number];

/** Tells a producer or worker process what to connect to. */
export type SchedulerAccess = PawlAccess | { readonly peer: string; readonly at: string; readonly forLatency: boolean };

/** A monotonic clock that all processes on the machine share. */
export function machineMs(): number {
  return Number(process.hrtime.bigint()) / 1e6;
}

const ROOM = PAYLOAD_BYTES - '{"dueAtMs":,"text":""}'.length;
/** Random text. Each payload uses a different slice of it, so that no database gains much by compressing payloads. */
const NOISE = Buffer.from(crypto.getRandomValues(new Uint8Array(65_536))).toString("base64url");
let lastUs = 0;

export function nextPayload(): PaddedPayload {
  lastUs = Math.max(lastUs + 1, Math.floor(machineMs() * 1_000));
  const dueAtMs = lastUs / 1_000;
  const from = (lastUs * ROOM) % (NOISE.length - ROOM);
  return { dueAtMs, text: NOISE.slice(from, from + ROOM - String(dueAtMs).length) };
}

export function nextFleetPayload(): PaddedPayload {
  const { dueAtMs, text } = nextPayload();
  const length = text.length + FLEET_PAYLOAD_BYTES - PAYLOAD_BYTES;
  return {
    dueAtMs,
    text: randomBytes(Math.ceil((length * 3) / 4))
      .toString("base64url")
      .slice(0, length),
  };
}
