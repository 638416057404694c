// Files that users name are read up to a limit.

import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { readNamedFile } from "../../src/base/named-file.ts";
import { folder, ranWith } from "../cli/helpers.ts";
import { linux, requires } from "../support/requires.ts";

const MIB = 2 ** 20;

test("a file is read whole up to the limit, and refused beyond it", (t) => {
  const file = join(folder(t), "file");
  const bytes = Buffer.from(Array.from({ length: MIB }, (_, at) => at % 251));
  writeFileSync(file, bytes);
  assert.ok(bytes.equals(readNamedFile(file, MIB)));
  writeFileSync(file, "x", { flag: "a" });
  assert.throws(() => readNamedFile(file, MIB), { code: "config", message: /is larger than 1 MiB/ });
  assert.throws(() => readNamedFile(`${file}.missing`), { code: "config", message: /cannot be read \(ENOENT\)/ });
});

test("no option reads an endless file", async (t) => {
  if (!requires(t, linux)) return;
  const env = { PAWL_SERVER: "http://127.0.0.1:1", PAWL_TOKEN: "x" };
  for (const command of [
    "job add --file",
    "job ls --token-file",
    "job ls --ca-file",
    "start --check --config",
    "backup ls s3://bucket/p --s3-env",
  ]) {
    const { stderr } = await ranWith([...command.split(" "), "/dev/zero"], { env });
    assert.match(stderr, /\/dev\/zero is larger than 16 MiB/, command);
  }
});
