// Client calls for erasures.

import type { Erased, EraseRequest, PendingErasure } from "../protocol/erasures.ts";
import type { ClientCall } from "./caller.ts";

const PATH = "/api/v1/erasures";

type Json = <T>(call: ClientCall) => Promise<T>;
export type EraseSelection = { readonly [Name in Exclude<keyof EraseRequest, "cursor">]?: EraseRequest[Name] | undefined };
/** `erasure_id` is that of the last page that had one. */
export type EraseOutcome = Pick<Erased, "erased" | "refused" | "erasure_id" | "wipe_id" | "left" | "warnings" | "dry_run">;

export type ErasureCalls = {
  /** Erases one finished job, or all that a selection matches. It is complete only if `refused`, `left` and `warnings` are empty. */
  start(selection: EraseSelection): Promise<EraseOutcome>;
  /** The erasures that some member has yet to wipe from its disk. */
  list(): Promise<PendingErasure[]>;
};

export function erasureCalls(json: Json): ErasureCalls {
  return { start: (selection) => eraseAll(json, selection), list: () => json({ method: "GET", path: PATH }) };
}

export async function eraseAll(json: Json, selection: EraseSelection): Promise<EraseOutcome> {
  const [erased, refused] = [new Set<string>(), new Map<string, Erased["refused"][number]>()];
  const [left, warnings] = [new Map<string, NonNullable<Erased["left"]>[number]>(), new Set<string>()];
  for (let cursor: string | undefined, id: number | null = null; ;) {
    const page: Erased = await json({ method: "POST", path: PATH, body: { ...selection, cursor }, change: true });
    for (const jobId of page.erased) {
      erased.add(jobId);
      refused.delete(jobId);
    }
    for (const each of page.refused) refused.set(each.job_id, each);
    id = page.erasure_id ?? id;
    for (const each of page.left ?? []) left.set(each.job_id, each);
    for (const each of page.warnings ?? []) warnings.add(each);
    cursor = page.cursor ?? undefined;
    if (cursor !== undefined) continue;
    const staying = [...left.values()].filter(({ job_id: jobId }) => !erased.has(jobId));
    const gaps = { ...(staying.length > 0 && { left: staying }), ...(warnings.size > 0 && { warnings: [...warnings] }) };
    const wipe = id === null && page.wipe_id !== undefined && { wipe_id: page.wipe_id };
    return {
      erased: [...erased],
      refused: [...refused.values()],
      erasure_id: id,
      ...wipe,
      ...gaps,
      ...(page.dry_run && { dry_run: true }),
    };
  }
}
