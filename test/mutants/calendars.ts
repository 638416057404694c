// Mutants for calendars: holidays, and rescheduling after a calendar changes.

import { mutant, type Mutant } from "./mutant.ts";

const refresh = "test/planner/refresh.test.ts";
const holidays = "test/schedule/holidays.test.ts";

export const calendars: readonly Mutant[] = [
  mutant("H16.8", "a run fires before it is checked against the new calendar", refresh, {
    file: "src/jobs/schedules/refresh.ts",
    find: "job >= refresh.from && dueMs > refresh.atMs",
    put: "job >= refresh.from && dueMs < refresh.atMs",
  }),
  mutant("H16.8", "a run that comes due during a calendar refresh is dropped", refresh, {
    file: "src/planner/schedules/refresh.ts",
    find: "this.book.first(job, Math.max(atMs, jobs.lastAtMs[job] as number))",
    put: "this.book.first(job, Math.max(nowMs, jobs.lastAtMs[job] as number))",
  }),
  mutant("H16.8", "the leader keeps using the old calendar", refresh, {
    file: "src/planner/schedulebook.ts",
    find: "known.text === text && known.calendar === calendar",
    put: "known.text === text",
  }),
  mutant("H16.8", "a calendar is deleted while jobs use it", refresh, {
    file: "src/jobs/schedules/apply-calendars.ts",
    find: "    if (isUsed) return refused",
    put: "    if (isUsed && index < 0) return refused",
  }),
  mutant("H16.8", "a job finishes although its calendar could still be fixed", refresh, {
    file: "src/jobs/chains/dependencies.ts",
    find: " || isStopped(state, job)) return false;",
    put: ") return false;",
  }),
  mutant("H21b", "a job that has used up its runs is due after a calendar change", refresh, {
    file: "src/jobs/schedules/apply-calendars.ts",
    find: " || isUsedUp(state, job))) continue;",
    put: ")) continue;",
  }),
  mutant("H16.8", "a restart forgets jobs that their calendar stopped", refresh, {
    file: "src/jobs/state.ts",
    find: "isStopped(this, used[i] as number)) this.calendars.stop(",
    put: "isStopped(this, 0)) this.calendars.stop(",
  }),
  mutant("H16.8", "moving runs off holidays skips a day", holidays, {
    file: "src/schedule/holidays.ts",
    find: "day = Math.max(day, this.dayOf(dueMs));",
    put: "day = Math.max(day + 1, this.dayOf(dueMs));",
  }),
];
