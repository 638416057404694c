// Reads a file that a user has named. By mistake, that can be a huge log or an endless device.

import { closeSync, openSync, readSync } from "node:fs";
import { messageOf, PawlError } from "./errors.ts";
import { textOfFile } from "./textfile.ts";

const MIB = 2 ** 20;
/** Far above any job, token, certificate bundle or settings file. */
const USUAL_MAX_BYTES = 16 * MIB;
const PIECE_BYTES = 65_536;

export function tooLargeError(name: string, maxBytes: number): PawlError {
  return new PawlError("config", `${name} is larger than ${maxBytes / MIB} MiB; check that it's the file you meant`);
}

export function readNamedFile(file: string, maxBytes: number = USUAL_MAX_BYTES): Uint8Array {
  let fd: number | undefined;
  try {
    fd = openSync(file, "r");
    const pieces: Uint8Array[] = [];
    for (let length = 0; length <= maxBytes;) {
      const piece = Buffer.allocUnsafe(PIECE_BYTES);
      const count = readSync(fd, piece);
      if (count === 0) return Buffer.concat(pieces);
      pieces.push(Buffer.from(piece.subarray(0, count)));
      length += count;
    }
  } catch (cause) {
    const why = messageOf(cause).split(":", 1)[0];
    throw new PawlError("config", `${file}: cannot be read (${why}); check the path and its permissions`, { cause });
  } finally {
    if (fd !== undefined) closeSync(fd);
  }
  throw tooLargeError(file, maxBytes);
}

export function readNamedText(file: string, maxBytes?: number): string {
  return textOfFile(readNamedFile(file, maxBytes), file);
}
