// The check of a table needs a file descriptor, which a burst of jobs can leave none of.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { test } from "node:test";
import { temporaryFolder } from "../support/processes.ts";
import { linux, requires } from "../support/requires.ts";

const program = `
  import { openSync } from "node:fs";
  import { keepSpareFile, withOpenFile } from "${new URL("../../src/storage/disk/table-checks.ts", import.meta.url).href}";
  const takeAll = () => { try { for (;;) openSync("/dev/null", "r"); } catch {} };
  const { stdout } = process;
  keepSpareFile();
  for (const turn of ["first", "second"]) takeAll(), stdout.write(withOpenFile(process.execPath, () => turn));
`;

const writer = `
  import { openSync } from "node:fs";
  import { LevelDisk } from "${new URL("../../src/storage/disk/leveldisk.ts", import.meta.url).href}";
  const { stdout } = process;
  const kv = await new LevelDisk(process.argv[1], setImmediate).open("log-1", { writeBufferBytes: 2 ** 20, openFilesMax: 99 });
  try { for (;;) openSync("/dev/null", "r"); } catch {}
  kv.write([{ put: "a", value: Uint8Array.of(1) }], (error) => stdout.write(error?.message ?? "written"));
`;
const LIMITED = 'ulimit -n 128 && exec "$0" --input-type=module -e "$@"';

test("a write needs no descriptor to check that its file is still there", (t) => {
  if (!requires(t, linux)) return;
  assert.equal(execFileSync("sh", ["-c", LIMITED, process.execPath, writer, temporaryFolder(t)], { encoding: "utf8" }), "written");
});

test("a file can be opened, again and again, when all descriptors are taken", (t) => {
  if (!requires(t, linux)) return;
  assert.equal(execFileSync("sh", ["-c", LIMITED, process.execPath, program], { encoding: "utf8" }), "firstsecond");
});
