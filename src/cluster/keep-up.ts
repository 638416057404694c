// The part of a replica's turn that looks after its files: bodies, wipes, repairs, disk space and the age of the log.

import type { LeaderDesk } from "../dispatch/desk.ts";
import type { BodyKeeper } from "./bodies/keeper.ts";
import type { ReplicaParts } from "./parts.ts";

/** Only a leader has a `desk`. */
export function keepUp(parts: ReplicaParts, bodies: BodyKeeper, desk: LeaderDesk | undefined, nowMs: number): void {
  bodies.tick(nowMs);
  parts.wiper?.look();
  parts.repair?.look();
  parts.dropper?.look(nowMs);
  parts.reclaimer?.look(nowMs, desk);
  if (desk) bodies.erasing.tick(nowMs, desk);
  parts.logAge?.tick(nowMs, desk);
}
