// Before a later copy of a change is handled, an entry of its own stops the earlier copies (H56). They are therefore stopped even if this
// copy is refused, wherever that happens, and whatever it reads already shows all that they will ever do.

import { PawlError } from "../../base/errors.ts";
import type { Backend } from "../backend.ts";
import type { Route } from "../registry.ts";

export function superseding(row: Route, backend: Backend): Route {
  // The leader takes no other change while it distrusts its clock.
  if (!row.change || row.permission === "public" || row.path.includes("/cluster/clock/")) return row;
  const handleCopy: Route["handle"] = async (call) => {
    await backend.change({ kind: "supersede" }, { ...call.origin, key: undefined }).catch(ignoreUnrecorded);
    return row.handle(call);
  };
  return { ...row, handle: (call) => ((call.origin.call?.copy ?? 0) > 0 ? handleCopy(call) : row.handle(call)) };
}

/** A cluster that can't record the copy still takes the retry, as it always has. */
function ignoreUnrecorded(error: unknown): void {
  if (!(error instanceof PawlError) || error.code !== "capacity") throw error;
}
