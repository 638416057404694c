// Gives the starts of an HTTP worker's reply the form in which members and simulated workers take them.

import type { CallStart, CallStarts } from "../../src/worker/remote/calls.ts";
import { DetailsWriter } from "../../src/worker/startdetails.ts";
import type { StartBatch } from "../../src/worker/types.ts";

export function batchOf({ list, idSpace, notAfterMs }: CallStarts): StartBatch {
  const details = new DetailsWriter(list.length);
  for (const start of list) details.add(start, start.about);
  const column = (name: keyof CallStart): number[] => list.map((start) => start[name] as number);
  return {
    count: list.length,
    notAfterMs,
    sequences: Float64Array.from(column("sequence")),
    tokens: Float64Array.from(column("token")),
    attempts: Uint16Array.from(column("attempt")),
    scheduledAtMs: Float64Array.from(column("scheduledAtMs")),
    timeoutsMs: Float64Array.from(column("timeoutMs")),
    types: Uint16Array.from(list.keys()),
    typeNames: list.map(({ jobType }) => jobType),
    details: details.take(idSpace),
  };
}
