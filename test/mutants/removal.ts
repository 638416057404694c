// Mutants for the removal that `keep`, expiry and erasure share (H50), and for filing (H52).

import { mutant, type Mutant } from "./mutant.ts";

const stateTest = "test/jobs/removal.test.ts";
const filing = "test/jobs/filing.test.ts";
const outbox = "test/library/outbox.test.ts";
const library = "test/library/erasure.test.ts";

export const removal: readonly Mutant[] = [
  mutant("H50a", "keep leaves a payload in its block", stateTest, {
    file: "src/jobs/finished/placing.ts",
    find: "listBlock(state, untilMs, job);",
    put: ";",
  }),
  mutant("H50a", "expiry leaves a payload in its block", stateTest, {
    file: "src/cluster/upkeep/expiry.ts",
    find: "if (scrub) this.io.propose(scrub);",
    put: "",
  }),
  mutant("H50a", "keep takes only a schedule's newest results", stateTest, {
    file: "src/jobs/finished/apply-leftovers.ts",
    find: "if (next !== 0)",
    put: "if (false)",
  }),
  mutant("H50b", "a dead letter loses its upstream result", stateTest, {
    file: "src/jobs/finished/apply-leftovers.ts",
    find: " || findDeadLetter(state, jobId) !== undefined",
    put: "",
  }),
  mutant("H50b", "a later keep takes an earlier run's result", stateTest, {
    file: "src/planner/finished/leftovers.ts",
    find: "next <= (leftovers.after ?? 0)",
    put: "false",
  }),
  mutant("H50b", "a second summary lacks the other items' results", stateTest, {
    file: "src/planner/finished/leftovers.ts",
    find: " || atOnce(awaitsSummarizing(state, jobId))",
    put: "",
  }),
  mutant("H50c", "a quiet log is never rolled", "test/cluster/log-age.test.ts", {
    file: "src/cluster/upkeep/log-retention.ts",
    find: "if (isStale) log.roll();",
    put: "",
  }),
  mutant("H50d", "a stranger's label has the same term", stateTest, {
    file: "src/cluster/answers/erasure-scope.ts",
    find: " && digests.includes(traceDigest(state, jobId, label))",
    put: "",
  }),
  mutant("H50d", "a job from before the upgrade gets no trace", stateTest, {
    file: "src/migrations/raise-version.ts",
    find: "noteUntraced(state);",
    put: ";",
  }),
  mutant("H50e", "an erased job no longer leads to its relatives", library, {
    file: "src/jobs/erasures/apply.ts",
    find: "for (const trace of traces)",
    put: "for (const trace of [])",
  }),
  mutant("H50e", "an erasure takes a child's siblings", library, {
    file: "src/cluster/answers/erasure-scope.ts",
    find: 'relation !== "parent" && !BUILT',
    put: "!BUILT",
  }),
  mutant("H50f", "an erasure that leaves data succeeds", library, {
    file: "src/library/erasures.ts",
    find: "gaps.length > 0 && !outcome.dry_run",
    put: "false",
  }),
  mutant("H50i", "an erasure's row overtakes an earlier row of that person", outbox, {
    file: "src/library/outbox/sender.ts",
    find: "if (earlier.length > 0) await pass({ dry_run: true });",
    put: "",
  }),
  mutant("H50i", "a person's later row overtakes their erasure", outbox, {
    file: "src/library/outbox/sender.ts",
    find: "isErased || ",
    put: "",
  }),
  mutant("H50i", "an erasure's row shares its round with later rows", outbox, {
    file: "src/library/outbox/sender.ts",
    find: "if (isErasure) return [...rows.values()];",
    put: "",
  }),
  mutant("H50g", "an erasure takes a dead letter with stored steps", library, {
    file: "src/cluster/answers/erasure-plans.ts",
    find: "!letter?.steps?.count",
    put: "true",
  }),
  mutant("H50h", "a finished job loses its labels when it is set again", library, {
    file: "src/planner/inherited.ts",
    find: "job === 0 && ended?.outline !== undefined ? settingsOf(wholeDefinition(state, ended)) : spec",
    put: "spec",
  }),
  mutant("H50e", "a dry run erases", library, {
    file: "src/api/routes/erasures.ts",
    find: "if (body.dry_run === true)",
    put: "if (false)",
  }),
  mutant("H52a", "a dependent's upstream result leaves the state", filing, {
    file: "src/cluster/upkeep/filing.ts",
    find: " || ordinals.has(run.ordinal)",
    put: "",
  }),
  mutant("H52a", "a group that will summarize again loses its results", filing, {
    file: "src/cluster/upkeep/filing.ts",
    find: "upstreams.has(run.jobId) && ended?.ordinal === run.ordinal",
    put: "false",
  }),
  mutant("H52a", "a dead letter's definition leaves the state", filing, {
    file: "src/jobs/finished/apply-filing.ts",
    find: "hasAged(state, ended) || mayRun(state, jobId)",
    put: "hasAged(state, ended)",
  }),
  mutant("H52b", "an identical set of a filed dependent is refused", filing, {
    file: "src/jobs/finished/apply-filing.ts",
    find: "schedule: spec.schedule, digest",
    put: "schedule: spec.schedule",
  }),
  mutant("H52c", "an erasure leaves filed results", filing, {
    file: "src/jobs/erasures/apply.ts",
    find: "return ownPlaces(about);",
    put: "return [];",
  }),
  mutant("H52c", "a later keep leaves filed results", filing, {
    file: "src/jobs/finished/apply-leftovers.ts",
    find: "segments.dropEarly(union(ranges, []));",
    put: "",
  }),
  mutant("H52c", "keep stops at a gap in the history", filing, {
    file: "src/jobs/finished/apply-leftovers.ts",
    find: "if (hasGap)",
    put: "if (false)",
  }),
  mutant("H52d", "a run that was live is never filed", filing, {
    file: "src/cluster/upkeep/filing.ts",
    find: "sequences.add(sorted[at] as number);",
    put: ";",
  }),
  mutant("H52d", "jobs from before the upgrade are never filed", filing, {
    file: "src/migrations/raise-version.ts",
    find: "noteUnfiled(state);",
    put: ";",
  }),
];
