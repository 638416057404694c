// A plugin that blocks its member's main thread. It creates `file` just before, so that the trial knows when the fault began.

import { writeFileSync } from "node:fs";

export default {
  type: "block",
  run({ payload: { file, forMs } }: { payload: { file: string; forMs: number } }): void {
    writeFileSync(file, "");
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, forMs);
  },
};
