// Reads EventBridge schedules and rules. None can be imported, because their targets exist only in AWS. Instead, the user gets a suggested
// `pawl job add` command for each entry.

import { formatInstant } from "../../../base/time.ts";
import { cronFieldsIn, onceIn, rateIn, convertQuartz } from "../../../schedule/quartz.ts";
import { cronFlags, refuseWithAdvice, type AddFlags } from "./add-advice.ts";
import { recordIn, textIn, type Fields } from "../unknown-values.ts";
import { refuseEntry } from "./translation.ts";

export function refuseEventBridge(value: Fields): never {
  const name = textIn(value, "Name") ?? "NAME";
  const expression = textIn(value, "ScheduleExpression")?.trim();
  if (expression === undefined) {
    if ("EventPattern" in value) refuseEntry("this EventBridge rule reacts to events, and has no schedule");
    refuseEntry("this list of EventBridge schedules has no times; import the output of `aws scheduler get-schedule` for each");
  }
  const target = textIn(recordIn(value, "Target"), "Arn");
  const group = textIn(value, "GroupName") ?? "default";
  const age = textIn(recordIn(value, "Target", "RetryPolicy"), "MaximumEventAgeInSeconds");
  const policies = { "--expires": age && `${age}s`, "--paused": textIn(value, "State") === "DISABLED" };
  const flags: AddFlags = { ...timeFlags(expression, value), ...policies };
  const why = target === undefined ? "this EventBridge rule has no command or URL" : `Pawl can't invoke its EventBridge target ${target}`;
  const hasNoStart = "--every" in flags && flags["--anchor"] === undefined;
  const caveat = hasNoStart ? ". The file doesn't say when the rate started; --anchor sets that" : "";
  return refuseWithAdvice(why + caveat, group === "default" ? name : `${group}.${name}`, flags);
}

function timeFlags(expression: string, value: Fields): AddFlags {
  const timezone = textIn(value, "ScheduleExpressionTimezone") || "UTC";
  const once = onceIn(expression);
  if (once !== undefined) return { "--at": once, "--tz": timezone };
  const [start, end] = [instantIn(value, "StartDate"), instantIn(value, "EndDate")];
  const window = recordIn(value, "FlexibleTimeWindow");
  const jitter = { "--jitter": textIn(window, "Mode") === "FLEXIBLE" && `${textIn(window, "MaximumWindowInMinutes")}m` };
  const rate = rateIn(expression);
  // In a rate() expression, a day is always 24 hours, whatever the time zone.
  if (rate !== undefined) return { "--every": rate, "--anchor": start, "--end-at": end, ...jitter };
  const fields = cronFieldsIn(expression);
  if (fields?.length !== 6) refuseEntry(`expected cron() with six fields, rate() or at(), got ${JSON.stringify(expression)}`);
  return { ...cronFlags(convertQuartz(fields), { start, end }, timezone, "first"), ...jitter };
}

/** Also accepts a number, because version 1 of the AWS CLI prints times as seconds since 1970. */
function instantIn(value: Fields, name: string): string | undefined {
  const given = value[name];
  if (typeof given !== "number") return textIn(value, name);
  return Math.abs(given) < 1e11 ? formatInstant(given * 1000) : refuseEntry(`${name}: expected seconds since 1970, got ${given}`);
}
