// A System that needs only web standards, for the parts of the job library that also run outside Node.js.

import type { System } from "../system.ts";

const TIMER_MAX_MS = 2 ** 31 - 1;
const pool = new Uint32Array(256);
let left = 0;

/** The source of randomness for job ids. Math.random() could repeat ids, as processes restored from one snapshot share its state. */
function secureRandom(): number {
  if (left === 0) left = crypto.getRandomValues(pool).length;
  return (pool[--left] as number) / 2 ** 32;
}

export const portableSystem: System = {
  wallMs: () => Date.now(),
  monotonicMs: () => performance.now(),
  random: secureRandom,
  after(delayMs, run) {
    const handle = setTimeout(run, Math.min(Math.max(0, Math.ceil(delayMs)), TIMER_MAX_MS));
    return { cancel: () => clearTimeout(handle) };
  },
  soon: (run) => queueMicrotask(run),
};
