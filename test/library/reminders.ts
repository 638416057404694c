// One reminder job on the real state machine, in simulated time. It begins on Monday, 1 March 2027, at 08:00 in Berlin.

import type { NewJob } from "../../src/client/index.ts";
import { defineJob } from "../../src/library/index.ts";
import { testPawl, type TestPawl } from "../../src/testing/index.ts";

export const timezone = "Europe/Berlin";
export const ID = "meeting";

/** "03-01 09:00", in Berlin. */
export function local(time: string | Date): string {
  return new Date(time).toLocaleString("sv", { timeZone: timezone }).slice(5, 16);
}

export class Reminders {
  /** Each attempt, as its time, its event and its payload. */
  readonly attempts: string[] = [];
  readonly runIds = new Set<string>();
  /** The handler ends with this. */
  during: () => unknown = () => undefined;
  pawl!: TestPawl;

  static async start(): Promise<Reminders> {
    const reminders = new Reminders();
    const remind = defineJob("remind", {
      run(payload: string, { eventTime, executionId }) {
        reminders.attempts.push(
          `${local(reminders.pawl.now())} for ${eventTime && local(eventTime)}${payload === "" ? "" : ` ${payload}`}`,
        );
        reminders.runIds.add(executionId);
        return reminders.during();
      },
    });
    reminders.pawl = await testPawl({ jobs: [remind], now: "2027-03-01T07:00:00Z", patience: "30s" });
    await reminders.pawl.advance();
    return reminders;
  }

  async set(schedule: NewJob["schedule"], fields: Partial<NewJob> = {}): Promise<string> {
    const job = { job_id: ID, job_type: "remind", payload: "", ...(schedule && { schedule }), ...fields };
    const { status } = await this.pawl.client.jobs.upsert(job, { if_exists: "replace" });
    await this.pawl.advance("1s");
    return status;
  }

  /** Takes a time like those that `local` returns. */
  until(time: string): Promise<unknown> {
    return this.pawl.advanceTo(new Date(Temporal.ZonedDateTime.from(`2027-${time.replace(" ", "T")}[${timezone}]`).epochMilliseconds));
  }

  /** The job's records, oldest first. */
  async records(): Promise<string[]> {
    const past = (await this.pawl.client.jobs.occurrences(ID, { limit: 100 })).filter(({ at }) => new Date(at) <= this.pawl.now());
    return past.map(({ at, status, reason, range_count: count = 1 }) =>
      [local(at), status, reason && `(${reason})`, count > 1 && `x${count}`].filter(Boolean).join(" "),
    );
  }

  async status(): Promise<string> {
    return (await this.pawl.client.jobs.get(ID)).status;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.pawl.close();
  }
}
