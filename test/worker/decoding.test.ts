// Tests `output_encoding`: output is stored as UTF-8, characters survive chunk boundaries, and secrets are masked.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { Executor } from "../../src/worker/executor.ts";
import { Vault } from "../../src/worker/secrets/vault.ts";
import { ask, face } from "../api/harness.ts";
import { runnerWith, settled, startBatch } from "./fixtures.ts";

const SECRET = "paßwort-1234";
const vault = new Vault();
vault.take(["k".repeat(43)]);
const secrets = { db: vault.encrypt("default", "db", SECRET, new Uint8Array(12)) };

/** Returns the stored output of a command that writes these bytes one at a time. */
async function storedOutput(outputEncoding: string, bytes: Uint8Array): Promise<string> {
  let id = "";
  const executor: Executor = {
    type: "shell",
    validate: () => undefined,
    run: async ({ output, executionId }) => {
      id = executionId;
      for (const byte of bytes) output.write("stdout", Uint8Array.of(byte));
      return { ok: true };
    },
  };
  const { runner, outputs } = runnerWith([executor], 100, vault);
  runner.start(startBatch([{ sequence: 1, token: 1, type: "shell", details: { payload: {}, secrets, outputEncoding } }]));
  await settled();
  return outputs
    .read(id)
    .map(({ text }) => text)
    .join("");
}

test("output is decoded, also when a character is split or cut off", async () => {
  assert.equal(await storedOutput("latin1", Buffer.from("stra\xdfe \x80", "latin1")), "straße €");
  assert.equal(await storedOutput("shift_jis", Uint8Array.of(0x93, 0xfa, 0x96, 0x7b, 0x93)), "日本\ufffd");
});

test("a secret is masked whether the command prints it as it got it or in its own encoding", async () => {
  for (const [encoding, written] of [
    ["latin1", "latin1"],
    ["latin1", "utf8"],
    ["utf-16le", "utf16le"],
  ] as const) {
    assert.equal(await storedOutput(encoding, Buffer.from(`<${SECRET}>`, written)), "<[secret db]>", `${encoding} ${written}`);
  }
});

test("an unknown encoding is refused when a job is created or updated", async () => {
  const { api } = await face();
  const job = { job_id: "a", job_type: "noop", schedule: { every: "PT1H" } };
  const responses = [
    await ask(api, "POST", "/api/v1/jobs", { ...job, output_encoding: "klingon" }),
    await ask(api, "POST", "/api/v1/jobs", { ...job, output_encoding: "ISO-8859-15" }),
    await ask(api, "PUT", "/api/v1/jobs/a", { output_encoding: "klingon" }),
    await ask(api, "PUT", "/api/v1/jobs/a", { output_encoding: null }),
  ];
  assert.deepEqual(
    responses.map(({ statusCode }) => statusCode),
    [422, 201, 422, 200],
  );
});
