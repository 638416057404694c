// Where today's build may differ from what the last release's tests expect. Only three reasons count (docs/upgrades.md): a message for
// people has changed, something was added, or a wrong result was corrected and the changelog says so.

/** `at` is a file and line of the release, or the name of a Python test. `now` is part of the failure, so that another one still counts. */
type Tolerated = readonly [at: string, now: string, why: string];

// oxfmt-ignore
const tolerated: readonly Tolerated[] = [
  ["test_an_older_member_gets_older_requests", "KeyError: 'done'", "a 404 without an error code is a gateway's; no release sends one"],
  ["test_how_odd_handlers_end", "KeyError: 'error'", "a checkpoint can now hold JSON that was refused, such as the key `constructor`"],
  ["library/package.test.ts:29", "AssertionError", "workflows and queues were added, so the package is larger"],
  ["process/results.test.ts:21", "+   'overrun'", "the list of features for HTTP workers has grown"],
  ["process/roles.test.ts:248", "routes without a row", "routes were added"],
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
