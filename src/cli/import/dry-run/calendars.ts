// Owns: the calendars that jobs of a rehearsal name, as the cluster has them: their due times, and which of them an import would refuse.

import { PawlError } from "../../../base/errors.ts";
import { hashText } from "../../../base/checksum.ts";
import type { Client, RefusedLine } from "../../../client/index.ts";
import { namedCalendarDays, type CalendarDays } from "../../../schedule/holidays.ts";
import { scheduleOfJob, type ScheduleSpec } from "../../../schedule/schedule.ts";
import { wholeJob } from "../compare.ts";
import { specOf } from "./next-runs.ts";

type Line = { readonly line: number; readonly text: string };

export class CalendarsThere {
  private readonly client: Client;
  private readonly nowMs: number;
  /** Undefined for one that is not there. */
  private readonly days = new Map<string, CalendarDays | undefined>();

  constructor(client: Client, nowMs: number) {
    this.client = client;
    this.nowMs = nowMs;
  }

  /** The lines whose job has no calendar there, or no due time left because of it. */
  async refused(lines: readonly Line[]): Promise<RefusedLine[]> {
    const refused: RefusedLine[] = [];
    for (const line of lines) {
      const message = line.text.includes('"calendar"') ? await this.problem(line.text) : undefined;
      if (message !== undefined) refused.push({ ...line, code: "unprocessable", message, field: "schedule.calendar" });
    }
    return refused;
  }

  private async problem(text: string): Promise<string | undefined> {
    const job = wholeJob(text, this.nowMs);
    if (job.schedule?.calendar === undefined) return undefined;
    const spec = specOf(job);
    if (spec.kind !== "any" || spec.calendar === undefined) return undefined;
    const { name } = spec.calendar;
    if (!this.days.has(name)) this.days.set(name, await this.read(name));
    if (this.days.get(name) === undefined) return `schedule.calendar: there is no calendar ${name}; import it first`;
    if (scheduleOfJob(this.withDays(spec), hashText(job.job_id ?? "")).nextAfter(this.nowMs) !== undefined) return undefined;
    return `schedule.calendar: the job would never run: all its scheduled times are days off in ${name}`;
  }

  private async read(name: string): Promise<CalendarDays | undefined> {
    try {
      const { dates, weekend } = await this.client.calendars.get(name);
      return namedCalendarDays(dates, weekend);
    } catch (error) {
      if (error instanceof PawlError && error.code === "not_found") return undefined;
      throw error;
    }
  }

  withDays(spec: ScheduleSpec): ScheduleSpec {
    const use = spec.kind === "any" ? spec.calendar : undefined;
    return use === undefined ? spec : ({ ...spec, calendar: { ...use, days: this.days.get(use.name) } } as ScheduleSpec);
  }
}
