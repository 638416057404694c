// Tests how --s3-env reads its file.

import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { s3AccessOf } from "../../src/cli/flags/s3.ts";
import { temporaryFolder } from "../support/processes.ts";

test("a byte-order mark, UTF-16 or other line endings don't hide the endpoint, which would send backups to Amazon", (t) => {
  const s3Env = join(temporaryFolder(t), "s3.env");
  const text = "AWS_ENDPOINT_URL=https://s3.example.com\nexport AWS_ACCESS_KEY_ID=id\nAWS_SECRET_ACCESS_KEY='a/b+c'\n";
  for (const saved of [`\ufeff${text}`, Buffer.from(`\ufeff${text}`, "utf16le"), text.replaceAll("\n", "\r")]) {
    writeFileSync(s3Env, saved);
    const { endpoint, credentials } = s3AccessOf({ s3Env }, {});
    assert.deepEqual([endpoint, credentials?.accessKeyId, credentials?.secretAccessKey], ["https://s3.example.com", "id", "a/b+c"]);
  }
});
