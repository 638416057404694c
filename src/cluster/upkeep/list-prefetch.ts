// Reads the rows of finished jobs shortly before expiry or a recount needs them, on every member. Otherwise apply would look each one up,
// and with random ids that makes LevelDB rewrite all finished jobs over and over.

import type { State } from "../../jobs/state.ts";
import { coldKeys } from "../../jobs/tables/cold.ts";
import { idsIn } from "../../jobs/tables/segments.ts";
import { limits } from "../../limits.ts";
import type { ColdPages } from "../answers/stores.ts";

/** The keys of the id lists among these rows, and of the finished jobs that they name. */
export function listedKeys(rows: readonly (readonly [string, Uint8Array])[]): string[] {
  return rows.flatMap(([key, list]) => (key.startsWith(coldKeys.idLists) ? [key, ...idsIn(list).map(coldKeys.ended)] : []));
}

/** Returns a function that stops it, and resolves once nothing is being read. */
export function prefetchListed(state: State, cold: ColdPages, failed: (error: unknown) => void): () => Promise<void> {
  let lastList: string | undefined;
  let reading = Promise.resolve();
  const read = async (): Promise<void> => {
    const range = { gt: lastList as string, lt: `${coldKeys.idLists}~`, limit: limits.prefetchLists };
    lastList = undefined;
    const lists = await cold.page(range);
    await cold.prefetch?.(listedKeys(lists));
  };
  state.onIdList = (list) => {
    if (lastList === undefined) reading = reading.then(read).catch((error: unknown) => state.onIdList && failed(error));
    lastList = list;
  };
  return () => {
    state.onIdList = undefined;
    return reading;
  };
}
