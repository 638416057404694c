// Faults of clocks: monotonic clocks that run up to a tenth too slow or too fast on every node, and wall clocks of a minority that
// step, or drift away, or were never right.

import { minority, recurring, target } from "./fault.ts";
import type { FaultClass, Field } from "./fault.ts";

export const clockRates: FaultClass = {
  name: "clock rate",
  chance: 0.35,
  draw: (world) => ({
    begin: (field) => {
      for (const node of field.nodes) node.rate = world.pick([0.9, 1.1, world.between(0.9, 1.1)]);
      field.note("clock rates");
    },
    end: (field) => {
      for (const node of field.nodes) node.rate = 1;
    },
  }),
};

/** Members that are repaired don't vote meanwhile, and the wrong clocks must not be a majority of those that do. */
function wrongMax(field: Field): number {
  const { nodes, members } = field;
  const absent = nodes.filter(({ id, damaged }) => members.has(id) && (damaged || !members.voters.includes(id))).length;
  return Math.min(minority(field), Math.floor(Math.max(0, field.votersMin - absent) / 2));
}

/** More often than a repair can begin. */
const CHECK_MS = 50;

function keepMinority(field: Field): void {
  for (const node of field.nodes.filter((each) => each.wallIsWrong).slice(wrongMax(field))) node.setWall(0, 0);
  if (field.storming) field.world.at(CHECK_MS, () => keepMinority(field));
}

export const clockSteps: FaultClass = {
  name: "clock step",
  chance: 0.35,
  draw: (world) => {
    const gapMs = world.between(1500, 6000);
    return {
      begin: (field) => {
        field.world.at(CHECK_MS, () => keepMinority(field));
        recurring(field, gapMs, () => {
          const node = target(field);
          const wrong = field.nodes.filter((each) => each !== node && each.wallIsWrong);
          if (wrong.length >= wrongMax(field)) return node.setWall(0, 0);
          const stepMs = world.pick([0, 500, -1500, 60_000, -60_000, 3_600_000, -3_600_000, 2.3e12]);
          node.setWall(stepMs, world.chance(0.3) ? world.between(-0.1, 0.1) : 0);
          field.note("clock step", node);
        });
      },
      end: (field) => {
        for (const node of field.nodes) node.setWall(0, 0);
      },
    };
  },
};
