// Keeps a node from raising old data while a member still runs an older release, or holds the data for one (H14). The raise needs only a
// majority, and would shut that member out and end its way back. A member that is down can't hold it up, since it may never return.

import { PawlError } from "../../base/errors.ts";
import { limits } from "../../limits.ts";
import { reachesServedVersion } from "../../migrations/outdated-state.ts";
import type { System } from "../../system.ts";

type Stored = Parameters<typeof reachesServedVersion>;

export class OldDataGuard {
  private readonly system: System;
  private readonly exit: (error: PawlError) => void;
  private stored: Stored | undefined;
  private refusal: PawlError | undefined;

  constructor(system: System, exit: (error: PawlError) => void) {
    this.system = system;
    this.exit = exit;
  }

  /** Returns whether there is old data, so that the node must hear the other members before it votes. */
  opened(...[state, log]: Stored): boolean {
    this.stored = [state, log];
    return log.lastIndex > 0 && !reachesServedVersion(state, log);
  }

  get isOld(): boolean {
    return this.stored !== undefined && !reachesServedVersion(...this.stored);
  }

  /** While its own data is as old, this node leaves the cluster to that member. */
  metOlderMember(why: string): void {
    if (!this.isOld) return;
    this.refusal = new PawlError("config", why);
    this.exit(this.refusal);
  }

  /** Waits until no member is `unheard`, or until those that are count as down. Rejects if one is too old. */
  async awaitMembers(unheard: () => readonly string[]): Promise<void> {
    const { system } = this;
    const untilMs = system.monotonicMs() + limits.linkSilenceMaxMs;
    while (this.refusal === undefined && unheard().length > 0 && system.monotonicMs() < untilMs) {
      await new Promise<void>((resolve) => system.after(limits.heartbeatMs, resolve));
    }
    if (this.refusal !== undefined) throw this.refusal;
  }
}
