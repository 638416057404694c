// Scales test sizes. `npm test` sets PAWL_TEST_QUICK=1 for smaller sizes. Full sizes are used by `npm run test:all`, by `npm run mutants`
// and when a file is run directly. bin/testfiles.mjs lists the files that `npm test` skips entirely.

const isQuick = process.env["PAWL_TEST_QUICK"] === "1";

/** `quick` in `npm test`, otherwise `full`. */
export function sized<T>(quick: T, full: T): T {
  return isQuick ? quick : full;
}
