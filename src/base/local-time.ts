// Formats times for people, the same way on the command line and in alerts.

export type LocalTime = { readonly weekday: string; readonly day: string; readonly time: string; readonly zone: string };

/** Several locales are tried, because each knows only its own region's time zone abbreviations: PST, CET, AEST, IST. */
const LOCALES = ["en-US", "en-GB", "en-AU", "en-IN"];
const formats = new Map<string, Intl.DateTimeFormat>();

function partsOf(atMs: number, timeZone: string | undefined, locale: string): Partial<Record<Intl.DateTimeFormatPartTypes, string>> {
  const key = `${locale} ${timeZone}`;
  const format =
    formats.get(key) ??
    new Intl.DateTimeFormat(locale, {
      timeZone,
      timeZoneName: "short",
      weekday: "short",
      year: "numeric",
      month: "2-digit",
      day: "2-digit",
      hourCycle: "h23",
      hour: "2-digit",
      minute: "2-digit",
      second: "2-digit",
    });
  formats.set(key, format);
  return Object.fromEntries(format.formatToParts(atMs).map(({ type, value }) => [type, value]));
}

/** Converts `instant` to `zone`, which defaults to the system's zone. Returns undefined if this machine doesn't know the zone. */
export function localTime(instant: string, zone: string | undefined): LocalTime | undefined {
  const atMs = Date.parse(instant);
  try {
    const { weekday = "", year, month, day, hour, minute, second, timeZoneName: offset = "" } = partsOf(atMs, zone, "en-US");
    const nameIn = (locale: string): string => partsOf(atMs, zone, locale).timeZoneName ?? "";
    const knowing = LOCALES.find((locale) => /^[A-Z]+$/.test(nameIn(locale)));
    const name = knowing === undefined ? offset.replace("GMT", "UTC") : nameIn(knowing);
    return { weekday, day: `${year}-${month}-${day}`, time: `${hour}:${minute}:${second}`, zone: name };
  } catch (error) {
    if (error instanceof RangeError) return undefined;
    throw error;
  }
}

/** For example, "2026-11-21 10:30:00 CET". */
export function localTimeText({ day, time, zone }: LocalTime): string {
  return `${day} ${time} ${zone}`;
}

/** Reformats the timestamps in a message, except for quoted ones, examples and values to type. */
export function withTimes(text: string, time: (instant: string) => string): string {
  return text.replace(/(?<= )(?<!(?:like|anchor|--[a-z-]+) )\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}Z/g, (instant) =>
    Number.isNaN(Date.parse(instant)) ? instant : time(instant),
  );
}
