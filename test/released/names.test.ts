// Every export of the last release still exists, since editors offer them all. So does every command, flag, route, field, setting and
// metric that its manual mentions.

import assert from "node:assert/strict";
import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { needsPython } from "../python/python.ts";
import { root } from "../support/processes.ts";
import { breaks } from "./breaks.ts";
import { builtRelease } from "./compat/builds.ts";
import { namesOf } from "./names.ts";
import { LAST_RELEASE } from "./versions.ts";

/** One of each kind, in case a reader of names finds none. */
// oxfmt-ignore
const SAMPLES = [
  "import pawl/jobs JobContext", "client jobs submit", "pawl job ls --label", "setting worker.slots", "variable PAWL_TOKEN_FILE",
  "python pawl Pawl enqueue key", "GET /api/v1/jobs takes limit", "POST /api/v1/jobs takes retry max_attempts",
  "GET /api/v1/jobs/{job_id} returns status", "metric pawl_jobs", "python pawl.types HttpPayloadUrl2",
];
const EXPORT = /^(?:import|python) \S+ \S+$/;

await test("no name that the release exported, or that its manual shows, is gone", needsPython(), async (t) => {
  const release = builtRelease(LAST_RELEASE);
  const manual = globSync([join(release, "README.md"), join(release, "docs/*.md")]).map((file) => readFileSync(file, "utf8"));
  const words = new Set([/\w+/g, /[\w-]+/g, /\w+\.\w+/g, /\/[\w/{}.-]+/g].flatMap((word) => manual.join().match(word) ?? []));
  const shown = [...(await namesOf(t, release))].filter((name) => EXPORT.test(name) || words.has(name.slice(name.lastIndexOf(" ") + 1)));
  const unread = SAMPLES.filter((name) => !shown.includes(name));
  assert.deepEqual(unread, []);
  t.diagnostic(`${shown.length} names`);

  const current = await namesOf(t, root);
  const missing = shown.filter((name) => !current.has(name));
  const intended = breaks.flatMap(({ gone }) => gone ?? []);
  const unintended = missing.filter((name) => !intended.some((gone) => name.includes(gone)));
  const stale = intended.filter((gone) => !missing.some((name) => name.includes(gone)));
  assert.deepEqual({ unintended, stale }, { unintended: [], stale: [] });
});
