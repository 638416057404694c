// Gives a part of the program another wall clock, such as the time by which a node schedules.

import type { System } from "../system.ts";

/** Whenever `ownMs` returns undefined, the system's clock applies. */
export function withWallClock(system: System, ownMs: () => number | undefined): System {
  return {
    wallMs: () => ownMs() ?? system.wallMs(),
    monotonicMs: () => system.monotonicMs(),
    random: () => system.random(),
    after: (delayMs, run, when) => system.after(delayMs, run, when),
    soon: (run) => system.soon(run),
    ...(system.restedMs && { restedMs: system.restedMs.bind(system) }),
  };
}
