// Client calls for erasures.

import { erasureLimits } from "../limits/erasure.ts";
import type { Erased, EraseRequest, PendingErasure } from "../protocol/erasures.ts";
import type { ClientCall } from "./caller.ts";

const PATH = "/api/v1/erasures";

type Json = <T>(call: ClientCall) => Promise<T>;
export type EraseSelection = { readonly [Name in Exclude<keyof EraseRequest, "cursor">]?: EraseRequest[Name] | undefined };
/** `erasure_id` is that of the last page that had one. */
export type EraseOutcome = Pick<Erased, "erased" | "refused" | "erasure_id" | "wipe_id" | "left" | "warnings" | "dry_run">;

/** Waits a while for a cancelled job's attempt or hook, and returns whether the erasure should try again. */
export type AwaitJob = (jobId: string) => Promise<boolean>;

export type ErasureCalls = {
  /** Erases one finished job, or all that a selection matches. It is complete only if `refused`, `left` and `warnings` are empty. */
  start(selection: EraseSelection, awaitJob?: AwaitJob): Promise<EraseOutcome>;
  /** The erasures that some member has yet to wipe from its disk. */
  list(): Promise<PendingErasure[]>;
};

export function erasureCalls(json: Json): ErasureCalls {
  return { start: (selection, awaitJob) => eraseAll(json, selection, awaitJob), list: () => json({ method: "GET", path: PATH }) };
}

export function runningIn({ refused }: Pick<EraseOutcome, "refused">): string | undefined {
  return refused.find(({ reason }) => reason === "still_running")?.job_id;
}

/** With `cancel`, it goes on until a pass finds nothing, because an attempt can add a job behind the pass that sees it end. */
export async function eraseAll(json: Json, selection: EraseSelection, awaitJob?: AwaitJob): Promise<EraseOutcome> {
  const erased = new Set<string>();
  for (let repeats = 0, id: number | null = null; ;) {
    const before = erased.size;
    const outcome = await erasePages(json, selection, erased, id);
    if (selection.cancel !== true || selection.dry_run === true) return outcome;
    const running = runningIn(outcome);
    const goesOn = running === undefined ? erased.size > before && repeats++ < erasureLimits.triesMax : await awaitJob?.(running);
    if (goesOn !== true) return outcome;
    id = outcome.erasure_id;
  }
}

async function erasePages(json: Json, selection: EraseSelection, erased: Set<string>, earlierId: number | null): Promise<EraseOutcome> {
  const refused = new Map<string, Erased["refused"][number]>();
  const [left, warnings] = [new Map<string, NonNullable<Erased["left"]>[number]>(), new Set<string>()];
  for (let cursor: string | undefined, id = earlierId; ;) {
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
