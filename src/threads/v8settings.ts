// Owns: how V8 is set in a process that is a node and nothing else, once it runs; docs/decisions/0027 says why.
// - Not before: with such a setting V8 refuses what Node's own build has compiled of Node, and the first answer came 20 to 30 ms later.

import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { isSmallMachine } from "../base/machine.ts";

/** Buffers that live as long as their entry count towards the heap, which is small: it would be marked for their sake, again and again. */
export function letHeapGrow(): void {
  if (!isSmallMachine()) setFlagsFromString("--heap-growing-percent=200");
}

type Collect = (options: { readonly type: "major"; readonly execution: "sync" }) => void;

/** Of this thread. */
export function collectGarbage(): void {
  setFlagsFromString("--expose-gc");
  const collect = runInNewContext("globalThis.gc") as Collect | undefined;
  setFlagsFromString("--no-expose-gc");
  collect?.({ type: "major", execution: "sync" });
}
