// Executes a plan in waves. A wave is a group of steps that don't depend on each other. No progress is saved locally: after an
// interruption, the next plan finds the remaining work.

import type { ApplyStepItem, Client } from "../../client/index.ts";
import type { ItemError } from "../../protocol/apply.ts";
import { createdJobs, waitsForDependents, upstreamsInFiles, type PlanInput, type FullPlan } from "./plan.ts";
import { sendInBatches, requestItem, wavesOf, type PlanEntry } from "./requests.ts";

export type FailedStep = { readonly item: PlanEntry; readonly error: ItemError };
type Wave = { readonly items: readonly PlanEntry[]; readonly stepOf: (item: PlanEntry) => ApplyStepItem };

/** Creates settings first and deletes them last. Deletes old jobs before creating new ones, so a renamed job never runs twice. */
function stepWaves({ wanted, left, atomic }: FullPlan, prunes: boolean): Wave[] {
  const isJob = ({ kind }: PlanEntry): boolean => kind === "job";
  const pruned = prunes ? left : [];
  const replaced = wanted.filter((item) => item.plan.action === "replace" && !atomic.has(item));
  const changed = wanted.filter((item) => isJob(item) && ["update", "adopt", "record"].includes(item.plan.action));
  const asPlanned: Wave["stepOf"] = (item) => {
    return { ...requestItem(item, item.plan.action === "replace"), fingerprint: item.plan.fingerprint };
  };
  const asNew: Wave["stepOf"] = (item) =>
    atomic.has(item) ? { ...asPlanned(item), atomic: true } : { ...requestItem(item, false), fingerprint: "" };
  const deletions = wavesOf([...replaced, ...pruned.filter(isJob)], ({ plan }) => plan.after ?? []).waves.toReversed();
  return [
    ...[
      wanted.filter((item) => !isJob(item)),
      changed.filter((item) => !waitsForDependents(item)),
      ...deletions,
      changed.filter(waitsForDependents),
    ].map((items) => ({ items, stepOf: asPlanned })),
    ...wavesOf(createdJobs(wanted), upstreamsInFiles).waves.map((items) => ({ items, stepOf: asNew })),
    { items: pruned.filter((item) => !isJob(item)), stepOf: asPlanned },
  ];
}

const fatalCodes: readonly string[] = ["superseded", "unauthorized", "no_quorum", "unavailable", "timeout", "disk_full"];

export type StepWatch = {
  advanced(steps: number): void;
  /** Jobs whose replacement is unfinished: the old job may have been deleted, and the new job isn't confirmed yet. */
  readonly missing: Set<string>;
};

/** Returns the steps that failed. After a failure, the only steps that still run are those that finish replacing a job. */
export async function executePlan(
  { apply }: Client,
  order: PlanInput,
  plan: FullPlan,
  applyId: number,
  { advanced, missing }: StepWatch,
): Promise<FailedStep[]> {
  const failed: FailedStep[] = [];
  let [steps, isAborted] = [0, false];
  for (const { items, stepOf } of stepWaves(plan, order.prunes)) {
    const isRepair = (item: PlanEntry): boolean => item.kind === "job" && missing.has(item.name) && stepOf(item).replace !== true;
    await sendInBatches(failed.length === 0 ? items : items.filter(isRepair), async (part) => {
      if (isAborted) return;
      const sent = part.map(stepOf);
      const isDeletion = ({ replace, atomic }: ApplyStepItem): boolean => replace === true && atomic !== true;
      for (const step of sent) if (isDeletion(step)) missing.add(step.name);
      const errors = new Map((await apply.steps(order.name, applyId, sent, order.adopts)).map(({ at, error }) => [at, error]));
      for (const [at, step] of sent.entries()) {
        const error = errors.get(at);
        const exists = isDeletion(step) ? error !== undefined && error.outcome !== "unknown" : error === undefined;
        if (exists && step.kind === "job") missing.delete(step.name);
        if (error === undefined) continue;
        failed.push({ item: part[at] as PlanEntry, error });
        isAborted ||= fatalCodes.includes(error.code);
      }
      advanced((steps += part.length));
    });
  }
  return failed;
}
