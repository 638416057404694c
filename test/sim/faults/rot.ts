// Damages one member's files of bodies and history again and again, whether it is up or down (H48). The others keep a copy.
// I87  No node ends for such damage (run.ts).
// I88  A read returns what the reference has, or is refused. In the end, every member has everything again (ending.ts).
// I89  What a member fetches after it has wiped an erasure doesn't have the erased text (repair.test.ts).

import { isDeepStrictEqual } from "node:util";
import { unlessMissing } from "../../../src/jobs/views/bodies.ts";
import type { SimStorage } from "../../support/simdisk.ts";
import type { SimNode } from "../node.ts";
import { demand } from "../oracle.ts";
import type { Reference } from "../reference.ts";
import { recurring, type FaultClass } from "./fault.ts";

export const rot: FaultClass = {
  name: "rot",
  // Only by name: with other losses, no copy may be left.
  chance: 0,
  draw: (world) => ({
    begin: (field) => {
      const victim = world.pick(field.nodes);
      recurring(field, world.between(300, 2_000), () => {
        const others = field.nodes.filter((node) => node !== victim && field.members.has(node.id));
        const what = others.length > 1 && others.every(isWhole) ? damageFile(world, victim) : undefined;
        if (what !== undefined) field.note(what, victim);
      });
    },
  }),
};

function isWhole({ assembled, damaged }: SimNode): boolean {
  return !damaged && assembled?.history.missing === 0 && assembled.history.bodies.durable.missing.length === 0;
}

/** Flips a bit in one of the files, cuts it or deletes it. Returns what it did, or undefined if there is no file. */
export function damageFile(world: { random(): number }, { storage }: { readonly storage: SimStorage }): string | undefined {
  const below = (count: number): number => Math.floor(world.random() * count);
  const files = [...storage.files].filter(([name, { length }]) => /^(?:bodies|history)\//.test(name) && length > 0);
  const [name, file] = files[below(files.length)] ?? [];
  if (name === undefined || file === undefined) return undefined;
  const [kind, at] = [["a flipped bit", "a flipped bit", "a cut file", "a deleted file"][below(4)], below(file.length)];
  if (kind === "a cut file") file.truncate(at);
  else if (kind === "a deleted file") storage.files.delete(name);
  else file.data[at] = (file.data[at] as number) ^ (1 << below(8));
  return `${kind} in the ${name.split("/", 1)[0]}`;
}

/** I88, for runs without erasures. */
export function readsAreTrue({ id, assembled }: SimNode, reference: Reference): void {
  if (assembled === undefined) return;
  const { history, replica } = assembled;
  for (const wanted of reference.allRecords.filter(({ ordinal }) => ordinal <= replica.state.lastOrdinal)) {
    const found = unlessMissing(() => history.record(wanted.ordinal));
    demand(found === "missing" || isDeepStrictEqual(found, wanted), "I88", `${id} returns another record ${wanted.ordinal}`);
  }
  for (const { from, to } of replica.state.segments.named()) {
    for (let place = from; place < to; place++) {
      const [found, wanted] = [history.bodies.body(place), reference.state.bodies.body(place)];
      if (found === undefined || wanted === undefined) continue;
      const isSame = Buffer.compare(found.definition, wanted.definition) === 0 && Buffer.compare(found.details, wanted.details) === 0;
      demand(isSame, "I88", `${id} returns another body for ${wanted.jobId}`);
    }
  }
}
