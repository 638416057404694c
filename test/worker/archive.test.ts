// Uses the real `tar` to check the archives that are copied into and out of containers.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, statSync, truncateSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { createTar, firstFileIn } from "../../src/worker/container/files.ts";

test("tar reads our archives, and we read tar's", async (t) => {
  const folder = mkdtempSync(join(tmpdir(), "archive-"));
  t.after(() => rmSync(folder, { recursive: true, force: true }));
  for (const text of ["", "é7\n", "x".repeat(512)]) {
    const input = await createTar([
      { name: "own", mode: 0o777 },
      { name: "own/file", mode: 0o640, text },
    ]);
    execFileSync("tar", ["-xpf", "-", "-C", folder], { input });
    const file = join(folder, "own/file");
    assert.deepEqual([readFileSync(file, "utf8"), statSync(file).mode & 0o777], [text, 0o640]);
    for (const format of ["ustar", "gnu", "pax"]) {
      const archive = execFileSync("tar", ["-cf", "-", `--format=${format}`, "-C", folder, "own/file"]);
      assert.deepEqual((await firstFileIn(archive))?.written, { text }, format);
    }
  }
});

test("oversized, truncated and non-file entries are refused", async (t) => {
  const folder = mkdtempSync(join(tmpdir(), "archive-"));
  t.after(() => rmSync(folder, { recursive: true, force: true }));
  writeFileSync(join(folder, "huge"), "");
  truncateSync(join(folder, "huge"), 9 * 2 ** 30);
  const begin = execFileSync("sh", ["-c", 'tar -cf - --format=pax -C "$1" huge 2>&- | head -c 4096', "sh", folder]);
  assert.deepEqual((await firstFileIn(begin))?.written, { problem: "is too large (9663676416 bytes)" });
  const whole = await createTar([{ name: "a", mode: 0o600, text: "x".repeat(600) }]);
  assert.deepEqual((await firstFileIn(whole.subarray(0, 1_024)))?.written, { problem: "is truncated" });
  assert.deepEqual((await firstFileIn(await createTar([{ name: "a", mode: 0o700 }])))?.written, { problem: "is not a regular file" });
  assert.equal(await firstFileIn(await createTar([])), undefined);
});

test("an archive that is cut off anywhere never yields a part of its file", async () => {
  const text = "x".repeat(600);
  const whole = await createTar([{ name: "a", mode: 0o600, text }]);
  for (let length = 1; length <= whole.length; length++) {
    const found = firstFileIn(whole.subarray(0, length), text.length);
    if (length < 512) await assert.rejects(found, /Unexpected end of data/);
    else assert.deepEqual((await found)?.written, length < 512 + text.length ? { problem: "is truncated" } : { text }, `${length} bytes`);
  }
  assert.deepEqual((await firstFileIn(whole, text.length - 1))?.written, { problem: "is too large (600 bytes)" });
  await assert.rejects(firstFileIn(Buffer.alloc(1_024, "x")), /Invalid tar header/);
});
