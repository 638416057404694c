// Owns: paths as people write them where no shell has read them: in settings, in variables, behind the = of an option.

import { existsSync } from "node:fs";
import { homedir } from "node:os";
import { join, resolve } from "node:path";

/** The path from `folder` on; what begins with ~ lies in the home folder, unless there is a folder that is really called so. */
export function pathFrom(folder: string, path: string): string {
  const own = resolve(folder, path);
  return /^~(?:\/|$)/.test(path) && !existsSync(own) ? join(homedir(), path.slice(1)) : own;
}

/** Why a path probably isn't the one that was meant, since only a shell would have changed it. One that exists is taken as it is. */
export function pathMistake(folder: string, path: string): string | undefined {
  if (existsSync(pathFrom(folder, path))) return undefined;
  if (/\$[{A-Za-z_]/.test(path)) return "environment variables aren't expanded here";
  if (/^["']/.test(path)) return "the quotes would be part of the path";
  return /^\s|\s$|\p{Cc}/u.test(path) ? "it has a control character, or white space at one end" : undefined;
}
