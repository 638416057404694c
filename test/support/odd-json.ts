// JSON texts that applications pass on without controlling them, and that Pawl must keep unchanged.

import { limits } from "../../src/limits.ts";

/** Each is small enough for a result. */
export const ODD_VALUES: readonly string[] = [
  '{"team":{"constructor":"x","prototype":{"a":1}},"__proto__":{"admin":true},"toJSON":1,"toString":2}',
  String.raw`{"\udc80":"a\ud83d\u0000","$secret":"\ud800"}`,
  '{"job_type":"shell","command":"x","cwd":{"toString":1},"payload":{"constructor":1}}',
  `${'{"a":['.repeat(limits.valueMaxDepth / 2)}1e+300${"]}".repeat(limits.valueMaxDepth / 2)}`,
];

export const MANY_KEYS = JSON.stringify(Array.from({ length: 4_000 }, (_, x) => ({ x, y: 1, z: 2 })));
