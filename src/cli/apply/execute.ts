// Executes a plan in waves. A wave is a group of steps that don't depend on each other. No progress is saved locally: after an
// interruption, the next plan finds the remaining work.
// A long chain has a wave for each link, so small waves share a request. A member nearly always keeps a request's order, and the cluster
// refuses a step that comes too early. Whatever was refused is then sent again, wave by wave.

import type { ApplyStepItem, Client } from "../../client/index.ts";
import { limits } from "../../limits.ts";
import type { ItemError } from "../../protocol/apply.ts";
import { createdJobs, waitsForDependents, upstreamsInFiles, type PlanInput, type FullPlan } from "./plan.ts";
import { batchesOf, sendInBatches, requestItem, wavesOf, type PlanEntry } from "./requests.ts";

export type FailedStep = { readonly item: PlanEntry; readonly error: ItemError };
type Wave = readonly PlanEntry[];
/** Waves that can share a request. */
type Stage = { readonly waves: readonly Wave[]; readonly stepOf: (item: PlanEntry) => ApplyStepItem };

/** Creates settings first and deletes them last. Deletes old jobs before creating new ones, so a renamed job never runs twice. */
function stagesOf({ wanted, left, atomic }: FullPlan, prunes: boolean): Stage[] {
  const isJob = ({ kind }: PlanEntry): boolean => kind === "job";
  const pruned = prunes ? left : [];
  const replaced = wanted.filter((item) => item.plan.action === "replace" && !atomic.has(item));
  const changed = wanted.filter((item) => isJob(item) && ["update", "adopt", "record"].includes(item.plan.action));
  const asPlanned: Stage["stepOf"] = (item) => {
    return { ...requestItem(item, item.plan.action === "replace"), fingerprint: item.plan.fingerprint };
  };
  const asNew: Stage["stepOf"] = (item) =>
    atomic.has(item) ? { ...asPlanned(item), atomic: true } : { ...requestItem(item, false), fingerprint: "" };
  const deletions = wavesOf([...replaced, ...pruned.filter(isJob)], ({ plan }) => plan.after ?? []).waves.toReversed();
  const creations = wavesOf(createdJobs(wanted), upstreamsInFiles).waves;
  return [
    ...[
      [wanted.filter((item) => !isJob(item))],
      [changed.filter((item) => !waitsForDependents(item))],
      ...joined(deletions, atomic),
      [changed.filter(waitsForDependents)],
    ].map((waves) => ({ waves, stepOf: asPlanned })),
    ...joined(creations, atomic).map((waves) => ({ waves, stepOf: asNew })),
    { waves: [pruned.filter((item) => !isJob(item))], stepOf: asPlanned },
  ];
}

/** Nothing follows a job that is replaced in one step, because a dependent that came too early would find the old one. */
function joined(waves: readonly Wave[], atomic: ReadonlySet<PlanEntry>): Wave[][] {
  const groups: Wave[][] = [];
  let room = 0;
  for (const wave of waves) {
    if (wave.length > room) {
      groups.push([]);
      room = limits.applyRequestItemsMax;
    }
    groups.at(-1)?.push(wave);
    room = wave.some((item) => atomic.has(item)) ? 0 : room - wave.length;
  }
  return groups;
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
  const send = async (part: Wave, stepOf: Stage["stepOf"]): Promise<FailedStep[]> => {
    if (isAborted) return [];
    const sent = part.map(stepOf);
    const isDeletion = ({ replace, atomic }: ApplyStepItem): boolean => replace === true && atomic !== true;
    for (const step of sent) if (isDeletion(step)) missing.add(step.name);
    const errors = new Map((await apply.steps(order.name, applyId, sent, order.adopts)).map(({ at, error }) => [at, error]));
    const refused: FailedStep[] = [];
    for (const [at, step] of sent.entries()) {
      const error = errors.get(at);
      const exists = isDeletion(step) ? error !== undefined && error.outcome !== "unknown" : error === undefined;
      if (exists && step.kind === "job") missing.delete(step.name);
      if (error === undefined) continue;
      refused.push({ item: part[at] as PlanEntry, error });
      isAborted ||= fatalCodes.includes(error.code);
    }
    advanced((steps += part.length - refused.length));
    return refused;
  };
  for (const { waves, stepOf } of stagesOf(plan, order.prunes)) {
    const left = new Set(waves.flat());
    for (const part of waves.length > 1 && failed.length === 0 ? batchesOf(waves.flat()) : []) {
      const refused = await send(part, stepOf);
      for (const item of part) left.delete(item);
      for (const { item } of refused) left.add(item);
      failed.push(...refused.filter(({ error }) => fatalCodes.includes(error.code)));
      if (refused.length > 0) break;
    }
    const isRepair = (item: PlanEntry): boolean => item.kind === "job" && missing.has(item.name) && stepOf(item).replace !== true;
    for (const wave of waves) {
      const items = wave.filter((item) => left.has(item) && (failed.length === 0 || isRepair(item)));
      await sendInBatches(items, async (part) => void failed.push(...(await send(part, stepOf))));
    }
  }
  return failed;
}
