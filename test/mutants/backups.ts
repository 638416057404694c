// Mutants for scheduled backups (H32), and for the checks of every copy (H10).

import { mutant, type Mutant } from "./mutant.ts";

const unit = "test/jobs/backups.test.ts";
const sim = "test/sim/backups.test.ts";
const sums = "test/storage/copy-sums.test.ts";
const offline = "test/cli/damaged-rows.test.ts";
const stores = "test/storage/stores.test.ts";

export const backups: readonly Mutant[] = [
  mutant("H32a", "an operator of all namespaces may change the backup job", unit, {
    file: "src/planner/access/authorization.ts",
    find: "if (namespace === SYSTEM_NAMESPACE) return this.need",
    put: "if (false) return this.need",
  }),
  mutant("H32a", "anyone may make a job depend on the backup job", unit, {
    file: "src/planner/access/authorization.ts",
    find: "if (jobId === BACKUP_JOB) this.need",
    put: "if (false) this.need",
  }),
  mutant("H32a", "a bulk operation selects the backup job", sim, {
    file: "src/cluster/answers/search/jobselector.ts",
    find: ".spec.namespace === SYSTEM_NAMESPACE",
    put: '.spec.namespace === ""',
  }),
  mutant("H32b", "a worker that offers the backup type gets the job", sim, {
    file: "src/jobs/apply/admission.ts",
    find: "SYSTEM_NAMESPACE) return worker === undefined;",
    put: "SYSTEM_NAMESPACE) return true;",
  }),
  mutant("H32b", "a user's job may have the backup type", unit, {
    file: "src/planner/access/authorization.ts",
    find: "    checkBackupType(namespace, jobType);\n",
    put: "",
  }),
  mutant("H32c", "a failed backup leaves the status as it was", sim, {
    file: "src/jobs/apply/backups.ts",
    find: "if (isFailure(record.ending))",
    put: "if (false)",
  }),
  mutant("H32c", "a cancelled run counts as a backup", unit, {
    file: "src/jobs/apply/backups.ts",
    find: 'endings[record.ending] !== "completed"',
    put: "isFailure(record.ending)",
  }),
  mutant("H32c", "a deleted schedule's run counts for the next schedule", unit, {
    file: "src/jobs/apply/backups.ts",
    find: " || jobs.has(job, jobFlags.deleted)",
    put: "",
  }),
  mutant("H32c", "a backup is overdue only by the job's next scheduled time", unit, {
    file: "src/planner/backup-status.ts",
    find: "nowMs <= dueMs + graceMs",
    put: "nowMs <= (nextAtMs ?? 0) + graceMs",
  }),
  mutant("H32d", "a restored copy goes on taking backups", unit, {
    file: "src/jobs/apply/applyrestored.ts",
    find: "  pauseRow(state, job);\n",
    put: "",
  }),
  mutant("H32d", "a restored copy retries the run that took its backup", unit, {
    file: "src/jobs/apply/applyrestored.ts",
    find: "while (jobs.liveHead[job] !== 0)",
    put: "while (false)",
  }),
  mutant("H32d", "a retry prunes by the old number to keep", unit, {
    file: "src/jobs/apply/applychanges.ts",
    find: "  if (jobId === BACKUP_JOB) cancelRuns(state, job);\n",
    put: "",
  }),
  mutant("H10g", "a sender doesn't sum its rows", sums, {
    file: "src/storage/copies/statecopy.ts",
    find: " || !this.ledger.matches()",
    put: "",
  }),
  mutant("H10g", "a sender believes a row that it reads again", sums, {
    file: "src/storage/copies/statecopy.ts",
    find: "this.doubted.size > 0 || ",
    put: "",
  }),
  mutant("H10c", "a copy sends rows that lie ahead of its reading", sums, {
    file: "src/storage/copies/statecopy.ts",
    find: "      // What lies ahead",
    put: '      if (this.isReading) this.dirty.set(key, "put" in op ? sealIn(op.value) : undefined);\n      // What lies ahead',
  }),
  mutant("H10g", "a receiver doesn't sum its rows", sums, {
    file: "src/storage/copies/statestage.ts",
    find: "if (ledger.matches()) return",
    put: "if (ledger) return",
  }),
  mutant("H10g", "a verifier counts a repeated row twice", sums, {
    file: "src/storage/copies/backup-rows.ts",
    find: "met[slot] === -1 && ",
    put: "",
  }),
  mutant("H10g", "a recovery gives rows up unasked", offline, {
    file: "src/offline.ts",
    find: "if (rowsDiffer && heir.acceptDamage !== true)",
    put: "if (false)",
  }),
  mutant("H10g", "a new member can replay the log from before accepted damage", "test/cli/damaged-rows.test.ts", {
    file: "src/cluster/recovery/mend.ts",
    find: "log.firstIndex === 1",
    put: "false",
  }),
  mutant("H32e", "a backup adopts an object whose deletion is on its way", stores, {
    file: "src/storage/backups/sharing.ts",
    find: "> (backups[0]?.index ?? 0)",
    put: "> 0",
  }),
  mutant("H32d", "a test copy prunes the backups of its running original", stores, {
    file: "src/storage/backups/catalog.ts",
    find: "backup.takenAtMs > untilMs",
    put: "untilMs < 0",
  }),
  mutant("H32e", "pruning ignores another attempt's marker", stores, {
    file: "src/storage/backups/scheduled.ts",
    find: "> system.wallMs())) return false",
    put: "< 0)) return false",
  }),
  mutant("H32e", "pruning takes an object that another backup names", stores, {
    file: "src/storage/backups/scheduled.ts",
    find: "    if (named.has(name)) continue;\n    await refusals",
    put: "    await refusals",
  }),
  mutant("H32f", "an attempt doesn't look whether its objects are still there", stores, {
    file: "src/storage/backups/sharing.ts",
    find: "if (!areListed)",
    put: "if (false)",
  }),
  mutant("H32f", "an object is never read again", stores, {
    file: "src/storage/backups/sharing.ts",
    find: "byAge.slice(due)",
    put: "byAge.slice(0)",
  }),
  mutant("H32g", "a segment's digest outlives an erasure", "test/cluster/incremental-backups.test.ts", {
    file: "src/cluster/hosted-backups.ts",
    find: "bodies.generationOf(segment.number), ",
    put: "",
  }),
  mutant("H32g", "objects stay once backups are no longer incremental", stores, {
    file: "src/storage/backups/scheduled.ts",
    find: "files.length === 0) return",
    put: "marker === undefined) return",
  }),
];
