// Owns: how deep a test goes. `npm test` sets PAWL_TEST_QUICK=1 and gets smaller numbers. Everything else gets the full ones:
// `npm run test:all`, a single file, and `npm run mutants`. Whole files that `npm test` leaves out are listed in bin/testfiles.mjs.

const isQuick = process.env["PAWL_TEST_QUICK"] === "1";

/** `quick` in `npm test`, otherwise `full`. */
export function sized<T>(quick: T, full: T): T {
  return isQuick ? quick : full;
}
