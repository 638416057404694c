// Compares a build's own `npm run capacity` with what was measured.

import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { PAYLOAD_BYTES } from "./plan.ts";

const DAY_SECONDS = 86_400;
const UNFINISHED_JOBS = 2_000;

type Sizes = { readonly diskMib: number; readonly memoryMib: number };

/** Returns the errors in percent, for a workload that runs jobs at this rate and keeps this many. */
export function capacityErrors(
  build: string,
  { jobs, perSecond }: { readonly jobs: number; readonly perSecond: number },
  measured: Sizes,
): { readonly disk: number; readonly memory: number } {
  const perDay = Math.round(perSecond * DAY_SECONDS);
  const workload = {
    jobs: UNFINISHED_JOBS,
    "runs-per-day": 0,
    "one-shots-per-day": perDay,
    "payload-bytes": PAYLOAD_BYTES,
    "retention-days": (jobs / perDay).toFixed(9),
  };
  const flags = Object.entries(workload).map(([name, value]) => `--${name}=${value}`);
  const printed = execFileSync(process.execPath, [join(build, "bench", "capacity.ts"), ...flags], { encoding: "utf8" });
  const errorOf = (name: string, mib: number): number => {
    const [, digits, unit] = new RegExp(`^${name} per node[ ≈]+([\\d,.]+) (MiB|GiB)`, "m").exec(printed) ?? [];
    if (digits === undefined) throw new Error(`can't find "${name} per node" in the capacity estimate:\n${printed}`);
    return 100 * Math.abs((Number(digits.replaceAll(",", "")) * (unit === "GiB" ? 1_024 : 1)) / mib - 1);
  };
  return { disk: errorOf("Disk", measured.diskMib), memory: errorOf("Memory", measured.memoryMib) };
}
