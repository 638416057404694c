// Where today's build may differ from what the last release's tests expect. Only three reasons count (docs/upgrades.md): a message for
// people has changed, something was added, or a wrong result was corrected and the changelog says so.

/** `at` is a file and line of the release, or the name of a Python test. `now` is part of the failure, so that another one still counts. */
type Tolerated = readonly [at: string, now: string, why: string];

const tolerated: readonly Tolerated[] = [
  ["process/results.test.ts:21", "current_step move", "a feature was added"],
  [
    "cli/operation.test.ts:139",
    "    1,\n    true,\n+   ",
    "a client checks on a server whose response is late, and the test counts requests",
  ],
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
