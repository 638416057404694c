// A refusal of a payload quotes parts of it, such as a field, an address or the name of a secret.
// If that payload is a stored one, only callers who may see payloads get those details.

import { PawlError } from "../../base/errors.ts";
import type { Rights } from "../../jobs/access.ts";

/** Any other error is returned as it is. `what` says which payload was refused. */
export function withoutPayloadDetails(error: unknown, rights: Rights, namespace: string, what: string): unknown {
  if (!(error instanceof PawlError) || error.field?.startsWith("payload") !== true || rights.may("jobs:payload", namespace)) return error;
  return new PawlError(error.code, `payload: ${what}; you need jobs:payload in ${namespace} to see why`, { field: "payload" });
}
