// Short-lived, single-use codes for `pawl dashboard`. A code works only on this node, and only while its creator's credential is valid.

import { randomBytes } from "node:crypto";
import { limits } from "../../limits.ts";
import type { System } from "../../system.ts";
import { HttpRefusal, problems } from "../problem.ts";
import type { Credential, Requester } from "./authentication.ts";
import { HOUR_MS } from "../../base/duration.ts";

/** When a code is used, its credential is cleared. The entry stays for an hour, so it still counts toward the hourly limit. */
type Code = { readonly maker: string; readonly madeAtMs: number; readonly expiresAtMs: number; credential: Credential | undefined };

export class SignInCodes {
  private readonly system: Pick<System, "wallMs">;
  /** Ordered oldest first. */
  private readonly codes = new Map<string, Code>();

  constructor(system: Pick<System, "wallMs">) {
    this.system = system;
  }

  make({ name, number }: Requester, credential: Credential, validMs: number): { readonly code: string; readonly expiresAtMs: number } {
    const nowMs = this.system.wallMs();
    const recent = [...this.codes.values()].filter(({ maker, madeAtMs }) => maker === name && madeAtMs > nowMs - HOUR_MS);
    if (number !== 0 && recent.length >= limits.signInCodesPerHourMax) {
      const why = `${name} has created ${recent.length} dashboard links in the last hour, which is the limit; try again later`;
      throw new HttpRefusal(429, "overloaded", problems.overloaded.title, why);
    }
    for (const [code, { expiresAtMs }] of this.codes) {
      if (this.codes.size >= limits.signInCodesMax || expiresAtMs <= nowMs - HOUR_MS) this.codes.delete(code);
    }
    const made = { code: randomBytes(24).toString("base64url"), expiresAtMs: nowMs + validMs };
    this.codes.set(made.code, { maker: name, madeAtMs: nowMs, expiresAtMs: made.expiresAtMs, credential });
    return made;
  }

  take(code: string): Credential | undefined {
    const found = this.codes.get(code);
    if (found === undefined) return undefined;
    const { credential, expiresAtMs } = found;
    found.credential = undefined;
    return expiresAtMs > this.system.wallMs() ? credential : undefined;
  }
}
