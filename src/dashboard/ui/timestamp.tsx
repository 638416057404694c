// Renders a timestamp in the selected time zone, with the full instant as a tooltip.

import { atMoment, moment } from "../format/timestamps.ts";
import { nowMs } from "../app/live-stats.ts";
import { zone } from "../app/preferences.ts";
import { fromNow } from "../../descriptions/humanize.ts";

type TimeProps = {
  readonly at: string | null | undefined;
  readonly relative?: boolean;
  readonly seconds?: boolean;
  /** Formats the time for use in a sentence, like "at 10:42". */
  readonly worded?: boolean;
  readonly none?: string;
};

export function Time({ at, relative = false, seconds = false, worded = false, none = "" }: TimeProps) {
  if (at === null || at === undefined) return <>{none}</>;
  const atMs = Date.parse(at);
  const absolute = worded ? atMoment(atMs, nowMs.value, zone.value) : moment(atMs, nowMs.value, zone.value, seconds);
  const distance = fromNow(atMs, nowMs.value);
  return (
    <time dateTime={at} title={`${at}, ${relative ? absolute : distance}`}>
      {relative ? distance : absolute}
    </time>
  );
}

export function instantText(instant: string): string {
  return moment(Date.parse(instant), nowMs.peek(), zone.value, !instant.includes(":00.000"));
}
