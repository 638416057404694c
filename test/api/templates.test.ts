// A line that fits a template is stored, or refused, exactly as it would be without one.

import assert from "node:assert/strict";
import { test } from "node:test";
import { admin, type Requester } from "../../src/api/access/authentication.ts";
import type { Backend } from "../../src/api/backend.ts";
import { readChunk, type ReadChunk } from "../../src/api/bulkchunk.ts";
import { toNodeTime } from "../../src/api/job-input/caller-clock.ts";
import { fixedTimes } from "../../src/api/job-input/if-exists.ts";
import { PawlError } from "../../src/base/errors.ts";
import { ChunkCutter, onlyChunk, type Chunk } from "../../src/client/ndjson.ts";
import { Rights } from "../../src/jobs/access.ts";
import type { CreateMode } from "../../src/jobs/bulk.ts";
import { limits } from "../../src/limits.ts";
import { generator } from "../raft/cluster.ts";
import { seeds } from "../support/seeds.ts";

const NOW_MS = Date.UTC(2030, 0, 1);
const KEEP: CreateMode = { ifExists: "keep", declaresType: true };
// oxfmt-ignore
const SETTINGS = [
  "", ',"keep_result":true', ',"retry":{"max_attempts":5},"queue":"mail"', ',"labels":{"a":"é","payload":"x"}', ',"labels":{"job_id":"x"}',
  ',"namespace":"shop"', ',"namespace":"other"', ',"concurrency_key":"k","delivery":"at_most_once"', ',"paused":true', ',"timeout":"soon"',
  ',"inputs":{"a":"b"}', ',"schedule":{"cron":"H * * * *"}', ',"job_id":"id"', ',"job\\u005fid":"id"', ',"shedule":1', ',"labels":{"a":"b"',
  ',"traceparent":"00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01"', ',"depends_on":["a"]', ',"every_node":true',
];
const TIMES = [
  "",
  ...["2030-01-02T03:04:05.678Z", "2020-01-01T00:00:00+01:00", "tomorrow", ""].map((time) => `,"schedule_time":"${time}"`),
];
const IDS = ["", ...["id", "default:mail:7", "..", "a b", "\\u0061", "é"].map((id) => `,"job_id":"${id}"`)];
// oxfmt-ignore
const PAYLOADS = ["", ...[
  '{"to":"é","n":[1,2.5]}', '"a text"', "123456", "1", "{}", "null", '{"a":1,"a":2}', '{"n":9007199254740993}',
  '{ "a": 1 }', '{"a":1},"owner":"me"', '{"b":1,"2":1}', '{"$secret":"name"}', '{"a":',
].map((json) => `,"payload":${json}`)];

function backendOf(hasTemplates: boolean, validated: unknown[] = []): Backend {
  const validatePayload = (jobType: string, payload: unknown): void => {
    validated.push(payload);
    if (jobType === "strict" && payload !== 1) throw new PawlError("invalid", "payload: expected 1", { field: "payload" });
  };
  return { jobTypes: () => [], validatePayload, ignoresPayloadsOf: (jobType: string) => hasTemplates && jobType !== "strict" } as never;
}

function read(lines: readonly (string | Buffer)[], backend: Backend, caller: Requester, mode = KEEP, clock?: string): Promise<ReadChunk> {
  const chunk = onlyChunk(Buffer.concat(lines.flatMap((line) => [Buffer.from(line), Buffer.from("\n")])), 0, 1_000) ?? assert.fail();
  const timed = toNodeTime({ time: { shiftMs: () => 7_000 } } as never, () => clock);
  const isFixed = fixedTimes(mode, () => clock);
  return readChunk(chunk, backend, caller, NOW_MS, (line) => `made-${line}`, mode, timed, isFixed);
}

test("random lines give the same bytes and refusals with templates and without, for each caller", async () => {
  const scoped = (grant: string): Requester => ({ ...admin, number: 1, rights: new Rights([grant]) });
  const callers = [admin, scoped("jobs:write@shop"), scoped("jobs:read@shop")];
  const [withTemplates, without] = [backendOf(true), backendOf(false)];
  for (const seed of seeds(20)) {
    const random = generator(seed);
    // The first items are the usual ones.
    const pick = <T>(items: readonly T[]): T => items[Math.floor(random() ** 2 * items.length)] as T;
    const line = (): string =>
      `{"job_type":"${pick(["mail", "mail", "strict"])}"${pick(SETTINGS)}${pick(TIMES)}${pick(IDS.slice(1).concat(""))}${pick(PAYLOADS)}}`;
    const lines = [
      ...Array.from({ length: 200 }, line),
      Buffer.from('{"job_type":"mail","job_id":"a","payload":"\xff\xfe\xfd"}', "latin1"),
    ];
    const how = [pick(callers), pick([KEEP, { ...KEEP, ifExists: "replace" } as const]), pick([undefined, String(NOW_MS)])] as const;
    assert.deepEqual(await read(lines, withTemplates, ...how), await read(lines, without, ...how), `seed ${seed}`);
  }
});

test("the settings of many jobs are checked once, and none of their payloads is parsed", async () => {
  const validated: unknown[] = [];
  const backend = backendOf(true, validated);
  for (const id of ["a", "b", "c"]) {
    const { places } = await read([`{"job_type":"mail","keep_result":true,"job_id":"${id}","payload":{"to":"${id}"}}`], backend, admin);
    assert.deepEqual(places, [0]);
  }
  assert.deepEqual(validated, [1]);
});

test("a whole list is one chunk only if it would be cut into that one", () => {
  for (const seed of seeds(200)) {
    const random = generator(seed);
    const below = (bound: number): number => Math.floor(random() * bound);
    const lengths = Array.from({ length: 1 + below(5) }, () => [0, 5, limits.bulkChunkMaxBytes / 2 - 2 + below(3)][below(3)] as number);
    const [list, cursor] = [Buffer.from(lengths.map((length) => `${"x".repeat(length)}\n`).join("")), below(5)];
    const cutter = new ChunkCutter(cursor, 4);
    const copy = (chunk: Chunk): Chunk => ({ ...chunk, bytes: Buffer.from(chunk.bytes) });
    const chunks = [...cutter.cut(list).map(copy), ...cutter.end().map(copy)];
    const only = onlyChunk(list, cursor, 4);
    if (only !== undefined) assert.deepEqual([only], chunks, `seed ${seed}`);
    else assert.ok(chunks.length > 1 || list.length > limits.bulkChunkMaxBytes, `seed ${seed}`);
  }
});
