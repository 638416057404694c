// Derives a job's jitter delay from its id. It uses only integer arithmetic, so the state machine can compute it too. Stored due times
// depend on this formula, so it must never change (H14).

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
