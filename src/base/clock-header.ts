// The Pawl-Clock header. In a request, it is the reading of the caller's clock from which `schedule_time` was counted. In a response, it is
// the node's time, if the request had one or the node doesn't follow its machine's clock. Both are in milliseconds since 1970.

export const CLOCK_HEADER = "pawl-clock";

/** `lines` has a digit for each line of a batch: 1 if its time was counted from the reading. Without it, all were. */
export type ClockReading = { readonly readMs: number; readonly lines?: string | undefined };

export function clockHeaders(readMs: number | undefined, lines?: string): Record<string, string> | undefined {
  return readMs === undefined ? undefined : { [CLOCK_HEADER]: `${Math.floor(readMs)}${lines === undefined ? "" : `; lines=${lines}`}` };
}

/** An unreadable header is ignored, as older versions ignore every one. */
export function parseClockHeader(text: string | null | undefined): ClockReading | undefined {
  if (!text) return undefined;
  const [, reading, lines] = /^(-?\d{1,14})(?:; ?lines=([01]+))?$/.exec(text) ?? [];
  return reading === undefined ? undefined : { readMs: Number(reading), lines };
}
