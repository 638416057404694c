// Reads this folder's tables: schedules from each tool's manual, with the next ten times that record.ts got from the tool itself.

import { readFileSync } from "node:fs";
import { join } from "node:path";

/** `times` are in UTC, after `from`. The list is empty if the tool rejected the schedule or never ran it. */
export type RecordedRow = { readonly text: string; readonly zone: string; readonly from: string; readonly times: readonly string[] };
export type RecordedTool = "cron" | "anacron" | "systemd" | "robfig" | "cronexpr";

export const TIMES_RECORDED = 10;

export function tablePath(tool: RecordedTool): string {
  return join(import.meta.dirname, `${tool}.txt`);
}

export function recordedRows(tool: RecordedTool): RecordedRow[] {
  const lines = readFileSync(tablePath(tool), "utf8")
    .split("\n")
    .filter((line) => line !== "" && !line.startsWith("#"));
  return lines.map((line) => {
    const [text = "", zone = "", from = "", times = ""] = line.split("|").map((part) => part.trim());
    return { text, zone, from, times: times.split(" ").filter((time) => time !== "") };
  });
}

/** "2027-01-04T03:00", with seconds if there are any. */
export function recordedTime(atMs: number): string {
  return new Date(atMs).toISOString().replace(/(?::00)?\.\d+Z$/, "");
}
