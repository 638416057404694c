// The building blocks of request and response schemas.

import Type from "typebox";
import type { TObject, TProperties } from "typebox";

export const closed = { additionalProperties: false } as const;
/** For a field that is there only for Pawl's own programs. The OpenAPI document leaves it out. */
export const unlisted = { deprecated: true } as const;
export const text = Type.String();
export const count = Type.Integer({ minimum: 0 });
export const instant = Type.String({ format: "date-time" });
export const consistency = Type.Optional(Type.Enum(["linearizable", "stale"]));

/** An object that a caller sends. Unknown fields are refused (A9). */
export function input<T extends TProperties>(properties: T): TObject<T> {
  return Type.Object(properties, closed);
}

export const errorReason = Type.Optional(Type.String({ description: "Stable, and tells apart some errors with the same code" }));
export const jobRefusal = Type.Object({ job_id: text, code: text, message: text, reason: errorReason });
