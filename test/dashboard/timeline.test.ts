// Tests the wording of a job's timeline, and how it decides that a change may have caused failures. Also tests the links from the audit
// page.

import assert from "node:assert/strict";
import { test } from "node:test";
import { linkedDescription } from "../../src/dashboard/access/audit-records.ts";
import { lastDecisiveRun, timelineEntries, suspectChanges, type Revision } from "../../src/dashboard/jobs/timeline-entries.ts";
import type { AuditRecord, Execution } from "../../src/dashboard/app/types.ts";

const STATUSES: Readonly<Record<string, string>> = { "+": "completed", "-": "failed", s: "skipped", "?": "unknown" };
const FIELDS: Readonly<Record<string, string>> = { U: "payload.url", D: "description" };

/**
 * Builds a job's history from a string. Each character stands for one minute, oldest first. "U" and "D" are changes to the job, and "T" is
 * the oldest revision that is still stored. Any character in STATUSES stands for a run.
 */
function historyFrom(signs: string): { revisions: Revision[]; runs: Execution[] } {
  const [revisions, runs]: [Revision[], Execution[]] = [[], []];
  for (const [minute, sign] of [...signs].entries()) {
    const at = new Date(minute * 60_000).toISOString();
    const [status, field] = [STATUSES[sign], FIELDS[sign]];
    const what = field === undefined ? { changes: [], truncated: true } : { changes: [{ field }] };
    if (status === undefined) revisions.unshift({ revision: minute, at, action: "changed", by: "anna", ...what });
    else runs.unshift({ execution_id: String(minute), status, scheduled_at: at, start_time: at } as Execution);
  }
  return { revisions, runs };
}

test("a change is named only if the job worked right before it and never since", async () => {
  const table: [string, number[]][] = [
    ["+U--", [1]],
    ["+sUs-s", [2]],
    ["+U-U-", [1, 3]],
    ["U+DU-", [3]],
    ["T+U-", [2]],
    ["+-U-", []],
    ["+?U-", []],
    ["+U+-", []],
    ["+U-+", []],
    ["U--", []],
    ["+D-", []],
    ["+-U", []],
    ["+TU-", []],
    ["+U?", []],
  ];
  for (const [signs, wanted] of table) {
    const { revisions, runs } = historyFrom(signs);
    const found = await suspectChanges(revisions, lastDecisiveRun(runs) as Execution, async ({ status, to = "9" }) => {
      return lastDecisiveRun(runs.filter((run) => (status ?? run.status) === run.status && run.scheduled_at < to));
    });
    assert.deepEqual(
      found.map(({ revision }) => revision),
      wanted,
      signs,
    );
  }
});

test("runs that ended alike are one line, unless a change lies between them", () => {
  const { revisions, runs } = historyFrom("U++D+--U");
  const lines = timelineEntries(revisions, runs).map((line) =>
    "newest" in line ? `${line.count} ${line.newest.status}` : line.revision.revision,
  );
  assert.deepEqual(lines, [7, "2 failed", "1 completed", 3, "2 completed", 0]);
});

test("the newest runs, and runs with different errors, keep their own lines", () => {
  const runs = historyFrom("------").runs.map((run, at) => ({ ...run, error: at === 5 ? "timeout" : "HTTP 404" }));
  assert.deepEqual(
    timelineEntries([], runs, 2).map((line) => "count" in line && line.count),
    [1, 1, 3, 1],
  );
});

test("an audit record links its target where a page shows it", () => {
  const linked = (action: string, target: string) => linkedDescription({ action, target, namespace: "shop" } as AuditRecord);
  assert.deepEqual(linked("job.update", "updated"), { before: "updated ", after: " in shop", path: ["jobs", "updated"], query: {} });
  assert.deepEqual(linked("secret.put", "key")?.query, { namespace: "shop" });
  assert.deepEqual(linked("drain.set", "node-a")?.path, ["nodes", "node-a"]);
  const without = [linked("job.create", "500 jobs"), linked("jobs.pause", "team=a"), linked("user.delete", "ben")];
  assert.deepEqual(without, [undefined, undefined, undefined]);
});
