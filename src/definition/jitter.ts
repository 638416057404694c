// Derives a job's jitter delay from its id. The formula uses only integer arithmetic, so it is safe to use in the state machine. It must
// never change, because stored due times depend on it (H14).

import { mix32 } from "../base/checksum.ts";
import type { WhenSpec } from "./spec.ts";

const SALT = 0x9e3779b9;

export function jitterOf(schedule: WhenSpec): number {
  return schedule.kind === "any" ? (schedule.jitterMs ?? 0) : 0;
}

/** The delay added to a job's scheduled times: between 0 and `jitterMs`, in whole seconds. */
export function delayOf(idHash: number, jitterMs: number): number {
  return (mix32(idHash + SALT) % (Math.floor(jitterMs / 1000) + 1)) * 1000;
}
