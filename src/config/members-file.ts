// The file in which a worker remembers the cluster's members across restarts. It is only a hint, so no fault in it stops the worker.

import { readFileSync } from "node:fs";
import { isProtected } from "../base/address.ts";
import { messageOf } from "../base/errors.ts";
import { orElse } from "../base/values.ts";
import { writeDurably } from "./durable.ts";

export class MembersFile {
  private readonly path: string;
  private readonly join: string;
  private readonly warn: (text: string) => void;

  /** The file counts only for a worker that is configured with the same `servers`. */
  constructor(path: string, servers: readonly string[], warn: (text: string) => void) {
    this.path = path;
    this.join = servers.toSorted().join();
    this.warn = warn;
  }

  read(): readonly string[] {
    return orElse(() => {
      const { join, members } = JSON.parse(readFileSync(this.path, "utf8")) as Readonly<Record<string, unknown>>;
      return join === this.join && Array.isArray(members) ? members.filter(isUsable) : [];
    }, []);
  }

  write(members: readonly string[]): void {
    if (members.join() === this.read().join()) return;
    try {
      writeDurably(this.path, `${JSON.stringify({ join: this.join, members })}\n`);
    } catch (error) {
      this.warn(`can't save the members' addresses for the next start: ${messageOf(error)}`);
    }
  }
}

function isUsable(url: unknown): url is string {
  return typeof url === "string" && URL.canParse(url) && isProtected(new URL(url));
}
