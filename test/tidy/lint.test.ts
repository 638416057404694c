// Checks that newer files pass the linter, that the linter works, and that the list of exempt files only shrinks.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { createHash } from "node:crypto";
import { copyFileSync, existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, dirname, join } from "node:path";
import { test } from "node:test";

const root = join(import.meta.dirname, "..", "..");
const LIST = "test/tidy/before-the-linter.txt";
/** Hash of the paths that existed when the linter was introduced, sorted, one per line. */
const ORIGINAL_SHA256 = "51ed4a6c18cd5816ef3aabc3ec3ffc329d603d36e032b9d76ed95dc87ef844d5";

type Entry = { readonly from: string; readonly now: string | undefined };

/** Parses the list of exempt files. Each entry is "/PATH" or "# gone: PATH". A moved file has "# from PATH" above its entry. */
function entriesOf(text: string): Entry[] {
  const found: Entry[] = [];
  let from: string | undefined;
  for (const line of text.trimEnd().split("\n").slice(2)) {
    const gone = /^# gone: (.+)$/.exec(line)?.[1];
    const moved = /^# from (.+)$/.exec(line)?.[1];
    if (gone !== undefined) found.push({ from: gone, now: undefined });
    else if (moved !== undefined) from = moved;
    else {
      assert.match(line, /^\/[^*?[\]!\\]+$/, `${LIST}: "${line}" is no path from the root of the project`);
      found.push({ from: from ?? line.slice(1), now: line.slice(1) });
      from = undefined;
    }
  }
  return found;
}

function lint(folder: string): { readonly code: number | null; readonly found: readonly string[] } {
  const done = spawnSync(process.execPath, [join(root, "bin", "lint.mjs")], { cwd: folder, encoding: "utf8" });
  assert.equal(done.stderr, "");
  return {
    code: done.status,
    found: done.stdout
      .split("\n")
      .filter((line) => /^\S+:\d+:\d+: /.test(line))
      .sort(),
  };
}

test("files that are newer than the linter have no findings", () => {
  assert.deepEqual(lint(root), { code: 0, found: [] });
});

test("files that are newer than the linter are formatted", () => {
  const { status, stdout, stderr } = spawnSync(process.execPath, [join(root, "bin", "format.mjs"), "--check"], { encoding: "utf8" });
  assert.equal(status, 0, `run \`npm run format\`\n${stdout}${stderr}`);
});

test("the exempt list has only the original files, at their current paths", () => {
  const entries = entriesOf(readFileSync(join(root, LIST), "utf8"));
  for (const { from, now } of entries) {
    if (now === undefined) continue;
    const advice = `write "# from ${from}" above its new path in ${LIST}, or "# gone: ${from}"`;
    assert.ok(existsSync(join(root, now)), `${now} is not there: ${advice}`);
    assert.equal(basename(now), basename(from), `${now} is a new file, with a name of its own: "# gone: ${from}"`);
  }
  assert.equal(new Set(entries.map(({ now }) => now ?? {})).size, entries.length, "a file is named twice");
  const original = entries
    .map(({ from }) => from)
    .sort()
    .join("\n");
  assert.equal(
    createHash("sha256").update(original).digest("hex"),
    ORIGINAL_SHA256,
    `${LIST} names other files than stood: new ones are linted`,
  );
});

test("a finding names file, line and rule; tests are linted without type checks, and older files are exempt", (t) => {
  const folder = mkdtempSync(join(tmpdir(), "pawl-lint-"));
  t.after(() => rmSync(folder, { recursive: true }));
  const loose = "export async function again(): Promise<void> { again(); }\nexport const never = (a: number): boolean => a === NaN;\n";
  const files = { "src/old.ts": loose, "src/new.ts": loose, "test/new.test.ts": loose, [LIST]: "/src/old.ts\n" };
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, path)), { recursive: true });
    writeFileSync(join(folder, path), text);
  }
  copyFileSync(join(root, ".oxlintrc.json"), join(folder, ".oxlintrc.json"));
  const { code, found } = lint(folder);
  assert.equal(code, 1);
  assert.deepEqual(
    found.map((line) => line.replace(/:\d+: .*\(/, " ").replace(")]", "")),
    ["src/new.ts:1 no-floating-promises", "src/new.ts:2 TS2845", "src/new.ts:2 use-isnan", "test/new.test.ts:2 use-isnan"],
  );
});
