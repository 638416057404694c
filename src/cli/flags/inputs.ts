// Parses --input and --set. Unlike label values, input values aren't trimmed.

import { PawlError } from "../../base/errors.ts";
import type { InputValues } from "../../definition/inputs.ts";

/** Parses input declarations like "month" (no default) or "month=11" (with a default). */
export function declaredInputs(texts: readonly string[]): InputValues {
  return Object.fromEntries(texts.map((text) => split(text) ?? [text, ""]));
}

export function setInputs(texts: readonly string[]): InputValues {
  return Object.fromEntries(
    texts.map((text) => {
      const pair = split(text);
      if (pair === undefined) throw new PawlError("invalid", `--set: expected name=value, got ${JSON.stringify(text)}`);
      return pair;
    }),
  );
}

function split(text: string): readonly [string, string] | undefined {
  const at = text.indexOf("=");
  return at < 1 ? undefined : [text.slice(0, at), text.slice(at + 1)];
}
