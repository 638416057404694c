// Mutants for job dependencies, dead letters and alerts.

import { mutant, SEEDS, type Mutant } from "./mutant.ts";

const following = "test/jobs/dependencies.test.ts";
const outcomes = "test/jobs/outcomes.test.ts";
const messages = "test/jobs/messages.test.ts";
const listing = "test/jobs/alertevents.test.ts";
const outage = "test/cluster/outage.test.ts";
const notices = "test/planner/overdue.test.ts";

export const followers: readonly Mutant[] = [
  mutant("H18a", "an end is named by two runs", SEEDS, {
    file: "src/jobs/chains/table.ts",
    find: "common === undefined ? noEnds : edge.ends.filter",
    put: "common === undefined ? edge.ends : edge.ends.filter",
  }),
  mutant("H18a", "a later failure doesn't clear earlier ends", following, {
    file: "src/jobs/chains/dependencies.ts",
    find: "isGood === undefined || isReleased ? ends : noEnds",
    put: "ends",
  }),
  mutant("H18a", "a run released by its upstream job is missed when late", "test/planner/unblocked.test.ts", {
    file: "src/planner/schedules/misfire.ts",
    find: " && !jobs.has(job, jobFlags.follows)",
    put: "",
  }),
  mutant("H18b", "a wide fan-out stops after one entry", following, {
    file: "src/jobs/chains/table.ts",
    find: "    telling.isStored = true;\n",
    put: "    this.tellings.delete(job);\n    telling.isStored = true;\n",
  }),
  mutant("H18b", "a fan-out starts over after a restart", following, {
    file: "src/jobs/chains/table.ts",
    find: "  const from = input.u32();\n  const ends",
    put: "  const from = Math.min(1, input.u32());\n  const ends",
  }),
  mutant("H18c", "a failed job is removed although others wait for it", following, {
    file: "src/jobs/chains/dependencies.ts",
    find: "if (isLast && !awaitsRedrive(state, edge)) links.detach",
    put: "if (isLast) links.detach",
  }),
  mutant("H18c", "a job created after an end waits for another one", following, {
    file: "src/jobs/chains/linking.ts",
    find: "  if (links.isReleased(job)) release(state, job);\n",
    put: "",
  }),
  mutant("H18d H16.10", "two users can redrive the same failure at once", outcomes, {
    file: "src/jobs/dead-letters/table.ts",
    find: "  state.cold.del(coldKeys.deadLetter(jobId));\n",
    put: "",
  }),
  mutant("H18d", "a skipped run hides that the last run failed", outcomes, {
    file: "src/jobs/dead-letters/outcomes.ts",
    find: "  const isLost = isFailure(record.ending);\n",
    put: "  const isLost = isFailure(record.ending);\n  if (!isLost) jobs.mark(job, jobFlags.dead, false);\n",
  }),
  mutant("H18e", "an event doesn't name the job's owner", outcomes, {
    file: "src/jobs/dead-letters/outcomes.ts",
    find: ", ...(owner && { owner })",
    put: "",
  }),
  mutant("H18e", "an alert that fails raises the next one", outcomes, {
    file: "src/jobs/dead-letters/outcomes.ts",
    find: "alerts.rows.size === 0 || alerts.rows.has(job) || !alerts.hears(event)",
    put: "!alerts.hears(event)",
  }),
  mutant("H18e", "an alert without children reports them", "test/library/parents.test.ts", {
    file: "src/jobs/alerts/table.ts",
    find: "  if (skipsChildren && subject.isChild) return false;\n",
    put: "",
  }),
  mutant("H18e", "an alert repeats events that it has sent", SEEDS, {
    file: "src/jobs/alerts/table.ts",
    find: "    this.set(job, { ...alert, ...nothingWaits, toldAtMs: nowMs });\n",
    put: "    this.set(job, { ...alert, toldAtMs: nowMs });\n",
  }),
  mutant("H18e", "two leaders report the same overdue execution", notices, {
    file: "src/jobs/alerts/messages.ts",
    find: "alert === undefined || alert.overdueSeenMs !== fromMs",
    put: "alert === undefined",
  }),
  mutant("H18e", "the events of a message that failed are lost", SEEDS, {
    file: "src/jobs/alerts/messages.ts",
    find: "  if (news === undefined) return;\n",
    put: "  if (news === undefined || ending !== COMPLETED) return;\n",
  }),
  mutant("H18e", "the events of a skipped message are lost", messages, {
    file: "src/jobs/alerts/messages.ts",
    find: 'supports(state, "alertRedelivery") && news !== undefined',
    put: "state.version > 3 && news !== undefined",
  }),
  mutant("H18e", "a message that failed before the upgrade is never sent", messages, {
    file: "src/migrations/raise-version.ts",
    find: "if (from < 3 && to >= 3) recoverMessages",
    put: "if (from < 2 && to >= 3) recoverMessages",
  }),
  mutant("H18e", "version 2 takes events back, which older members don't", messages, {
    file: "src/jobs/alerts/messages.ts",
    find: 'if (!supports(state, "alertRedelivery") || !state.alerts.rows.has(job)) return;',
    put: "if (!state.alerts.rows.has(job)) return;",
  }),
  mutant("H18e", "a redrive sends events that the next message sends too", outage, {
    file: "src/jobs/dead-letters/apply.ts",
    find: "isPutBack ? takeNow(state, job) : carried",
    put: "carried",
  }),
  mutant("H18e", "a message is given up after three attempts", outage, {
    file: "src/jobs/alerts/retries.ts",
    find: "maxAttempts: limits.attemptsMax",
    put: "maxAttempts: 3",
  }),
  mutant("H18e", "a corrected alert keeps retrying the old address", outage, {
    file: "src/jobs/apply/applychanges.ts",
    find: "isMessage(state, slot)) cancelLive(state, slot);",
    put: "isMessage(state, slot)) break;",
  }),
  mutant("H18e", "a muted alert doesn't count what it drops", messages, {
    file: "src/jobs/alerts/messages.ts",
    find: "return countDropped(state, job, events.length + more);",
    put: "return;",
  }),
  mutant("H18e", "a job that keeps failing crowds out its own recovery", listing, {
    file: "src/jobs/alerts/table.ts",
    find: 'if (supports(version, "countedAlertEvents")) return this.set(',
    put: "if (version >= 5) return this.set(",
  }),
  mutant("H18e", "version 3 marks unknown outcomes, which older members don't", listing, {
    file: "src/jobs/dead-letters/outcomes.ts",
    find: 'event === "failed" && supports(state, "countedAlertEvents")',
    put: 'event === "failed"',
  }),
  mutant("H18e", "a restarted replica stores an alert in another order", messages, {
    file: "src/jobs/alerts/table.ts",
    find: "encodeAlert(this.rows.get(job) as AlertRow)",
    put: "utf8Bytes(JSON.stringify(this.rows.get(job)))",
  }),
];
