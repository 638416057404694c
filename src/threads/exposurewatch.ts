// Logs a daily warning for each way in which this node's secrets are exposed.

import type { Exposure } from "../config/exposure.ts";
import { limits } from "../limits.ts";
import type { System, Timer } from "../system.ts";

export class ExposureWatch {
  private timer: Timer | undefined;

  constructor(findExposures: () => readonly Exposure[], system: System, log: { warn(message: string): void }) {
    const report = (): void => {
      for (const { text } of findExposures()) log.warn(text);
      this.timer = system.after(limits.certificateCheckMs, report);
    };
    report();
  }

  stop(): void {
    this.timer?.cancel();
  }
}
