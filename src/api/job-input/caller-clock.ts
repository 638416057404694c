// Moves a `schedule_time` that stands for "now" or a delay from the caller's clock to the node's. An Idempotency-Key's hash covers the
// request as it was sent, so a repeat is still recognized.

import { CLOCK_HEADER, parseClockHeader } from "../../base/clock-header.ts";
import { formatInstant, parseInstant } from "../../base/time.ts";
import type { Backend } from "../backend.ts";

type Timed = { readonly schedule_time?: string | null | undefined };

/** `line` counts the lines of the request from 0. */
export type ToNodeTime = <Body extends Timed>(body: Body, line?: number) => Body;

export const asSent: ToNodeTime = (body) => body;

export function toNodeTime({ time }: Pick<Backend, "time">, header: (name: string) => string | undefined): ToNodeTime {
  const reading = parseClockHeader(header(CLOCK_HEADER));
  const shiftMs = reading && time?.shiftMs(reading.readMs);
  if (!shiftMs) return asSent;
  return (body, line = 0) => {
    if (typeof body.schedule_time !== "string" || (reading.lines !== undefined && reading.lines[line] !== "1")) return body;
    return { ...body, schedule_time: formatInstant(parseInstant(body.schedule_time, "schedule_time") + shiftMs) };
  };
}
