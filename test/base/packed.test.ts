// Pawl finds its own files inside other programs' test environments.

import assert from "node:assert/strict";
import { test } from "node:test";
import { readOwn } from "../../src/base/packed.ts";

test("own files are found if a DOM has replaced URL with a class that lacks parse()", (t) => {
  const { URL: original } = globalThis;
  t.after(() => Object.assign(globalThis, { URL: original }));
  Object.assign(globalThis, { URL: Object.assign(class extends original {}, { parse: undefined }) });
  assert.match(Buffer.from(readOwn("package.json")).toString(), /"name": "pawl"/);
});
