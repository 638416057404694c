// Tests that the current code can open data written by each release. The cases are:
// - a single node that was killed while it was working
// - the same node, opened years later
// - the only surviving member of a three-node cluster
// - a scheduled backup
// - an incremental backup
// - the single node after more work: killed with a long log tail, stopped cleanly, and from a backup (see endings.ts)
// The responses must match what the release itself returned for that data (see make.ts).
// Of the releases before the last, CI's share opens each one's killed node, and takes the other cases from one of them.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import { root, temporaryFolder } from "../support/processes.ts";
import { SEED } from "../support/seeds.ts";
import { DatedNode } from "./dated.ts";
import { endings, endingsOf, openEnding, TAIL, type Ending } from "./endings.ts";
import type { Credentials } from "./fill2.ts";
import { assertCompatible } from "./kept.ts";
import { ids, openAlone, openLater, openMember, unpack } from "./opened.ts";
import type { Row, Rows, ApiSnapshot } from "./seen.ts";
import { readRecords, resume } from "./seen2.ts";
import { readV3 } from "./seen3.ts";
import { readV4, restoreV4 } from "./seen4.ts";
import { readV5 } from "./seen5.ts";
import { readV6 } from "./seen6.ts";
import { readV7, restoreV7 } from "./seen7.ts";
import { readV8 } from "./seen8.ts";
import { folderOf, lastRelease, recorded, versions, type Version } from "./versions.ts";

// oxfmt-ignore
const definition = [
  "job_type", "schedule", "priority", "namespace", "description", "labels", "overlap", "delivery", "timeout", "retry", "misfire",
  "placement", "payload", "revision",
];
/** Fields added in version 2. Responses may gain fields, but these must not appear on a job that didn't set them. */
const addedInV2 = ["heartbeat_timeout", "max_concurrent", "concurrency_key", "queue", "resources", "keep_result", "depends_on", "alert"];
const addedInV3 = ["every_node", "owner", "output_encoding", "exit_codes", "status_codes", "keep_output", "inputs"];
const addedInV4 = ["traceparent"];
const addedInV5 = ["rate", "burst", "keep", "give_up_on_timeout", "lost_if_evicted"];
/** Its only field, `large_values`, is no longer shown. */
const addedInV6: readonly string[] = [];
const addedInV7 = ["wait_for_target"];
const addedInV8 = ["expires"];

type Recorded = {
  readonly alone: ApiSnapshot & {
    readonly tokens: Readonly<Record<string, string | null>>;
    readonly repeated: unknown;
    readonly next: unknown;
  };
  readonly member: ApiSnapshot & { readonly told: unknown };
  /** Recorded only for version 2 and later. */
  readonly credentials?: Readonly<Record<string, Credentials>>;
  readonly records?: unknown;
  readonly resumed?: unknown;
  /** The expected result of `readV3`. Recorded only for version 3 and later. */
  readonly third?: unknown;
  /** The expected results of `readV4` and `restoreV4`. Recorded only for version 4 and later. */
  readonly fourth?: unknown;
  readonly restored?: unknown;
  /** The expected results of `readV5`, on the data and on the backup. Recorded only for version 5 and later. */
  readonly fifth?: unknown;
  readonly fifthRestored?: unknown;
  /** Likewise for `readV6`. */
  readonly sixth?: unknown;
  readonly sixthRestored?: unknown;
  /** Likewise for `readV7`, and the expected result of `restoreV7`. */
  readonly seventh?: unknown;
  readonly seventhRestored?: unknown;
  readonly incremental?: unknown;
  /** Likewise for `readV8`. */
  readonly eighth?: unknown;
  readonly eighthRestored?: unknown;
};

async function nodeOn(t: TestContext, version: Version, id: string, ending?: Ending): Promise<DatedNode> {
  const nodes: DatedNode[] = [];
  const folder = temporaryFolder(t, () => Promise.all(nodes.map((node) => node.end("SIGKILL"))));
  unpack(ending === undefined ? join(folderOf(version), "data.tar.gz") : endingsOf(version), folder);
  nodes.push(...(await DatedNode.cluster(root, join(folder, ending ?? ""), [id])));
  return nodes[0] as DatedNode;
}

function filterMapRows(rows: Rows, choose: (row: Row) => Row | undefined): Rows {
  return Object.fromEntries(
    Object.entries(rows).flatMap(([name, row]) => {
      const part = choose(row);
      return part === undefined ? [] : [[name, part]];
    }),
  );
}

/** Keeps only what doesn't change over time: job definitions and finished runs. */
function timeless({ number }: Version, { jobs, executions }: ApiSnapshot): { readonly jobs: Rows; readonly executions: Rows } {
  const fields = [definition, addedInV2, addedInV3, addedInV4, addedInV5, addedInV6, addedInV7, addedInV8].slice(0, number).flat();
  // `readV4` sets the debounced jobs again, `readV8` updates the series, and a body with a `keep` is gone by then.
  const touched = /(?::debounced|-series|:note:kept|:kept-.+)$/;
  const untouched = filterMapRows(jobs, (row) => (touched.test(String(row["job_id"])) ? undefined : row));
  const defined = filterMapRows(untouched, (row) => Object.fromEntries(fields.map((name) => [name, row[name]])));
  return { jobs: defined, executions: filterMapRows(executions, (row) => (String(row["end_time"]).startsWith("2026") ? row : undefined)) };
}

/** What an ending must keep. A backup has no run history, so its jobs show nothing of their last runs. */
function keptBy(ending: Ending, version: Version, seen: ApiSnapshot): object {
  const { jobs, executions } = timeless(version, seen);
  const tail = filterMapRows(seen.jobs, (row) => (String(row["job_id"]).startsWith(TAIL) ? row : undefined));
  const states = Object.values(tail).map(({ job_id, status, next_run, running }) => ({ job_id, status, next_run, running }));
  // A restore pauses the backup schedule, which is a job too.
  const { "pawl~backup": _, ...restored } = jobs;
  return ending === "backup" ? { jobs: restored, states } : { jobs, states, tail, executions };
}

function tokenOf({ executions }: ApiSnapshot, id: string): bigint {
  return BigInt(String(executions[id]?.["fencing_token"] ?? 0));
}

test("the README names the commit of each version", () => {
  const page = readFileSync(join(root, "test", "released", "README.md"), "utf8");
  const rows = [...page.matchAll(/^\| (\d+) \| `(\w+)` \|$/gm)].map(([, number, commit]) => ({ number: Number(number), commit }));
  assert.deepEqual(rows, versions);
});

for (const version of versions) {
  const data = recorded(version, "data") as Recorded;
  const { alone, member, credentials, records, resumed, third, fourth, restored, fifth, fifthRestored, sixth, sixthRestored } = data;
  const { seventh, seventhRestored, incremental, eighth, eighthRestored } = data;

  test(`data of ${version.commit} open whole, and what ran goes on`, async (t) => {
    const node = await nodeOn(t, version, ids.alone);
    const { seen, lasting, repeated } = await openAlone(node);
    const { tokens, next, ...kept } = alone;
    assertCompatible(version, "data of a node", kept, { ...lasting, repeated });
    const running = Object.keys(seen.executions).filter((id) => seen.executions[id]?.["status"] === "running");
    assert.ok(running.length > 1 && running.every((id) => tokenOf(seen, id) > BigInt(tokens[id] ?? 0)), "with higher tokens");
    if (credentials !== undefined) {
      assertCompatible(version, "data of a node, its records", records, await readRecords(node));
      assertCompatible(version, "data of a node, resumed", resumed, await resume(node, credentials));
    }
    if (third !== undefined) assertCompatible(version, "data of a node, what version 3 added", third, await readV3(node));
    if (fourth !== undefined) assertCompatible(version, "data of a node, what version 4 added", fourth, await readV4(node));
    if (fifth !== undefined) assertCompatible(version, "data of a node, what version 5 added", fifth, await readV5(node));
    if (sixth !== undefined) assertCompatible(version, "data of a node, what version 6 added", sixth, await readV6(node));
    if (eighth !== undefined) assertCompatible(version, "data of a node, what version 8 added", eighth, await readV8(node));
    if (seventh !== undefined) assertCompatible(version, "data of a node, what version 7 added", seventh, await readV7(node));

    await node.end("SIGKILL");
    const later = await openLater(node);
    const stillThere = { ...timeless(version, later.seen), next: later.next };
    assertCompatible(version, "data of a node, years later", { ...timeless(version, alone), next }, stillThere);
  });

  const isDrawn = version.number >= lastRelease.number || version.number === 1 + (SEED % (lastRelease.number - 1));
  if (process.env["PAWL_TEST_SHARE"] === "1" && !isDrawn) continue;

  for (const ending of endings) {
    test(`the work of ${version.commit} is all there (${ending})`, async (t) => {
      const [before, after] = await openEnding(await nodeOn(t, version, ids.alone, ending), ending);
      assertCompatible(version, `data after more work (${ending})`, keptBy(ending, version, before), keptBy(ending, version, after));
    });
  }

  if (restored !== undefined) {
    test(`a scheduled backup of ${version.commit} is restored, and its runs finish`, async (t) => {
      const node = await nodeOn(t, version, "restored");
      assertCompatible(version, "data of a backup", restored, await restoreV4(node));
      if (fifth !== undefined) assertCompatible(version, "data of a backup, what version 5 added", fifthRestored, await readV5(node));
      if (sixth !== undefined) assertCompatible(version, "data of a backup, what version 6 added", sixthRestored, await readV6(node));
      if (eighth !== undefined) assertCompatible(version, "data of a backup, what version 8 added", eighthRestored, await readV8(node));
      if (seventh !== undefined) assertCompatible(version, "data of a backup, what version 7 added", seventhRestored, await readV7(node));
    });
  }

  if (incremental !== undefined) {
    test(`an incremental backup of ${version.commit} is restored with its shared bodies`, async (t) => {
      assertCompatible(version, "data of an incremental backup", incremental, await restoreV7(await nodeOn(t, version, "incremental")));
    });
  }

  test(`what a member of three has from ${version.commit} goes on by force`, async (t) => {
    const { told, seen, lasting } = await openMember(await nodeOn(t, version, ids.member), root);
    assertCompatible(version, "data of a member", member, { told, ...lasting });
    const [running, ended] = [true, false].map((isRunning) =>
      Object.keys(seen.executions).filter((id) => (seen.executions[id]?.["status"] === "running") === isRunning),
    ) as [string[], string[]];
    assert.ok(
      running.every((id) => ended.every((older) => tokenOf(seen, older) < tokenOf(seen, id))),
      "with higher tokens",
    );
  });
}
