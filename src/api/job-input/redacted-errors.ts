// Redacts errors about a stored payload for callers without jobs:payload. Such errors can quote a field, address or secret name.

import { PawlError } from "../../base/errors.ts";
import type { Rights } from "../../jobs/access.ts";

/** Redacts a payload error if the caller lacks jobs:payload. Other errors are unchanged. `what` describes the payload. */
export function withoutPayloadDetails(error: unknown, rights: Rights, namespace: string, what: string): unknown {
  if (!(error instanceof PawlError) || error.field?.startsWith("payload") !== true || rights.may("jobs:payload", namespace)) return error;
  return new PawlError(error.code, `payload: ${what}; you need jobs:payload in ${namespace} to see why`, { field: "payload" });
}
