// Compares refusals with the code of 0.8.0: the bytes that are stored under a hold, and what its members make of a forwarded one.

import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { pathToFileURL } from "node:url";
import type { CodedError, PawlError } from "../../src/base/errors.ts";
import { encodeFrame } from "../../src/cluster/frames.ts";
import { Bulk, BulkWriter } from "../../src/jobs/bulk.ts";
import type { Command } from "../../src/jobs/command.ts";
import { RefusalError, worded } from "../../src/jobs/refusals.ts";
import type { JobSpec } from "../../src/definition/spec.ts";
import { hourly, HOUR, Machine, NOON, spec } from "../jobs/machine.ts";
import { releasedNames, sampleRefusal } from "../jobs/sample-refusals.ts";
import { builtRelease } from "./compat/builds.ts";
import { LAST_RELEASE } from "./versions.ts";

function released<Module>(path: string): Promise<Module> {
  return import(pathToFileURL(join(builtRelease(LAST_RELEASE), path)).href) as Promise<Module>;
}

function batchOf(key: string, jobs: readonly (readonly [id: string, of: JobSpec])[], dueMs: (at: number) => number): Command {
  const writer = new BulkWriter();
  for (const [id, of] of jobs) writer.add(id, of);
  const batch = writer.take();
  for (const at of jobs.keys()) new Bulk(batch).setDueMs(at, dueMs(at));
  return { kind: "createMany", key: { scope: key, bodyHash: "h" }, batch };
}

test("under a hold, the refusals of a batch are stored as 0.8.0 stores them", async () => {
  const after = (...ids: string[]): JobSpec => spec({ kind: "after", upstreams: ids.map((jobId) => ({ jobId, on: "success" })) });
  const plain = ["a", "a", "odd", "b", "c"].map((id) => [id, spec(hourly)] as const);
  const commands = [
    batchOf(
      "chained",
      [
        ["d", after("missing")],
        ["e", after("e")],
        ["f", after("x", "x")],
      ],
      () => 0,
    ),
    batchOf("plain", plain, (at) => (at === 2 ? -1 : NOON + HOUR)),
  ];
  const { Machine: Released } = await released<{ Machine: typeof Machine }>("test/jobs/machine.ts");
  const [own, old] = [Machine, Released].map((Build) => {
    const machine = new Build({ jobsMax: 2, liveMax: 100 });
    machine.entry([{ kind: "raiseVersion", to: 8 }]);
    const refused = commands.map((command) => machine.one(command)).flatMap((reply) => (reply.kind === "done" && reply.refused) || []);
    return { refused: refused.length, rows: [...machine.cold.rows], hash: machine.state.hash() };
  });
  assert.deepEqual(own, old);
  assert.equal(own?.refused, 6);
});

test("a member of 0.8.0 tells its caller the same code and reason for every forwarded refusal", async () => {
  const { decodeFrame } = await released<{ decodeFrame(value: unknown[]): { outcome: PawlError } }>("src/cluster/frames.ts");
  const { reasonOf } = await released<{ reasonOf(error: CodedError): string | undefined }>("src/protocol/error-reasons.ts");
  for (const name of releasedNames) {
    const why = sampleRefusal(name);
    const { outcome } = decodeFrame(encodeFrame({ kind: "answer", id: { birth: 1, number: 1 }, outcome: new RefusalError(why) }));
    assert.deepEqual([outcome.code, reasonOf(outcome), outcome.outcome], [why.code, worded(why).reason, "rejected"], name);
  }
});
