// Lists the responses that were changed on purpose because a release got them wrong. Any other response may change only by gaining fields.
// Each correction has these fields:
// - `call` is the name of the call, as printed by the failing test.
// - `at` is a path in the response, such as ["body", "retry", "max_delay"]. Use [] for the whole response.
// - `now` is the new expected value, or undefined if the field was removed.
// - `why` says what was wrong.

export type Corrected = {
  readonly call: string;
  readonly at: readonly string[];
  readonly now: unknown;
  readonly why: string;
  /** The version whose response is corrected. Defaults to all versions. */
  readonly version?: number;
};

function lostAttempts(version: number, executionIds: readonly string[]): readonly Corrected[] {
  return [["jobs", "carried"], ["jobs", "newest"], ...executionIds.map((id) => ["executions", id])].map((place) => ({
    version,
    call: "data of a node",
    at: [...place, "retries"],
    now: 0,
    why: "attempts that were lost with their node were counted as retries, though they use up none",
  }));
}

const IMPORT = "$ pawl job import {folder}/made/";

/**
 * Returns corrections that make these calls expect only the given exit code. Their output is still checked, but against another version's
 * recording.
 */
function nowExits(version: number, code: number, why: string, calls: readonly string[]): readonly Corrected[] {
  return calls.map((call) => ({ version, call, at: [], now: { code }, why }));
}

/** Corrections for calls on which two releases disagree. If a script succeeded with either release, it must still succeed today. */
const contradictions: readonly Corrected[] = [
  ...nowExits(3, 0, "an empty file was an error, which broke `generate-jobs | pawl job import -` on a day without jobs", [
    "$ pawl job import -",
    "$ pawl job import - --dry-run",
    "$ pawl job import - --crontab",
    `${IMPORT}empty`,
    `${IMPORT}blank`,
  ]),
  ...[2, 3].flatMap((version) => nowExits(version, 0, "a file with only comments is empty too", [`${IMPORT}comments.cron`])),
  { version: 2, call: `${IMPORT}blank`, at: ["stdout", "lines"], now: 0, why: "a file with only blank lines counts as empty" },
  ...nowExits(3, 0, "with a second node on the machine, `pawl dev` wasn't used", ["$ pawl queue get default (home: dev-and-node)"]),
  ...nowExits(3, 0, "an imported job wasn't found by its id of version 2", ["$ pawl job get cron-6edcc5"]),
  ...nowExits(2, 0, "version 3 released this id for the same line", ["$ pawl job get backup-6edcc5"]),
  ...[
    { call: "$ pawl job get cron-6edcc5", at: ["stdout", "job_id"], now: "backup-6edcc5" },
    ...Object.entries({ 0: "backup-6edcc5", 3: "rotate-bdb4a5", 4: "sync-a5832a", 7: "my-254dbb" }).map(([place, now]) => ({
      call: `${IMPORT}user.cron --tz UTC --dry-run`,
      at: ["stdout", "jobs", place, "job_id"],
      now,
    })),
  ].map((row) => ({ ...row, version: 2, why: "both ids are released: new imports get version 3's, and commands accept version 2's too" })),
];

const dryRuns = (...files: readonly string[]): string[] => files.map((file) => `${IMPORT}${file} --tz UTC --dry-run`);

/** Features added in version 3, where version 2 failed or did less. */
const additions: readonly Corrected[] = [
  ...nowExits(2, 0, "these formats couldn't be imported", dryRuns("anacrontab", "trim.timer", "ofelia.ini", "compose.yaml")),
  ...nowExits(2, 1, "these formats weren't recognized; now each entry is refused with advice", dryRuns("eventbridge.json", "quartz.xml")),
  ...nowExits(2, 0, "there were no files for Prometheus", ["$ pawl install --for prometheus --print"]),
  ...nowExits(2, 0, "commands took only one job", ["$ pawl job resume other plain"]),
  ...nowExits(2, 4, "commands took only one job", ["$ pawl job pause other nobody"]),
  { version: 2, call: "$ pawl job ls --prefix oth", at: ["stdout", "0", "revision"], now: 7, why: "those two calls now change the job" },
  {
    version: 2,
    call: "$ pawl audit ls --limit 1",
    at: ["stdout"],
    now: [{ action: "dashboard.code" }],
    why: "a link that logs in to the dashboard left no audit record",
  },
];

// oxfmt-ignore
export const corrected: readonly Corrected[] = [
  ...contradictions,
  ...additions,
  ...nowExits(2, 1, "a CronJob's command ran on the node, outside its image; it now needs a cluster that allows containers",
    dryRuns("cronjob.yaml")),
  {
    call: "pawl job get c-plain", at: ["stdout", "schedule", "anchor"], now: "2026-01-01T00:00:00.000Z",
    why: "`pawl job update --every` named the interval alone, and took away what it was counted from",
  },
  ...lostAttempts(1, ["4cqjrvrz-4", "4cqjrvrz-s"]),
  ...lostAttempts(2, ["zmgqtdde-4", "zmgqtdde-1e"]),
  ...["early-alert", "late-alert"].map((id) => ({
    version: 2, call: "data of a node, its records", at: ["alerts", id, "error"], now: "<error>",
    why: "an alert showed no error while its message was stuck, here in a paused queue",
  })),
  ...[5, 6].flatMap((version) => ["/apply/early", "/apply/late"].map((path) => ({
    version, call: "data of a node, what version 3 added", at: [path, "state_version"], now: undefined,
    why: "the state version rises soon after an upgrade, so it isn't compared",
  }))),
  ...["early", "late"].flatMap((namespace) => ["labelled", "kept"].map((key) => ({
    version: 5, call: "data of a backup, what version 5 added", at: [namespace, "stored", key, "result"], now: `${key.repeat(100)} written`,
    why: "a restore couldn't read the results that its backup had",
  }))),
];
