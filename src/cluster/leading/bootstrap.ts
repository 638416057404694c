// Owns: when a new cluster begins, and with which version of the state. Made by a leader whose state is blank, dropped once it has begun.
// (F1) It begins with the newest version that all members understand. Who has not been heard of is waited for, a few seconds: a member
//      that runs an older build, and is started with the others, would else have to end as soon as it hears of the cluster (H14).
// - Who is silent for longer holds up nobody. A cluster that begins has nothing yet that could be lost: a member that comes later, and
//   is older, ends and says that it must be upgraded.

import type { HousekeepingParts } from "../upkeep/housekeeping.ts";
import { limits } from "../../limits.ts";

export class Founding {
  private readonly parts: Pick<HousekeepingParts, "self" | "state" | "raft" | "capabilitiesOf">;
  private readonly untilMs: number;
  /** What members understand that were heard of, also if they are silent again. */
  private readonly heard = new Map<string, number>();

  constructor(parts: Founding["parts"], nowMs: number) {
    this.parts = parts;
    this.untilMs = nowMs + limits.foundersAwaitedMs;
  }

  /** The version that the cluster begins with; undefined while somebody is waited for. */
  version(nowMs: number): number | undefined {
    const { state, capabilitiesOf } = this.parts;
    for (const id of this.others) {
      const version = capabilitiesOf(id)?.stateVersion;
      if (version !== undefined) this.heard.set(id, version);
    }
    if (this.silent.length > 0 && nowMs < this.untilMs) return undefined;
    return Math.min(state.versions.max, ...this.others.flatMap((id) => this.heard.get(id) ?? []));
  }

  /** The members that have not been heard of. */
  get silent(): string[] {
    return this.others.filter((id) => !this.heard.has(id));
  }

  private get others(): string[] {
    const { self, raft } = this.parts;
    const { voters, learners } = raft.membership().membership;
    return [...new Set([...voters.flat(), ...learners])].filter((id) => id !== self);
  }
}
