// Prints two builds' figures side by side.

import { shown } from "../figure.ts";
import { median } from "../peers/works.ts";
import type { RoundFigures } from "./costs.ts";

/** Costs use the mean, because a compaction or a garbage collection counts even if it falls into only one round. */
export const averages = {
  mean: (values: readonly number[]): number => values.reduce((sum, value) => sum + value, 0) / values.length,
  median,
};

export function ratioTable(rounds: readonly (readonly RoundFigures[])[], average: keyof typeof averages): string {
  const lines = Object.keys(rounds[0]?.[0] ?? {}).map((name) => {
    const [own = [], other = []] = [0, 1].map((build) => rounds.map((round) => Number(round[build]?.[name])));
    const [ownValue, otherValue] = [averages[average](own), averages[average](other)];
    const each = own.map((value, at) => `${shown(value)}/${shown(Number(other[at]))}`).join("  ");
    return line(name, [shown(ownValue), shown(otherValue), (ownValue / otherValue).toFixed(2)], each);
  });
  return [line(average, ["this", "other", "ratio"], "each round"), ...lines].join("");
}

function line(name: string, cells: readonly string[], rest: string): string {
  return `  ${name.padEnd(26)}${cells.map((cell) => cell.padStart(9)).join("")}   ${rest}\n`;
}
