// V8 tuning for a standalone node (docs/decisions/0027). The flags are set only after startup, because they make V8 reject Node's built-in
// code cache. Setting them earlier delayed the first response by 20 to 30 ms.

import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { isSmallMachine } from "../base/machine.ts";

/** Lets the heap grow faster. Otherwise log entry buffers, which count toward the heap limit, would cause constant major GCs. */
export function letHeapGrow(): void {
  if (!isSmallMachine()) setFlagsFromString("--heap-growing-percent=200");
}

/**
 * Detaches a dummy buffer. Call this before a thread starts working. V8's optimized code assumes that no buffer is ever detached, and is
 * discarded the first time one is. Without this call, that would happen at the first checkpoint, under heavy load.
 */
export function expectDetachedBuffers(): void {
  new ArrayBuffer(1).transfer(0);
}

type Collect = (options: { readonly type: "major"; readonly execution: "sync"; readonly flavor: "regular" | "last-resort" }) => void;

/** How many times to try setting --expose-gc. The flag is process-wide, so the other thread may clear it before we use it. */
const EXPOSE_TRIES = 3;

/** Collects this thread's garbage. If it `shrinks` the heap, V8 releases all freed pages, and discards much of its compiled code. */
export function collectGarbage(shrinks = true): void {
  let collect: Collect | undefined;
  for (let tries = 0; collect === undefined && tries < EXPOSE_TRIES; tries++) {
    setFlagsFromString("--expose-gc");
    collect = runInNewContext("globalThis.gc") as Collect | undefined;
    setFlagsFromString("--no-expose-gc");
  }
  collect?.({ type: "major", execution: "sync", flavor: shrinks ? "last-resort" : "regular" });
}
