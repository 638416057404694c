// Loaded before a release's test file. It lets a test continue past a tolerated assertion, so that the assertions after it still count.

import assert from "node:assert/strict";
import { inspect } from "node:util";
import { isTolerated } from "./tolerated.ts";

for (const name of ["ok", "equal", "notEqual", "deepEqual", "match", "doesNotMatch", "throws", "rejects"] as const) {
  const original = assert[name] as (...args: unknown[]) => unknown;
  const pass = (error: unknown): void => {
    if (!isTolerated(inspect(error))) throw error;
  };
  Reflect.set(assert, name, (...args: unknown[]): unknown => {
    try {
      // Without a message, `ok` would quote this line.
      const result = original(...(name === "ok" ? [args[0], args[1] ?? "expected a truthy value"] : args));
      return result instanceof Promise ? result.catch(pass) : result;
    } catch (error) {
      return pass(error);
    }
  });
}
