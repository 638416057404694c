// Writes files that contain secrets. Each file is written atomically, and only its owner can read it.

import { closeSync, fchmodSync, fstatSync, fsyncSync, openSync, renameSync, rmSync, statSync, writeFileSync } from "node:fs";
import { PawlError, messageOf } from "../../base/errors.ts";
import type { Io } from "../output.ts";

const OTHERS_READ = 0o004;

/** Atomically replaces `file` with a private file that `fill` writes. If the new file can't be created, `fill` isn't called. */
export async function writePrivately<T>(file: string, fill: (write: (text: string) => void) => Promise<T>, flag = "--out"): Promise<T> {
  const part = `${file}.part`;
  try {
    if (file === "" || file.startsWith("/dev/std") || statSync(file, { throwIfNoEntry: false })?.isFile() === false) {
      const next = `give a file name${flag === "--out" ? ", or - for standard output" : ""}`;
      throw new PawlError("config", `${flag}: ${JSON.stringify(file)} is not a regular file; ${next}`);
    }
    // Remove any leftover file first. If we overwrote it instead, it would keep its old owner and mode.
    rmSync(part, { force: true });
    const fd = openSync(part, "wx", 0o600);
    try {
      const result = await fill((text) => writeFileSync(fd, text));
      fsyncSync(fd);
      renameSync(part, file);
      return result;
    } finally {
      closeSync(fd);
      rmSync(part, { force: true });
    }
  } catch (error) {
    if (error instanceof PawlError) throw error;
    throw new PawlError("io", `${file}: cannot be written (${messageOf(error).split(":", 1)[0]})`, { cause: error });
  }
}

/** Call this before printing secrets or payloads. If the user redirects the output with `>`, the file is usually world-readable. */
export function makeOutputPrivate({ stdout: { fd } }: Io): void {
  if (fd === undefined) return;
  const stat = fstatSync(fd);
  if (!stat.isFile() || (stat.mode & OTHERS_READ) === 0) return;
  try {
    fchmodSync(fd, 0o600);
  } catch (cause) {
    throw new PawlError("config", "every user can read the output file, and its mode can't be changed; use a file of your own", { cause });
  }
}
