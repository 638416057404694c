// Safely reads and writes the files shared with a command. Links and pipes are rejected. If the command runs as another user, that user
// must own the file. Otherwise the command could trick Pawl into revealing a file that the user can't read.

import fs from "node:fs";
import { limits } from "../../limits.ts";
import type { WrittenText } from "../output/job-files.ts";

const { O_RDONLY, O_NOFOLLOW, O_NONBLOCK } = fs.constants;

/** Returns the file's text or why it was rejected. Throws system errors such as ENOENT. */
export function readJobFile(file: string, owner: number | undefined, maxBytes: number = limits.responseMaxBytes): WrittenText {
  const fd = fs.openSync(file, O_RDONLY | O_NOFOLLOW | O_NONBLOCK);
  try {
    const stat = fs.fstatSync(fd);
    if (owner !== undefined && (stat.uid !== owner || stat.nlink !== 1)) return { problem: "doesn't belong to the command" };
    if (!stat.isFile()) return { problem: "is not a regular file" };
    if (stat.size > maxBytes) return { problem: `is too large (${stat.size} bytes)` };
    return { text: fs.readFileSync(fd, "utf8") };
  } finally {
    fs.closeSync(fd);
  }
}

/** Creates a file that only the command's user can read. */
export function writeOwnFile(name: string, text: string, owner: { readonly uid: number; readonly gid: number } | undefined): void {
  // Remove the path first. Another command may have planted a link here, to trick this process into overwriting a protected file.
  fs.rmSync(name, { force: true });
  const fd = fs.openSync(name, "wx", 0o600);
  try {
    fs.writeFileSync(fd, text);
    if (owner !== undefined) fs.fchownSync(fd, owner.uid, owner.gid);
  } finally {
    fs.closeSync(fd);
  }
}
