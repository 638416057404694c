// Payload errors can quote a field, address or secret name. For stored payloads, this hides them from callers without jobs:payload.

import { PawlError } from "../../base/errors.ts";
import type { Rights } from "../../jobs/access.ts";

/** Returns other errors unchanged. `what` describes the rejected payload. */
export function withoutPayloadDetails(error: unknown, rights: Rights, namespace: string, what: string): unknown {
  if (!(error instanceof PawlError) || error.field?.startsWith("payload") !== true || rights.may("jobs:payload", namespace)) return error;
  return new PawlError(error.code, `payload: ${what}; you need jobs:payload in ${namespace} to see why`, { field: "payload" });
}
