// Polls a list whose first page may be short or empty, and follows its cursor until there are enough items.

import { useEffect, useState } from "preact/hooks";
import { askPages, errorMessage } from "./api.ts";
import { abortableAfter, useQuery, type QueryResult } from "./use-query.ts";
import { refreshCount } from "./live-stats.ts";

/** Later pages are fetched again when the first one changes, and on `again`. `path` must include a query string. */
export function usePages<T>(path: string | undefined, wanted: number): QueryResult<T[]> {
  const first = useQuery<T[]>(path);
  const { body = [], next: cursor } = first;
  const [all, setAll] = useState<Partial<QueryResult<T[]>> & { readonly path: string }>();
  const [round, setRound] = useState(0);
  const isShort = path !== undefined && cursor !== undefined && body.length < wanted;
  useEffect(() => {
    if (!isShort) return undefined;
    return abortableAfter(0, (signal) => {
      askPages<T>(path, { cursor, most: wanted - body.length, signal }).then(
        (rest) => signal.aborted || setAll({ path, body: [...body, ...rest.body], next: rest.next }),
        (error: unknown) => signal.aborted || setAll({ path, error: errorMessage(error) }),
      );
    });
  }, [path, first.body, cursor, round, refreshCount.value]);
  const again = (): void => {
    first.again();
    setRound((previous) => previous + 1);
  };
  return isShort ? { ...first, body: undefined, ...(all?.path === path && all), again } : first;
}
