// Where today's build may differ from what the last release's tests expect. Only three reasons count (docs/upgrades.md): a message for
// people has changed, something was added, or a wrong result was corrected and the changelog says so.

/** `at` is a file and line of the release, or the name of a Python test. `now` is part of the failure, so that another one still counts. */
type Tolerated = readonly [at: string, now: string, why: string];

const OWN_LOCK = "a workflow behind its own lock was told, wrongly, that it misuses one";

const tolerated: readonly Tolerated[] = [
  ["process/results.test.ts:21", "current_step move", "a feature was added"],
  [
    "cli/operation.test.ts:139",
    "    1,\n    true,\n+   ",
    "a client checks on a server whose response is late, and the test counts requests",
  ],
  ["library/children.test.ts:76", "It is waiting for its child ", "a message for people names the child by its call"],
  ["process/hooks.test.ts:164", "It is a hook of print ", "a message for people has the job's name before its id"],
  ["process/clean-up.test.ts:41", "dead-letter aside --type resize", "the advice selected more dead letters than were meant"],
  ["cli/selection.test.ts:20", "/api/v1/auth/me", "a relative time first asks for the node's clock, and the test looks at every request"],
  ["cli/selection.test.ts:48", "]: dead-letter ", "dead letters can now be selected by several labels"],
  ["cli/selection.test.ts:48", "    2,\n+   [\n", "the later lines are still refused, but the test keeps those dead letters' requests"],
  ["test_a_handler_behind_a_lock_frees_its_slot_for_a_child_with_a_near_deadline", "'behind a lock' not found", OWN_LOCK],
  ["test_a_handler_behind_a_lock_gets_time_to_go_on_and_is_never_suspended_silently", "([], False) != ([], True)", OWN_LOCK],
];

export function isTolerated(failure: string): boolean {
  // A release must pass its own tests without help.
  if (process.env["PAWL_TEST_TOLERATE"] === "0") return false;
  // Python reports all of a file's failures in one text.
  const [whole = "", ...inPython] = failure.split(/^ *={70}$/m);
  return (inPython.length > 0 ? inPython : [whole]).every((text) =>
    tolerated.some(([at, now]) => (text.includes(`/${at}:`) || text.includes(`: ${at} (`)) && text.includes(now)),
  );
}
