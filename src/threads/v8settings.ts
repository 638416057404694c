// V8 tuning for a standalone node (docs/decisions/0027). The flags are set only after startup, because they make V8 reject Node's built-in
// code cache, which delayed the first response by 20 to 30 ms.

import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { isSmallMachine } from "../base/machine.ts";

/** Log entry buffers count toward the small heap's limit, and would otherwise trigger one major GC after another. */
export function letHeapGrow(): void {
  if (!isSmallMachine()) setFlagsFromString("--heap-growing-percent=200");
}

/**
 * Call this before a thread starts working. V8 optimizes on the assumption that no buffer is ever detached, and discards that code when one
 * is. That would otherwise happen at the first checkpoint, under heavy load.
 */
export function expectDetachedBuffers(): void {
  new ArrayBuffer(1).transfer(0);
}

type Collect = (options: { readonly type: "major"; readonly execution: "sync"; readonly flavor: "last-resort" }) => void;

/** --expose-gc is process-wide and both threads collect at the same time, so one may clear the flag before the other uses it. */
const EXPOSE_TRIES = 3;

/** Runs a "last-resort" collection in this thread. After any other kind, V8 keeps the pages that it has freed. */
export function collectGarbage(): void {
  let collect: Collect | undefined;
  for (let tries = 0; collect === undefined && tries < EXPOSE_TRIES; tries++) {
    setFlagsFromString("--expose-gc");
    collect = runInNewContext("globalThis.gc") as Collect | undefined;
    setFlagsFromString("--no-expose-gc");
  }
  collect?.({ type: "major", execution: "sync", flavor: "last-resort" });
}
