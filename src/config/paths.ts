// Resolves paths given in settings, environment variables and --option=value. The shell doesn't expand ~ in these, so we do.

import { closeSync, existsSync, openSync, statSync } from "node:fs";
import { homedir } from "node:os";
import { dirname, join, resolve } from "node:path";
import { PawlError } from "../base/errors.ts";

/** Resolves `path` against `folder`. A leading ~ means the home folder, unless the literal path exists. */
export function pathFrom(folder: string, path: string): string {
  const own = resolve(folder, path);
  return /^~(?:\/|$)/.test(path) && !existsSync(own) ? join(homedir(), path.slice(1)) : own;
}

/** Describes a likely mistake in a path, such as unexpanded shell syntax. Returns undefined if the path exists or looks fine. */
export function pathMistake(folder: string, path: string): string | undefined {
  if (existsSync(pathFrom(folder, path))) return undefined;
  if (/\$[{A-Za-z_]/.test(path)) return "environment variables aren't expanded here";
  if (/^["']/.test(path)) return "the quotes would be part of the path";
  return /^\s|\s$|\p{Cc}/u.test(path) ? "it has a control character, or white space at one end" : undefined;
}

/**
 * Explains why this user lacks permission to read `file`, or returns undefined if permissions aren't the problem. This also covers a file
 * in a folder that the user can't enter, which would otherwise seem to be missing.
 */
export function whyUnreadable(file: string): string | undefined {
  try {
    // Open only regular files, because opening a named pipe would disturb the process that writes to it.
    if (statSync(file).isFile()) closeSync(openSync(file, "r"));
    return undefined;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== "EACCES") return undefined;
    let denied = file;
    while (!existsSync(denied) && denied !== dirname(denied)) denied = dirname(denied);
    const problem = `user ${process.geteuid?.()} can't read ${denied}, which belongs to user ${statSync(denied).uid}`;
    return `${problem}; change its owner or permissions, or run Pawl as another user`;
  }
}

export function refuseUnreadable(file: string): void {
  const problem = whyUnreadable(file);
  if (problem !== undefined) throw new PawlError("config", problem);
}
