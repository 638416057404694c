// Checks that a response is compatible with the released one: fields may be added, but everything else must be equal.

import assert from "node:assert/strict";
import { corrected, type Corrected } from "./corrected.ts";
import type { Version } from "./versions.ts";

export type Difference = { readonly at: readonly string[]; readonly was: unknown; readonly now: unknown };
type Fields = Readonly<Record<string, unknown>>;

const TEXT_CHARS_MAX = 300;
const DIFFERENCES_MAX = 12;

function isObject(value: unknown): value is Fields {
  return typeof value === "object" && value !== null;
}

export function differences(was: unknown, now: unknown, at: readonly string[] = []): readonly Difference[] {
  if (!isObject(was) || !isObject(now) || Array.isArray(was) !== Array.isArray(now)) return Object.is(was, now) ? [] : [{ at, was, now }];
  // An extra item in an array counts as a difference, but an extra field in an object doesn't.
  const names = Object.keys(Array.isArray(was) ? { ...was, ...now } : was);
  return names.flatMap((name) => differences(was[name], now[name], [...at, name]));
}

/** Returns a copy of `response` in which the value at the given path is set to `now`, or removed if `now` is undefined. */
export function replaceAt(response: unknown, [name, ...rest]: readonly string[], now: unknown): unknown {
  if (name === undefined) return now;
  assert.ok(isObject(response), `test/released/corrected.ts: there is no place ${name}`);
  const value = replaceAt(response[name], rest, now);
  if (Array.isArray(response)) return response.map((each, i) => (String(i) === name ? value : each));
  const others = Object.entries(response).filter(([other]) => other !== name);
  return Object.fromEntries(value === undefined ? others : [...others, [name, value]]);
}

function formatValue(value: unknown): string {
  const text = value === undefined ? "nothing" : JSON.stringify(value);
  return text.length > TEXT_CHARS_MAX ? `${text.slice(0, TEXT_CHARS_MAX)}...` : text;
}

/** Asserts that `now` matches the release's response, allowing for added fields and corrections. */
export function assertCompatible(version: Version, call: string, was: unknown, now: unknown, rows: readonly Corrected[] = corrected): void {
  const { number, commit } = version;
  const own = rows.filter((row) => row.call === call && (row.version ?? number) === number);
  const found = differences(
    own.reduce((response, row) => replaceAt(response, row.at, row.now), was),
    now,
  );
  if (found.length === 0) return;
  const line = ({ at, was, now: is }: Difference): string =>
    `  ${at.join(" > ") || "all of it"}: was ${formatValue(was)}, now ${formatValue(is)}`;
  const lines = found.slice(0, DIFFERENCES_MAX).map(line);
  const more = found.length > DIFFERENCES_MAX ? [`  and ${found.length - DIFFERENCES_MAX} more`] : [];
  const [first] = found as [Difference];
  const row = `{ call: ${JSON.stringify(call)}, at: ${JSON.stringify(first.at)}, now: ${formatValue(first.now)}, why: "..." }`;
  assert.fail(
    [
      `${call}: not what ${commit} answered, which programs out there rely on:`,
      ...lines,
      ...more,
      "Bring the old answer back. Only if it was wrong, and is corrected on purpose, say so in test/released/corrected.ts:",
      `  ${row},`,
    ].join("\n"),
  );
}
