// An object of numbers by which others are found ("columns[column.job]") must have a shape that no record of data has. V8 gives plain
// objects with the same names in the same order one shape; when a record holds something larger than before, that shape is given up, and
// functions that read the constant are compiled and thrown away again without end: executions cost twice as much, in some processes, for as
// long as they lived. A class of its own gives a constant a shape of its own.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { closeSync, mkdtempSync, openSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";

/** V8 marks a shape that was given up, and the one that took its place. */
const GIVEN_UP = /^ - (deprecated_map|migration_target)$/m;

test("no constant shares its shape with data", (t) => {
  const child = join(import.meta.dirname, "support", "constants.ts");
  // Into a file: once a pipe is full, Node holds the names back while V8 goes on printing or drops what it prints.
  const folder = mkdtempSync(join(tmpdir(), "pawl-shapes-"));
  t.after(() => rmSync(folder, { recursive: true }));
  const out = openSync(join(folder, "shapes"), "w");
  const { stderr, status } = spawnSync(process.execPath, ["--allow-natives-syntax", child], { stdio: ["ignore", out, "pipe"] });
  closeSync(out);
  assert.equal(status, 0, String(stderr));
  const shapes = readFileSync(join(folder, "shapes"), "utf8").split("\n@@").slice(1);
  assert.ok(shapes.some((shape) => shape.startsWith("storage/history/historyblock.ts column\n")), "no shape was printed");
  assert.deepEqual(shapes.filter((shape) => GIVEN_UP.test(shape)).map((shape) => shape.split("\n", 1)[0]), ["spoiled"]);
});
