// Owns: reading what a command wrote into a file whose name it was given.
// - It is read only as a plain file: a link or a pipe that a command put there instead is nothing. Of a command of another user it must
//   be that user's own: this process may read more than he may.

import fs from "node:fs";
import { limits } from "../../limits.ts";
import type { WrittenText } from "../output/job-files.ts";

const { O_RDONLY, O_NOFOLLOW, O_NONBLOCK } = fs.constants;

/** Its text, or what is wrong with it. Throws what the system says, as when it is not there. */
export function readOwnFile(file: string, owner: number | undefined): WrittenText {
  const fd = fs.openSync(file, O_RDONLY | O_NOFOLLOW | O_NONBLOCK);
  try {
    const stat = fs.fstatSync(fd);
    if (owner !== undefined && (stat.uid !== owner || stat.nlink !== 1)) return { problem: "doesn't belong to the command" };
    if (!stat.isFile()) return { problem: "is not a regular file" };
    if (stat.size > limits.responseMaxBytes) return { problem: `is too large (${stat.size} bytes)` };
    return { text: fs.readFileSync(fd, "utf8") };
  } finally {
    fs.closeSync(fd);
  }
}

/** Creates a file that only the command's user can read. */
export function writeOwnFile(name: string, text: string, owner: { readonly uid: number; readonly gid: number } | undefined): void {
  // Another command may have put a link under this name, to a file that only this process can write.
  fs.rmSync(name, { force: true });
  const fd = fs.openSync(name, "wx", 0o600);
  try {
    fs.writeFileSync(fd, text);
    if (owner !== undefined) fs.fchownSync(fd, owner.uid, owner.gid);
  } finally {
    fs.closeSync(fd);
  }
}
