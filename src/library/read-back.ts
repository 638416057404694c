// Checks that a schema gives the handler the same from a payload's JSON as from the payload. One that accepts anything in some place lets
// a Date arrive there as a string.

import { andThen, type Eventually } from "../base/eventually.ts";
import type { SchemaVerdict, StandardSchema } from "../base/json-types.ts";
import { gettersOf } from "../base/lost-values.ts";
import { orElse } from "../base/values.ts";
import { limits } from "../limits.ts";
import { invalid } from "./errors.ts";

type Verdict = SchemaVerdict<unknown> | undefined;
type Fields = Readonly<Record<string, unknown>>;

/** `arrived` is the schema's output for the JSON. A schema that accepts only JSON converts it on purpose. */
export function checkReadBack(schema: StandardSchema, payload: unknown, arrived: unknown, field: string): Eventually<void> {
  const direct: Eventually<Verdict> = orElse(() => schema["~standard"].validate(payload), undefined);
  return andThen<Verdict, void>(direct instanceof Promise ? direct.catch(() => undefined) : direct, (verdict) => {
    if (verdict !== undefined && verdict.issues === undefined) compare(verdict.value, arrived, field, limits.valueMaxDepth);
  });
}

/** Compares kinds and not values, since a schema's defaults may differ each time. */
function compare(direct: unknown, arrived: unknown, field: string, levels: number): void {
  if (direct !== undefined && arrived === undefined) throw invalid(field, "wouldn't come back from JSON; copy it into a plain object");
  if (typeof direct !== "object" || direct === null || levels === 0) return;
  const isSameClass = arrived !== null && Object.getPrototypeOf(direct) === Object.getPrototypeOf(arrived);
  // The schema has built this instance both times.
  if (isSameClass && !Array.isArray(direct) && direct.constructor !== Object) return;
  if ("toJSON" in direct) {
    throw invalid(field, `this ${direct.constructor.name} wouldn't come back from JSON; pass a string, or let \`input\` read it back`);
  }
  for (const name of [...Object.keys(direct), ...gettersOf(direct)])
    compare((direct as Fields)[name], (arrived as Fields | null)?.[name], `${field}.${name}`, levels - 1);
}
