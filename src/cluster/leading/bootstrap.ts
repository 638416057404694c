// Decides when a new cluster starts, and with which state version. Only a leader whose state is still empty uses this module.
// (F1) The leader waits a few seconds to hear from every member, then picks the newest version that they all support. Without the wait, a
//      member running an older Pawl might have to exit immediately (H14).
// - If the wait times out, the cluster starts anyway, since it has no data to lose. If a member joins later and is too old for the chosen
//   version, that member exits and asks for an upgrade.

import type { HousekeepingParts } from "../upkeep/housekeeping.ts";
import { limits } from "../../limits.ts";

export class Founding {
  private readonly parts: Pick<HousekeepingParts, "self" | "state" | "raft" | "capabilitiesOf" | "heldVersion">;
  private readonly untilMs: number;
  /** The state version that each member reported, kept even if the member disconnects. */
  private readonly heard = new Map<string, number>();

  constructor(parts: Founding["parts"], nowMs: number) {
    this.parts = parts;
    this.untilMs = nowMs + limits.foundersAwaitedMs;
  }

  /** Returns the cluster's initial version, or undefined while still waiting for a member. */
  version(nowMs: number): number | undefined {
    const { state, capabilitiesOf, heldVersion = state.versions.max } = this.parts;
    for (const id of this.others) {
      const version = capabilitiesOf(id)?.stateVersion;
      if (version !== undefined) this.heard.set(id, version);
    }
    if (this.silent.length > 0 && nowMs < this.untilMs) return undefined;
    return Math.min(heldVersion, ...this.others.flatMap((id) => this.heard.get(id) ?? []));
  }

  get silent(): string[] {
    return this.others.filter((id) => !this.heard.has(id));
  }

  private get others(): string[] {
    const { self, raft } = this.parts;
    const { voters, learners } = raft.membership().membership;
    return [...new Set([...voters.flat(), ...learners])].filter((id) => id !== self);
  }
}
