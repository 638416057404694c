// Creates temporary folders. Minimal images and read-only containers often have no usable /tmp.

import { mkdtempSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { PawlError } from "./errors.ts";

export function makeTemporaryFolder(prefix: string, parent = tmpdir()): string {
  try {
    return mkdtempSync(join(parent, prefix));
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    const problem = code === "ENOENT" ? "doesn't exist" : `isn't writable (${code})`;
    throw new PawlError("config", `the temporary directory ${parent} ${problem}; set TMPDIR to a writable directory`, { cause: error });
  }
}
