// Publishes this node's capacity to the state, where each start is checked against it. Polling covers changes and leaderless periods.

import type { KeyUse } from "../../jobs/command.ts";
import type { State } from "../../jobs/state.ts";
import { settingNames } from "../../jobs/tables/settings.ts";
import type { Change } from "../../jobs/views.ts";
import { limits } from "../../limits.ts";
import type { System } from "../../system.ts";
import type { CoreOptions } from "../port.ts";

type Teller = { readonly state: State; submit(change: Change, key: KeyUse | undefined, bytes: number, answer: () => void): void };

/** `teller` returns undefined while a snapshot is being installed. */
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
    // Wait for the node's new session, so at-boot jobs are matched against its current tags.
    if (offer?.bootId !== undefined && found.state.nodes.incarnationOf(node) !== incarnation) return later();
    found.submit({ kind: "set", name, value: offer, what: "worker.cpu" }, undefined, 0, () => later());
  }
  look();
}
