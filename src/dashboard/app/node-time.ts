// The time by which the node schedules. It is the browser's, unless a single node distrusts its machine's clock and sends its own.

import { CLOCK_HEADER, parseClockHeader } from "../../base/clock-header.ts";

let aheadMs = 0;

export function noteNodeTime(headers: Headers): void {
  const reading = parseClockHeader(headers.get(CLOCK_HEADER));
  aheadMs = reading === undefined ? 0 : reading.readMs - Date.now();
}

export function nodeNowMs(): number {
  return Date.now() + aheadMs;
}
