// Checks I96: a key filter never denies a key that the database has, whether or not anybody asks for it.

import type { Assembled } from "../../src/cluster/assemble.ts";
import { stateName } from "../../src/storage/state.ts";
import { textOf } from "./faults/damage.ts";
import type { SimNode } from "./node.ts";
import { demand } from "./oracle.ts";

/** Compares them with the rows now, and after each checkpoint. */
export function watchFilters(node: SimNode, { cold, store, log }: Assembled): void {
  const database = node.storage.store(stateName(log.stateNumber));
  // A filter is right to deny a row that damage made up, until the node itself stores that key.
  const isStray = (key: string): boolean => node.strayRows.has(key) && node.strayRows.get(key) === textOf(database.get(key) as Uint8Array);
  const compare = (): void => {
    const keys = database.keys().flatMap((key) => (key.startsWith("x/") && !isStray(key) ? key.slice(2) : []));
    for (const filter of cold.filters) {
      const denied = keys.find((key) => key.startsWith(filter.prefix) && !filter.mayHave(key));
      demand(denied === undefined || node.mustBeFound !== "no", "I96", `${node.id} has ${denied}, but its filter denies that`);
    }
  };
  compare();
  store.followers.add({ wrote: compare });
  store.followers.add({ wrote: () => (store.checkpointed?.number ?? 0) % 4 > 0 && writeBackFilters(node) });
}

/** Pawl never syncs these files, but the system does sooner or later. Otherwise hardly any simulated restart would find a filter. */
export function writeBackFilters({ storage }: SimNode): void {
  for (const [name, file] of storage.files) if (name.includes("/filters/")) file.synced = file.length;
}
