// Chooses the lines that are looked at when waiting runs are counted. Usually that is all of them. But users decide how many lines there
// are, so beyond a limit one line stands for several of its group. Each group's total then stays exact, and the reasons are estimates.

import { limits } from "../../limits.ts";
import type { Line } from "./line.ts";

/** `runs` includes those of the lines that it stands for. */
export type LineSample = { readonly line: Line; runs: number };
type SampledGroup = { seen: number; standIn: LineSample };

export function sampleLines(lines: readonly Line[], groupOf: (line: Line) => object): LineSample[] {
  const { countedLinesMax: countedLines, countedLinesOfGroup } = limits;
  if (lines.length <= countedLines) return lines.map((line) => ({ line, runs: line.count }));
  const stride = Math.ceil((4 * lines.length) / countedLines);
  const samples: LineSample[] = [];
  const groups = new Map<object | undefined, SampledGroup>();
  let extrasLeft = countedLines / 2;
  for (const line of lines) {
    // Groups that come too late share one.
    const key = groups.size < countedLines / 2 || groups.has(groupOf(line)) ? groupOf(line) : undefined;
    const group = groups.get(key);
    const sample = { line, runs: line.count };
    if (group === undefined) groups.set(key, { seen: 1, standIn: sample });
    else if (group.seen++ % stride === 0) group.standIn = sample;
    else if (extrasLeft > 0 && (group.seen <= countedLinesOfGroup || isNotable(line, stride))) extrasLeft--;
    else {
      group.standIn.runs += line.count;
      continue;
    }
    samples.push(sample);
  }
  return samples;
}

/** A long backlog and a pause are what people look for. */
function isNotable({ count, shared }: Line, stride: number): boolean {
  return count > stride || (shared.queue.halt ?? shared.own?.halt) !== undefined;
}
