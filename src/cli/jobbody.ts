// Owns: the body of POST and PUT /jobs as made from flags: the short forms of the command line in the words of the API. What the job runs
// is flags/payload.ts's business; what a body may hold is checked by the server.
// (J1) A flag wins over the same field of --file, and changes only what it names: the rest of an object is as in the file, or as the job
//      has it.

import { readNamedText } from "../base/named-file.ts";
import { parseText } from "../api/json.ts";
import { completed, kindNames } from "../api/job-input/merge-patch.ts";
import type { JobChangeBody } from "../api/schemas.ts";
import { PawlError } from "../base/errors.ts";
import { textOfFile } from "../base/textfile.ts";
import { formatInstant } from "../base/time.ts";
import { groupNames } from "../definition/table.ts";
import { isoOfInterval, isoOfTyped, typedDuration } from "./durations.ts";
import { numberOf, typedValues } from "./flags/job-fields.ts";
import { defined, recordOf, workOf, workOver } from "./flags/payload.ts";
import type { JobBody, ReadText, Work, WorkFlags } from "./flags/payload.ts";
import { takenBack } from "./flags/unset.ts";
import { withNodes } from "./flags/placement.ts";

export type JobFlags = WorkFlags & {
  readonly id?: string;
  readonly file?: string;
  readonly when?: string;
  readonly cron?: readonly string[];
  readonly rrule?: readonly string[];
  readonly before?: string;
  readonly tz?: string;
  readonly dstGap?: string;
  readonly dstOverlap?: string;
  readonly every?: string;
  readonly afterEnd?: boolean;
  readonly anchor?: string;
  readonly startAt?: string;
  readonly endAt?: string;
  readonly jitter?: string;
  readonly maxExecutions?: string;
  readonly calendar?: string;
  readonly onHoliday?: string;
  readonly at?: string;
  readonly in?: string;
  readonly after?: readonly string[];
  readonly atBoot?: boolean;
  readonly node?: readonly string[];
  readonly unset?: readonly string[];
};

/** What a body is made from besides the flags. */
export type BodyInputs = { readonly argv: readonly string[]; readonly nowMs: number; readonly readInput: () => Promise<Uint8Array> };

/** What was typed, with all its files read. Objects may have only some of their fields. */
export type Typed = {
  readonly file: JobBody;
  readonly fields: JobBody;
  readonly work: Work;
  /** Fields that are taken back, like retry.jitter or labels.team. */
  readonly unset: readonly string[];
};

export async function typedJob(flags: JobFlags, { argv, nowMs, readInput }: BodyInputs): Promise<Typed> {
  const read: ReadText = async (file) => {
    return file === "-" ? textOfFile(await readInput(), "standard input") : readNamedText(file);
  };
  return {
    file: flags.file === undefined ? {} : objectOf(await read(flags.file), `--file ${flags.file}`),
    fields: defined({ job_id: flags.id, ...timeOf(flags, nowMs), ...withNodes(typedValues(flags), flags.node) }),
    work: await workOf(flags, argv, read),
    unset: flags.unset ?? [],
  };
}

const BEFORE_NEEDS = "--before needs --at, --in, --rrule, --cron, --every or --when";

function timeOf(flags: JobFlags, nowMs: number): JobBody {
  const given = (["when", "cron", "rrule", "every", "at", "in", "after"] as const).filter((name) => flags[name] !== undefined);
  if (given.length > 1) throw new PawlError("invalid", `give only one of ${given.map((name) => `--${name}`).join(" and ")}`);
  if (flags.afterEnd && given.some((name) => name !== "every")) throw new PawlError("invalid", "--after-end needs --every");
  if (flags.atBoot && given.length > 0) throw new PawlError("invalid", `give only one of --${given[0]} and --at-boot`);
  const { before, tz: timezone } = flags;
  if (flags.after !== undefined && before !== undefined) throw new PawlError("invalid", BEFORE_NEEDS);
  if (flags.after !== undefined) return { depends_on: flags.after.map(upstreamOf) };
  const at = flags.in === undefined ? flags.at : formatInstant(nowMs + typedDuration(flags.in, "--in"));
  const isPlain = before === undefined && (timezone === undefined || flags.in !== undefined);
  if (at !== undefined) return isPlain ? { schedule_time: at } : { schedule: defined({ at, timezone, before }) };
  const dst = defined({ gap: flags.dstGap, overlap: flags.dstOverlap });
  const zoned = { timezone, dst: Object.keys(dst).length > 0 ? dst : undefined };
  const [cron, ...others] = flags.cron ?? [];
  const calendar = defined({ name: flags.calendar, on_holiday: flags.onHoliday });
  const schedule = defined({
    when: flags.when, rrule: flags.rrule, before,
    ...(others.length === 0 ? { cron, ...zoned } : { any_of: flags.cron?.map((each) => defined({ cron: each, ...zoned })) }),
    every: flags.every && isoOfInterval(flags.every, "--every"), anchor: flags.anchor,
    after_end: flags.afterEnd,
    start_at: flags.startAt, end_at: flags.endAt, jitter: flags.jitter && isoOfTyped(flags.jitter, "--jitter"),
    at_boot: flags.atBoot,
    max_executions: numberOf(flags.maxExecutions, "--max-executions"),
    calendar: Object.keys(calendar).length > 0 ? calendar : undefined,
  });
  return Object.keys(schedule).length === 0 ? {} : { schedule };
}

/** "cleanup:completion"; ids may have colons in them. */
function upstreamOf(text: string): JobBody {
  const [, jobId, on] = /^(.+):(success|failure|completion)$/.exec(text) ?? [];
  return jobId === undefined ? { job_id: text } : { job_id: jobId, on };
}

/** What makes a job due: of these it has one. */
const whens = ["schedule", "schedule_time", "depends_on", "alert"] as const;

/** The body of a new job; without any time it is due now. */
export function newJobBody(typed: Typed, nowMs: number): JobBody {
  const body = jobBody(typed, {});
  return hasTime(body) ? body : { ...body, schedule_time: formatInstant(nowMs) };
}

export function hasTime(body: JobBody): boolean {
  return whens.some((name) => name in body);
}

/** What was typed, each object whole with what `job` has besides (J1). */
export function jobBody({ file, fields: given, work, unset }: Typed, job: JobBody): JobBody {
  const ofFile = wholeOver(file, job);
  const present = { ...job, ...ofFile };
  const { schedule_time: at, ...others } = given;
  // The new time of a job with `before` is that of its event.
  const fields = at !== undefined && recordOf(present["schedule"])["before"] ? { ...others, schedule: { at } } : given;
  const own = { ...labelsOver(fields, present), ...inputsOver(fields, present) };
  const named = { ...wholeOver(fields, present), ...own, ...workOver(work, present) };
  if ("schedule" in fields) checkSchedule(recordOf(named["schedule"]));
  const isTimed = whens.some((name) => name in fields);
  const untimed = Object.fromEntries(Object.entries(ofFile).filter(([name]) => !whens.some((when) => when === name)));
  return unset.reduce((body, path) => takenBack(body, present, path), { ...(isTimed ? untimed : ofFile), ...named });
}

const objects = ["schedule", ...groupNames];

/** What is no object stays as it is: the server says what is wrong with it. */
function wholeOver(fields: JobBody, present: JobBody): JobBody {
  const parts = objects.filter((name) => Object.keys(recordOf(fields[name])).length > 0);
  const part = Object.fromEntries(parts.map((name) => [name, fields[name]])) as JobChangeBody;
  const current = Object.fromEntries(parts.map((name) => [name, present[name] && recordOf(present[name])]));
  return { ...fields, ...completed(part, { ...current, schedule_time: present["schedule_time"] as string | undefined }) };
}

function labelsOver({ labels }: JobBody, present: JobBody): JobBody {
  return labels === undefined ? {} : { labels: { ...recordOf(present["labels"]), ...recordOf(labels) } };
}

function inputsOver({ inputs }: JobBody, present: JobBody): JobBody {
  return inputs === undefined ? {} : { inputs: { ...recordOf(present["inputs"]), ...recordOf(inputs) } };
}

function checkSchedule(schedule: JobBody): void {
  const { when, cron, rrule, every, at, timezone, dst, anchor, before, after_end: isAfterEnd } = schedule;
  if (before && !when && !kindNames.some((name) => schedule[name])) throw new PawlError("invalid", BEFORE_NEEDS);
  if (!every && isAfterEnd) throw new PawlError("invalid", "--after-end needs --every");
  const isZoned = when !== undefined || cron || rrule || every;
  if (!isZoned && (dst ?? (at ? undefined : timezone))) {
    throw new PawlError("invalid", "--tz, --dst-gap and --dst-overlap need --cron, --rrule, or --every with whole days");
  }
  if (!every && anchor) throw new PawlError("invalid", "--anchor needs --every");
}

/** Whether what was typed can only be completed with the job as it is. */
export function needsJob({ file, fields, work, unset }: Typed): boolean {
  const isPart = [...objects, "schedule_time", "labels", "inputs"].some((name) => name in fields) || objects.some((name) => name in file);
  return isPart || work.call !== undefined || work.command !== undefined || unset.length > 0;
}

function objectOf(text: string, what: string): JobBody {
  const value = parseText(text, what);
  if (typeof value === "object" && value !== null && !Array.isArray(value)) return { ...value };
  throw new PawlError("invalid", `${what}: expected a JSON object`);
}
