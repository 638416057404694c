// Owns: telling a job of another tool by the beginning of a text of JSON. Reading it is the business of import/documents/documents.ts, which is only loaded
// for that.

import { isObject } from "../../../base/values.ts";
import { parseText } from "../../../api/json.ts";
import { lenientText, utf8Bytes } from "../../../base/bytes.ts";
import { PawlError } from "../../../base/errors.ts";
import { isDkron } from "./dkron.ts";
import { foreignValue } from "./detect.ts";
import { JsonValues } from "../documents/json-values.ts";

/** Whether a text of JSON begins with a job of another tool; a long first object is told by its first field. */
export function isForeign(start: string): boolean {
  if (/^\[?\s*\{\s*"(?:apiVersion|kind)"\s*:/.test(start)) return true;
  const value = firstValue(start);
  return isObject(value) && !("job_type" in value) && (isDkron(value) || foreignValue(value) !== undefined);
}

/** Undefined where it is not whole, or broken, which is told of it later. */
function firstValue(start: string): unknown {
  try {
    const lines = lenientText(new JsonValues("").cut(utf8Bytes(start)));
    return lines.includes("\n") ? parseText(lines.slice(0, lines.indexOf("\n")), "") : undefined;
  } catch (error) {
    if (error instanceof PawlError) return undefined;
    throw error;
  }
}
