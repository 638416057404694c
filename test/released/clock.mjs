// Load with `--import` to move the wall clock of all threads ahead by PAWL_TEST_AHEAD_MS. The monotonic clock is unaffected.

const realNow = Date.now.bind(Date);
const aheadMs = Number(process.env["PAWL_TEST_AHEAD_MS"]);
Date.now = () => realNow() + aheadMs;
