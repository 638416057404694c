// Owns: that the cluster knows what this node has for jobs that say what they need. It is replicated, since apply counts it at each start.
// - It is told once, and again when it has changed: by the next look, if the one before found no leader.

import type { KeyUse } from "../../jobs/command.ts";
import type { State } from "../../jobs/state.ts";
import { settingNames } from "../../jobs/tables/settings.ts";
import type { Change } from "../../jobs/views.ts";
import { limits } from "../../limits.ts";
import type { System } from "../../system.ts";
import type { CoreOptions } from "../port.ts";

/** A replica. */
type Teller = { readonly state: State; submit(change: Change, key: KeyUse | undefined, bytes: number, answer: () => void): void };

/** `teller`: undefined while a snapshot is taken up. */
export function keepOffer(system: System, { node, incarnation, offer }: CoreOptions, teller: () => Teller | "ended" | undefined): void {
  if (offer === undefined) return;
  const text = JSON.stringify(offer);
  const name = settingNames.offer(node);
  const later = (waitMs: number = limits.offerMs): void => void system.after(waitMs, look, "roughly");
  function look(): void {
    const found = teller();
    if (found === "ended") return;
    const isReady = found !== undefined && found.state.clusterId !== "" && found.state.version > 1;
    if (!isReady) return later();
    if (found.state.settings.get(name) === text) return later(limits.settledLookMs);
    // A boot counts for the tags that the node has now, which come with its session.
    if (offer?.bootId !== undefined && found.state.nodes.incarnationOf(node) !== incarnation) return later();
    found.submit({ kind: "set", name, value: offer, what: "worker.cpu" }, undefined, 0, () => later());
  }
  look();
}
