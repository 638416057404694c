// Scales test sizes. `npm test` sets PAWL_TEST_QUICK=1 for smaller sizes; `npm run test:all`, single files and `npm run mutants` use the
// full ones. bin/testfiles.mjs lists the files that `npm test` skips entirely.

const isQuick = process.env["PAWL_TEST_QUICK"] === "1";

/** `quick` in `npm test`, otherwise `full`. */
export function sized<T>(quick: T, full: T): T {
  return isQuick ? quick : full;
}
