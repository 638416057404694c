// Recognizes a pasted systemd OnCalendar value, which is neither a cron expression nor a phrase, and says what to write instead.

const DAY = "(?:mon|tue|wed|thu|fri|sat|sun)[a-z]*";
const VALUES = "[\\d*][\\d*,./]*";
const DAYS = `${DAY}(?:(?:,|\\.\\.|-)${DAY})*`;
const DATE = `(?:${VALUES}-)?${VALUES}[-~]${VALUES}`;
const TIME = `${VALUES}(?::${VALUES}){1,2}`;
const EVENT = new RegExp(`^(?:(${DAYS}),? )?(?:(${DATE}) )?(?:(${TIME}) )?([a-z]\\S* )?$`, "i");

export const SYSTEMD_ADVICE = "import its .timer file, or write 5 fields like 0 9 * * MON-FRI";

/** Returns undefined unless the text has a mark that only systemd uses. It expects single spaces. */
export function systemdAdvice(text: string): string | undefined {
  const value = text.replace(/^OnCalendar ?= ?/i, "");
  const [, days = "", date = "", time = "", zone] = EVENT.exec(`${value} `) ?? [];
  const event = days + date + time;
  if (value === text && !/\.\.|[*~/]/.test(event)) return undefined;
  const cron = event === "" ? undefined : cronOf(days || "*", date || "*-*", time || "0:0");
  return cron === undefined ? SYSTEMD_ADVICE : `in Pawl, write "${cron}"${zone === undefined ? "" : ` with the time zone ${zone.trim()}`}`;
}

/** Handles the events that translate field by field. A weekday with a date doesn't: systemd requires both, and cron either. */
function cronOf(days: string, date: string, time: string): string | undefined {
  const [, month, day] = /^(?:\*-)?([^-~]+)-([^-~]+)$/.exec(date) ?? [];
  if (day === undefined || (days !== "*" && day !== "*")) return undefined;
  const [hour, minute, second = "0"] = time.split(":");
  const weekdays = days.toUpperCase().replace(/(\w{3})\w+/g, "$1");
  const cron = [...(Number(second) === 0 ? [] : [second]), minute, hour, day, month, weekdays]
    .join(" ")
    .replaceAll("..", "-")
    .replace(/\b0+(?=\d)/g, "")
    .replace(/(^| )0\//g, "$1*/");
  return /\.|(?:^|[ ,])\d+\//.test(cron) ? undefined : cron;
}
