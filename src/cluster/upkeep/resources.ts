// Publishes this node's capacity, which the state machine checks before starting a run. The node rechecks its capacity periodically, so
// that changes are published and failed writes are retried.

import { supports } from "../../base/state-versions.ts";
import type { KeyUse } from "../../jobs/command.ts";
import type { State } from "../../jobs/state.ts";
import { settingNames } from "../../jobs/tables/settings.ts";
import type { Change } from "../../jobs/views.ts";
import { limits } from "../../limits.ts";
import { isOutdated } from "../../migrations/outdated-state.ts";
import type { System, Timer } from "../../system.ts";
import type { CoreOptions } from "../port.ts";

type ReplicaView = { readonly state: State; submit(change: Change, key: KeyUse | undefined, bytes: number, answer: () => void): void };

/**
 * Keeps this node's published capacity up to date. Returns a function that publishes it at once, and can set which job types the node
 * can't run right now. `getReplica` returns undefined while a snapshot is being installed.
 */
export function keepOffer(
  system: System,
  { node, incarnation, offer }: CoreOptions,
  getReplica: () => ReplicaView | "ended" | undefined,
): (withdrawn?: readonly string[]) => void {
  if (offer === undefined) return () => undefined;
  const name = settingNames.offer(node);
  let withdrawn: readonly string[] = [];
  /** Undefined while a write is under way. */
  let timer: Timer | undefined;
  const pollLater = (waitMs: number = limits.offerMs): void => void (timer = system.after(waitMs, poll, "roughly"));
  function poll(): void {
    timer = undefined;
    const replica = getReplica();
    if (replica === "ended") return;
    const isReady = replica !== undefined && replica.state.clusterId !== "" && !isOutdated(replica.state);
    if (!isReady) return pollLater();
    const known = supports(replica.state, "shellUsers") ? offer : { ...offer, shellUser: undefined };
    const value = withdrawn.length > 0 ? { ...known, withdrawn } : known;
    if (replica.state.settings.get(name) === JSON.stringify(value)) return pollLater(limits.settledLookMs);
    // Wait for the node's new session, so that at-boot jobs are matched against the node's current tags.
    if (offer?.bootId !== undefined && replica.state.nodes.incarnationOf(node) !== incarnation) return pollLater();
    replica.submit({ kind: "set", name, value, what: "worker.cpu" }, undefined, 0, () => pollLater());
  }
  poll();
  return (types = withdrawn) => {
    withdrawn = types;
    timer?.cancel();
    if (timer !== undefined) poll();
  };
}

/** Whether the cluster still lists a job type that only an earlier process of this node could run. */
export function hasInheritedTypes({ nodes }: State, { node, offer }: CoreOptions): boolean {
  return nodes.find(node)?.offer?.types?.some((type) => offer?.types?.includes(type) === false) === true;
}
