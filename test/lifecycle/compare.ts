// Plays a sequence on the model and on the scheduler, and reports where they first differ.

import assert from "node:assert/strict";
import { newModel, type Subject } from "./model.ts";
import { movesFrom, play, type MoveName } from "./moves.ts";
import { SimulatedJob } from "./simulated.ts";
import { differences, expectedViews } from "./views.ts";

export type Mismatch = { readonly sequence: readonly MoveName[]; readonly differences: readonly string[] };

/** Leaves out the moves that make no sense when their turn comes. Views aren't read for the first `known` moves, which saves time. */
export async function compare(subject: Subject, sequence: readonly MoveName[], known = 0): Promise<Mismatch | undefined> {
  const [model, job] = [newModel(subject), new SimulatedJob(subject)];
  const played: MoveName[] = [];
  await job.start();
  for (const name of sequence) {
    if (!movesFrom(model).includes(name)) continue;
    played.push(name);
    const reply = play(model, name);
    if (model.isUndecided) break;
    const effects = await job.play(name, model.writes, model.nowMs);
    const found = differences({ reply, ...expectedViews(model) }, { ...effects, ...(played.length > known && (await job.api.views())) });
    if (found.length > 0) return { sequence: played, differences: found };
  }
  return undefined;
}

/** Drops moves for as long as a mismatch remains. */
export async function shrink(subject: Subject, mismatch: Mismatch): Promise<Mismatch> {
  let smallest = mismatch;
  for (let at = smallest.sequence.length - 2; at >= 0; at--) {
    smallest = (await compare(subject, smallest.sequence.toSpliced(at, 1))) ?? smallest;
  }
  return smallest;
}

export async function assertAgreement(subject: Subject, sequence: readonly MoveName[], known = 0): Promise<void> {
  const mismatch = await compare(subject, sequence, known);
  const smallest = mismatch && (await shrink(subject, mismatch));
  if (smallest) assert.fail(`${JSON.stringify(subject)}, after ${smallest.sequence.join(", ")}: ${smallest.differences.join("; ")}`);
}
