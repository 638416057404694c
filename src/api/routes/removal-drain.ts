// Drains a member before its removal, and waits for its runs. Once removed, it can't report them, so they would start again elsewhere.
// The wait outlives its request, and a retry joins it.

import { ignoreErrors } from "../../base/fallbacks.ts";
import { PawlError } from "../../base/errors.ts";
import { pause } from "../../base/pause.ts";
import { settingNames } from "../../jobs/tables/settings.ts";
import type { ChangeOrigin, NodeView } from "../../jobs/views.ts";
import { limits } from "../../limits.ts";
import type { System } from "../../system.ts";
import type { Backend } from "../backend.ts";
import { read } from "../reading.ts";
import type { RemovalLoss } from "./forced-removal.ts";

export type RemovalRequest = { readonly id: string; readonly force: boolean; readonly graceMs: number; readonly origin: ChangeOrigin };

const REASON = "it is being removed";
/** Draining the leader starts an election, and a wait of an hour may see others. */
const duringElection = ignoreErrors("no_quorum", "not_leader", "unavailable", "timeout", "overloaded");

export class RemovalDrains {
  private readonly backend: Backend;
  private readonly system: System;
  private readonly waits = new Map<string, { graceMs: number; readonly done: Promise<RemovalLoss> }>();
  private readonly closing = new AbortController();

  constructor(backend: Backend, system: System) {
    this.backend = backend;
    this.system = system;
  }

  /** Calls `remove` once the member's runs have ended, or the grace is over. A later call can shorten the grace. */
  before(removal: RemovalRequest, remove: () => Promise<RemovalLoss>): Promise<RemovalLoss> {
    const { id, graceMs } = removal;
    const wait = this.waits.get(id) ?? { graceMs, done: this.drained(removal, remove).finally(() => this.waits.delete(id)) };
    wait.graceMs = Math.min(wait.graceMs, graceMs);
    this.waits.set(id, wait);
    return wait.done;
  }

  /** A member's drain outlasts its removal, and would keep a new member of that name idle. */
  async undo(id: string, origin: ChangeOrigin): Promise<void> {
    if ((await this.node(id))?.halt?.reason === REASON) await this.setDrain(id, undefined, origin);
  }

  close(): void {
    this.closing.abort();
  }

  private async drained({ id, force, origin }: RemovalRequest, remove: () => Promise<RemovalLoss>): Promise<RemovalLoss> {
    const { members } = (await read(this.backend, "itself", { kind: "cluster" }, "stale")).answer.cluster;
    const node = members.some((member) => member.id === id && member.healthy) ? await this.node(id) : undefined;
    if (node === undefined || node.state === "down") return remove();
    this.backend.cluster.checkRemoval(members, id, force);
    const nowMs = this.system.wallMs();
    if (node.halt === undefined) await this.setDrain(id, { reason: REASON, by: origin.principal, atMs: nowMs }, origin);
    // A retry on another member counts from the same moment.
    await this.waitForRuns(id, node.halt?.reason === REASON ? nowMs - node.halt.atMs : 0);
    return remove().catch(async (error: unknown) => {
      if (error instanceof PawlError && error.outcome === "rejected") await this.undo(id, origin).catch(duringElection);
      throw error;
    });
  }

  private async waitForRuns(id: string, waitedMs: number): Promise<void> {
    const sinceMs = this.system.monotonicMs() - waitedMs;
    while (this.system.monotonicMs() - sinceMs < (this.waits.get(id)?.graceMs ?? 0)) {
      const node = await this.node(id).then((found) => found ?? { running: 0, halt: {} }, duringElection);
      if (node?.running === 0) return;
      if (node && node.halt === undefined) throw new PawlError("conflict", `${id} was resumed meanwhile, so it stays a member`);
      await pause(this.system, limits.memberPollMs, this.closing.signal);
      if (this.closing.signal.aborted)
        throw new PawlError("unavailable", "this node is stopping; try another node", { outcome: "unknown" });
    }
  }

  private async node(id: string): Promise<NodeView | undefined> {
    return (await read(this.backend, "itself", { kind: "nodes" })).answer.nodes.find(({ nodeId }) => nodeId === id);
  }

  private async setDrain(id: string, value: object | undefined, origin: ChangeOrigin): Promise<void> {
    await this.backend.change({ kind: "set", name: settingNames.nodeHalt(id), value, what: "drain" }, { ...origin, key: undefined });
  }
}
