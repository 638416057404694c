// Measures the processor time of a test and of everything that it starts. The kernel's own total for a child isn't enough: it lacks the
// processes that nobody waits for, such as the nodes on the manual's machines. Without Linux's /proc, the result is 0.
import { existsSync, readFileSync, readdirSync } from "node:fs";

const SAMPLE_EVERY_MS = 500;
const TICKS_PER_SECOND = 100;
const meters = new Set();

function processOf(pid) {
  try {
    const stat = readFileSync(`/proc/${pid}/stat`, "latin1");
    const fields = stat.slice(stat.lastIndexOf(")") + 2).split(" ");
    // User and system time, of the process and of the children that it has waited for.
    return [{ pid, parent: fields[1], ticks: fields.slice(11, 15).reduce((sum, ticks) => sum + Number(ticks), 0) }];
  } catch (error) {
    if (error.code === "ENOENT" || error.code === "ESRCH") return [];
    throw error;
  }
}

function sample() {
  const pids = readdirSync("/proc").filter((name) => /^\d+$/.test(name));
  const processes = pids.flatMap(processOf);
  const children = Map.groupBy(processes, ({ parent }) => parent);
  const ticksOf = (roots = []) => roots.reduce((sum, { pid, ticks }) => sum + ticks + ticksOf(children.get(pid)), 0);
  for (const meter of meters) {
    const ticks = ticksOf(processes.filter(({ pid }) => pid === meter.pid));
    // The sum falls when a process ends that nobody waits for.
    meter.totalTicks += Math.max(0, ticks - meter.lastTicks);
    meter.lastTicks = ticks;
  }
}

if (existsSync("/proc/self/stat")) setInterval(sample, SAMPLE_EVERY_MS).unref();

/** Returns a function that ends the measurement and returns the seconds. */
export function startMeter(pid) {
  const meter = { pid: String(pid), totalTicks: 0, lastTicks: 0 };
  meters.add(meter);
  return () => {
    meters.delete(meter);
    return meter.totalTicks / TICKS_PER_SECOND;
  };
}
