// Lists the responses about a release's data that were changed on purpose. Any other may change only by gaining fields.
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

function largeValues(version: number, keys: readonly string[]): readonly Corrected[] {
  return keys
    .flatMap((key) => [`early-${key}`, `late-${key}`])
    .map((id) => ({
      version,
      call: "data of a node",
      at: ["jobs", id, "large_values"],
      now: undefined,
      why: "jobs showed an option that does nothing",
    }));
}

const scans = ["depot:scan:finished", "depot:scan:waiting"];
const ONLY_FOR_OLD_PROGRAMS = "only the command line of 0.7.0 read this list, which never changed";

// oxfmt-ignore
export const corrected: readonly Corrected[] = [
  ...largeValues(6, scans),
  ...largeValues(7, [...scans, "yard:survey:redriven", "yard:survey:updated"]),
  ...largeValues(8, [...scans, "yard:survey:updated"]),
  ...["/apply/early", "/apply/late"].flatMap((path) => [
    ...[4, 5, 6, 7, 8].map((version) => ({
      version, call: "data of a node, what version 3 added", at: [path, "features"], now: undefined, why: ONLY_FOR_OLD_PROGRAMS,
    })),
    { call: "data of a held node", at: ["third", path, "features"], now: undefined, why: ONLY_FOR_OLD_PROGRAMS },
  ]),
  ...lostAttempts(1, ["4cqjrvrz-4", "4cqjrvrz-s"]),
  ...lostAttempts(2, ["zmgqtdde-4", "zmgqtdde-1e"]),
  ...["early-alert", "late-alert"].map((id) => ({
    version: 2, call: "data of a node, its records", at: ["alerts", id, "error"], now: "<error>",
    why: "an alert showed no error while its message was stuck, here in a paused queue",
  })),
  ...[5, 6, 7, 8].flatMap((version) => ["/apply/early", "/apply/late"].map((path) => ({
    version, call: "data of a node, what version 3 added", at: [path, "state_version"], now: undefined,
    why: "the state version rises soon after an upgrade, so it isn't compared",
  }))),
  ...["early", "late"].flatMap((namespace) => ["labelled", "kept"].map((key) => ({
    version: 5, call: "data of a backup, what version 5 added", at: [namespace, "stored", key, "result"], now: `${key.repeat(100)} written`,
    why: "a restore couldn't read the results that its backup had",
  }))),
];
