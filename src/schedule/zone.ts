// Owns: the offsets of IANA time zones, as periods of constant offset. Intl is asked for nothing but zone data, one calendar year
// at a time and only for years that are looked at; after that, local time is addition. What a gap or an overlap means for a
// schedule is the business of cron.ts. All numbers are seconds; UTC seconds since 1970 unless called local.
//
// Invariants
//  Z1 The periods of a year cover it without holes: each begins where the one before ends; within a period the offset is constant.
//  Z2 A period ends at each change of offset and at each end of a UTC year; at the latter both shifts are usually 0.
//  Z3 Two changes within one step of the search would be missed if they cancel out. The closest such pair in the tz database since
//     1970 frames a month of Ramadan, so that the step of ten days leaves room.
//  Z4 Zones are kept by lower-case name, and Intl accepts only names it knows: the map of zones is bounded by the tz database.
//  Z5 From 2101 on the rules of today go on for ever, so that years of one length that begin on the same weekday are alike, in every zone.

import { PawlError } from "../base/errors.ts";
import { nearest } from "../base/didyoumean.ts";
import { limits } from "../limits.ts";
import { DAY_SECONDS, monthStart, yearOf } from "./civil.ts";
import { searches } from "./steps.ts";

/** A stretch of constant offset [start, until). `shiftAtStart` is its offset minus the one before: positive after a gap, negative
 * after an overlap; `shiftAtEnd` is the offset that follows minus its own. */
export type Period = {
  readonly start: number;
  readonly until: number;
  readonly offset: number;
  readonly shiftAtStart: number;
  readonly shiftAtEnd: number;
};

const STEP_SECONDS = 10 * DAY_SECONDS;
const FIELD = "schedule.timezone";
/** After the last year for which the tz database lists changes one by one. */
const FIRST_REGULAR_YEAR = 2101;
/** Within so many years each of the fourteen calendars comes, as long as no century is among them. */
const CALENDARS = 28;

/** The only names of three letters that the tz database has. ICU knows others, some with meanings nobody expects (AST is Alaska). */
const SHORT_NAMES = "cet eet est gmt hst met mst prc roc rok uct utc wet".split(" ");

const WEEKDAYS = ["Sun", "Mon", "Tue", "Wed", "Thu", "Fri", "Sat"];

/** The tz database has made these links, but Intl still lists them as zones. */
const OLD_NAMES: Readonly<Record<string, string>> = {
  EST5EDT: "America/New_York", CST6CDT: "America/Chicago", MST7MDT: "America/Denver", PST8PDT: "America/Los_Angeles",
};

const zones = new Map<string, Zone>();
/** A walk through due times asks for one zone again and again. */
let lastAsked: { readonly name: string; readonly zone: Zone } | undefined;
/** A formatter takes as long to make as a year takes to read, and hundreds of them would keep megabytes alive. */
let lastFormat: { readonly name: string; readonly format: Intl.DateTimeFormat } | undefined;

/** The zone of an IANA name, in any case. Throws PawlError "invalid" for anything else, offsets and abbreviations included. */
export function zoneOf(name: string): Zone {
  if (lastAsked?.name === name) return lastAsked.zone;
  const key = name.toLowerCase();
  const known = zones.get(key);
  if (known !== undefined) return (lastAsked = { name, zone: known }).zone;
  refuseUnknown(name, key);
  const zone = new Zone(name);
  zones.set(key, zone);
  return zone;
}

/** An instant as people of a zone write it, like "Mon 2026-10-05 09:00 Europe/Berlin"; seconds only where there are some. */
export function localText(atMs: number, timezone: string): string {
  const local = new Date(localOf(atMs, timezone));
  const [day, time = ""] = local.toISOString().split("T");
  const isWhole = time.startsWith("00.000", 6);
  return `${WEEKDAYS[local.getUTCDay()]} ${day} ${time.slice(0, isWhole ? 5 : 8)} ${zoneText(timezone)}`;
}

/** What the clocks of a zone show at an instant, read as if it were UTC. */
export function localOf(atMs: number, timezone: string): number {
  return atMs + zoneOf(timezone).periodAt(Math.floor(atMs / 1000)).offset * 1000;
}

/** Names that people take for a place's time, and that stand for one offset all year. */
const FIXED: Readonly<Record<string, string>> = { est: "UTC-5", mst: "UTC-7", hst: "UTC-10" };

/** The name of a zone; one that does not follow the clocks of the place it seems to name says so. */
export function zoneText(timezone: string): string {
  const offset = FIXED[timezone.toLowerCase()];
  return offset === undefined ? timezone : `${timezone} (${offset} all year)`;
}

/** The instant at which the clocks of a zone show a local time, given as if it were UTC: the first of two, the end of the gap for none. */
export function instantOfLocal(localMs: number, timezone: string): number {
  const zone = zoneOf(timezone);
  const local = Math.floor(localMs / 1000);
  const before = zone.periodAt(local - DAY_SECONDS).offset;
  const after = zone.periodAt(local + DAY_SECONDS).offset;
  const larger = Math.max(before, after);
  const smaller = Math.min(before, after);
  searches.steps += 2;
  if (zone.periodAt(local - larger).offset === larger) return localMs - larger * 1000;
  const period = zone.periodAt(local - smaller);
  return period.offset === smaller ? localMs - smaller * 1000 : period.start * 1000;
}

function refuseUnknown(name: string, key: string): void {
  const shown = JSON.stringify(name.slice(0, 64));
  const ask = `${FIELD}: use an IANA time zone such as Europe/Berlin or UTC`;
  const offset = /^(?:utc|gmt)?([+-])(\d{1,2})(?::?(\d\d))?$/.exec(key);
  if (offset !== null) {
    const [, sign, hours, minutes = "00"] = offset;
    // The sign of these names is the other way round.
    const fixed = `Etc/GMT${sign === "+" ? "-" : "+"}${Number(hours)}`;
    const always = minutes === "00" && Number(hours) > 0 && isKnown(fixed) ? `; to use that offset all year, write ${fixed}` : "";
    throw new PawlError("invalid", `${ask}; ${shown} is an offset, which doesn't account for DST${always}`, { field: FIELD });
  }
  const abbreviated = (/^[a-z]{3}$/.test(key) && !SHORT_NAMES.includes(key)) || key.startsWith("systemv/");
  if (abbreviated || !/^[a-z][a-z0-9_+/-]{0,63}$/.test(key) || !isKnown(name)) {
    const meant = placeOf(key);
    const hint = meant === undefined ? "" : `; did you mean ${meant}?`;
    throw new PawlError("invalid", `${ask}; ${shown} is unknown${hint}`, { field: FIELD });
  }
}

/** What people call the time of a place. Where a name has several, the largest. */
const ABBREVIATIONS: Readonly<Record<string, string>> = {
  pst: "America/Los_Angeles", pdt: "America/Los_Angeles", mdt: "America/Denver", cst: "America/Chicago", cdt: "America/Chicago",
  edt: "America/New_York", akst: "America/Anchorage", brt: "America/Sao_Paulo", bst: "Europe/London", west: "Europe/Lisbon",
  cest: "Europe/Berlin", mez: "Europe/Berlin", mesz: "Europe/Berlin", eest: "Europe/Athens", msk: "Europe/Moscow", ist: "Asia/Kolkata",
  sgt: "Asia/Singapore", hkt: "Asia/Hong_Kong", jst: "Asia/Tokyo", kst: "Asia/Seoul", awst: "Australia/Perth", acst: "Australia/Adelaide",
  aest: "Australia/Sydney", aedt: "Australia/Sydney", nzst: "Pacific/Auckland", nzdt: "Pacific/Auckland", z: "UTC", zulu: "UTC",
};

/** Intl lists these under their former names. */
const RENAMED = "Asia/Kolkata Asia/Kathmandu Asia/Ho_Chi_Minh Asia/Yangon Europe/Kyiv America/Nuuk Atlantic/Faroe Africa/Asmara".split(" ");
let zonesByName: ReadonlyMap<string, string> | undefined;

/** The zone with exactly this name or city: "europe/berlin", "New York". Undefined for anything else, like "PST". */
export function zoneNamed(text: string): string | undefined {
  zonesByName ??= new Map([...Intl.supportedValuesOf("timeZone"), ...RENAMED, "UTC"].flatMap((name) => {
    return [name, name.slice(name.lastIndexOf("/") + 1)].map((each) => [each.toLowerCase(), name] as const);
  }));
  const key = text.toLowerCase().replaceAll(" ", "_");
  const isAbbreviation = /^[a-z]{3}$/.test(key) && !SHORT_NAMES.includes(key);
  return zonesByName.get(key) ?? (!isAbbreviation && /^[a-z][\w+/-]{0,63}$/i.test(text) && isKnown(text) ? text : undefined);
}

/** The zone of a city, an abbreviation or a misspelt name. */
function placeOf(key: string): string | undefined {
  if (ABBREVIATIONS[key] !== undefined) return ABBREVIATIONS[key];
  const names = Intl.supportedValuesOf("timeZone");
  const cities = names.map((name) => name.slice(name.lastIndexOf("/") + 1));
  const city = key.length > 3 && !key.includes("/") ? nearest(key, cities) : undefined;
  return city === undefined ? nearest(key, names) : names[cities.indexOf(city)];
}

function isKnown(name: string): boolean {
  try {
    formatIn(name);
    return true;
  } catch (error) {
    if (error instanceof RangeError) return false;
    throw error;
  }
}

export class Zone {
  readonly name: string;
  private readonly years = new Map<number, readonly Period[]>();
  private last: Period = { start: 0, until: 0, offset: 0, shiftAtStart: 0, shiftAtEnd: 0 };

  /** The same for all names of a zone, like Asia/Calcutta and Asia/Kolkata. */
  readonly primaryName: string;

  constructor(name: string) {
    this.name = name;
    const known = formatIn(name).resolvedOptions().timeZone;
    this.primaryName = OLD_NAMES[known] ?? known;
  }

  /** The period that contains a UTC second of the years 1900 to 9999. */
  periodAt(second: number): Period {
    const last = this.last;
    if (second >= last.start && second < last.until) return last;
    for (const period of this.periodsOf(yearOf(Math.floor(second / DAY_SECONDS)))) {
      this.last = period;
      if (second < period.until) break;
    }
    return this.last;
  }

  private periodsOf(year: number): readonly Period[] {
    const alike = yearLike(year);
    searches.steps += alike === year ? 1 : CALENDARS;
    if (alike === year) return this.findYear(year);
    const later = (monthStart(year * 12) - monthStart(alike * 12)) * DAY_SECONDS;
    return this.findYear(alike).map((period) => ({ ...period, start: period.start + later, until: period.until + later }));
  }

  private findYear(year: number): readonly Period[] {
    const known = this.years.get(year);
    if (known !== undefined) return known;
    if (this.years.size >= limits.zoneYearsMax) this.years.clear();
    const offsetAt = this.primaryName === "UTC" ? () => 0 : offsetReader(this.name);
    const periods = findPeriods(offsetAt, monthStart(year * 12) * DAY_SECONDS, monthStart(year * 12 + 12) * DAY_SECONDS);
    this.years.set(year, periods);
    return periods;
  }
}

/** The first regular year that has the same days as this one (Z5). */
function yearLike(year: number): number {
  if (year < FIRST_REGULAR_YEAR + CALENDARS) return year;
  const kindOf = (each: number): number => (monthStart(each * 12) % 7) * 2 + (monthStart((each + 1) * 12) - monthStart(each * 12) - 365);
  let alike = FIRST_REGULAR_YEAR;
  while (kindOf(alike) !== kindOf(year)) alike++;
  return alike;
}

/** Walks [start, end) in steps, and halves each step over which the offset changed until the second of the change is found. */
function findPeriods(offsetAt: (second: number) => number, start: number, end: number): Period[] {
  const periods: Period[] = [];
  let offset = offsetAt(start);
  let shiftAtStart = offset - offsetAt(start - 1);
  let from = start;
  let same = start;
  while (same < end) {
    let changed = Math.min(same + STEP_SECONDS, end);
    const seen = offsetAt(changed);
    if (seen !== offset) {
      while (changed - same > 1) {
        const middle = Math.floor((same + changed) / 2);
        if (offsetAt(middle) === offset) same = middle;
        else changed = middle;
      }
    }
    same = changed;
    const shiftAtEnd = seen === offset ? 0 : offsetAt(changed) - offset;
    if (shiftAtEnd === 0 && changed < end) continue;
    periods.push({ start: from, until: changed, offset, shiftAtStart, shiftAtEnd });
    offset += shiftAtEnd;
    shiftAtStart = shiftAtEnd;
    from = changed;
  }
  return periods;
}

function formatIn(name: string): Intl.DateTimeFormat {
  if (lastFormat?.name === name) return lastFormat.format;
  const format = new Intl.DateTimeFormat("en-US", {
    timeZone: name,
    hourCycle: "h23",
    year: "numeric",
    month: "2-digit",
    day: "2-digit",
    hour: "2-digit",
    minute: "2-digit",
    second: "2-digit",
  });
  lastFormat = { name, format };
  return format;
}

/** A function from a UTC second to the zone's offset. */
function offsetReader(name: string): (second: number) => number {
  const format = formatIn(name);
  return (second) => {
    const [month, day, year, hour, minute, sec] = format.format(second * 1000).split(/[/, :]+/, 6).map(Number);
    return (monthStart(year! * 12 + month! - 1) + day! - 1) * DAY_SECONDS + hour! * 3600 + minute! * 60 + sec! - second;
  };
}
