// What the figures at one size predict for five times that size, and how the measured ones compare.

import { known, type Figure } from "../figure.ts";

export const GROWTH = 5;
const MILLION = 1_000_000;

function growsWithSize(figure: string): boolean {
  return /^(stored|join|first backup|second backup|restore)\b/.test(figure);
}

/** Data and copies grow with the jobs, and nothing else does. */
export function prediction(small: readonly Figure[]): Figure[] {
  return known(small.map((each) => ({ ...each, value: each.value * (growsWithSize(each.figure) ? GROWTH : 1) })));
}

export function comparison(small: readonly Figure[], large: readonly Figure[], furtherJobs: number): Figure[] {
  const valueIn = (figures: readonly Figure[], name: string): number => figures.find(({ figure }) => figure === name)?.value ?? Number.NaN;
  const ratio = (name: string, aim?: string): Figure => {
    const [figure, expected] = growsWithSize(name) ? [`${name} per job kept`, GROWTH] : [name, 1];
    return { figure, value: valueIn(large, name) / valueIn(small, name) / expected, unit: "times", aim };
  };
  const slope = (name: string, aim?: string): Figure => {
    const value = (Math.max(0, valueIn(large, name) - valueIn(small, name)) * MILLION) / furtherJobs;
    return { figure: `${name} per further million`, value, unit: "ms", aim };
  };
  const copies = ["join until it votes", "join until it has everything", "first backup", "second backup"];
  return known([
    ratio("processor time per new job", "<= 1.3"),
    ratio("wall time per new job"),
    ratio("written per new job", "<= 1.5"),
    slope("restart, processor time", "<= 100"),
    slope("restart, wall time"),
    ...copies.flatMap((name) => [ratio(`${name}, processor time`, "<= 1.2"), ratio(`${name}, wall time`)]),
    ratio("restore, processor time"),
    ratio("restore, wall time"),
  ]);
}
