// Owns: how V8 is set in a process that is a node and nothing else, once it runs; docs/decisions/0027 says why.
// - Not before: with such a setting V8 refuses what Node's own build has compiled of Node, and the first answer came 20 to 30 ms later.

import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { isSmallMachine } from "../base/machine.ts";

/** Buffers that live as long as their entry count towards the heap, which is small: it would be marked for their sake, again and again. */
export function letHeapGrow(): void {
  if (!isSmallMachine()) setFlagsFromString("--heap-growing-percent=200");
}

/**
 * Call it before a thread starts to work. V8 compiles code on the assumption that no buffer is ever detached, and discards all of that code
 * when the first one is. That would happen with the first checkpoint, in the middle of the first heavy load.
 */
export function expectDetachedBuffers(): void {
  new ArrayBuffer(1).transfer(0);
}

type Collect = (options: { readonly type: "major"; readonly execution: "sync"; readonly flavor: "last-resort" }) => void;

/** The flag belongs to the process, and both threads collect at the same moments: the other one may clear it too early for this one. */
const EXPOSE_TRIES = 3;

/** Collects in this thread. After any other flavor of collection, V8 keeps the pages that it has freed. */
export function collectGarbage(): void {
  let collect: Collect | undefined;
  for (let tries = 0; collect === undefined && tries < EXPOSE_TRIES; tries++) {
    setFlagsFromString("--expose-gc");
    collect = runInNewContext("globalThis.gc") as Collect | undefined;
    setFlagsFromString("--no-expose-gc");
  }
  collect?.({ type: "major", execution: "sync", flavor: "last-resort" });
}
