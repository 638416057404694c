// Owns: the admin's tokens while a node runs: the lines of the file, which is looked at again and again, so that a token is replaced
// without a restart; and one of this process alone, by which the program around an embedded node goes on asking it.
// - A file that cannot be read, or holds no token, changes nothing: the last good ones count on, and the log says so.

import { randomBytes } from "node:crypto";
import { stat } from "node:fs/promises";
import { messageOf } from "../base/errors.ts";
import { readAdminTokens } from "../config/admin-token.ts";
import { limits } from "../limits.ts";
import type { System, Timer } from "../system.ts";

type Log = { info(message: string): void; warn(message: string): void };

const OWN_BYTES = 32;

export class AdminTokenWatch {
  /** Of this process. */
  readonly own = randomBytes(OWN_BYTES).toString("base64url");
  private readonly file: string;
  private readonly system: System;
  private readonly log: Log;
  private tokens: readonly string[];
  private seen = "";
  private timer: Timer | undefined;

  constructor(file: string, system: System, log: Log) {
    this.file = file;
    this.system = system;
    this.log = log;
    this.tokens = [...readAdminTokens(file), this.own];
  }

  /** Those that count now; clients send the first. */
  now(): readonly string[] {
    return this.tokens;
  }

  /** From now on `changed` is called after each change. */
  begin(changed: () => void): void {
    this.timer = this.system.after(
      limits.adminTokenLookMs,
      () => {
        void this.look(changed).then(() => {
          if (this.timer !== undefined) this.begin(changed);
        });
      },
      "roughly",
    );
  }

  private async look(changed: () => void): Promise<void> {
    const stamp = await stat(this.file).then(({ ino, size, mtimeMs }) => `${ino} ${size} ${mtimeMs}`, messageOf);
    if (stamp === this.seen) return;
    this.seen = stamp;
    try {
      const tokens = [...readAdminTokens(this.file), this.own];
      if (tokens.join("\n") === this.tokens.join("\n")) return;
      this.tokens = tokens;
      this.log.info(`loaded a new admin token from ${this.file}`);
      changed();
    } catch (error) {
      this.log.warn(`${messageOf(error)}; the previous admin token remains valid`);
    }
  }

  stop(): void {
    this.timer?.cancel();
    this.timer = undefined;
  }
}
