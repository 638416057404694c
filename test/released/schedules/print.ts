// Prints programs and times for people.

import type { Program } from "./program.ts";

export function seconds(ms: number): string {
  return `${ms / 1_000} s`;
}

function field([name, value]: readonly [string, unknown]): string[] {
  if (value === undefined || value === false) return [];
  if (value === true) return [name];
  if (name.endsWith("Ms")) return [`${name.slice(0, -2)} ${seconds(Number(value))}`];
  if (Array.isArray(value)) return [`${name} ${value.join(" ")}`];
  return [typeof value === "object" && value !== null ? `${name} (${fields(value)})` : `${name} ${String(value)}`];
}

function fields(value: object): string {
  return Object.entries(value).flatMap(field).join(", ");
}

export function printProgram({ nodes, types, actions }: Program): string[] {
  return [
    ...(nodes === undefined ? [] : [`nodes with ${nodes.join(", ")} slots`]),
    ...types.map(({ name, ...rest }) => `type ${name}: ${fields(rest)}`),
    ...actions.map(({ atMs, kind, ...rest }) => `at ${seconds(atMs)}, ${kind}: ${fields(rest)}`),
  ];
}
