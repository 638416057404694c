// Looks up the system user for shell jobs, and checks that this process can switch to it.

import { readFileSync } from "node:fs";
import { withholdDescriptors, type Account } from "../base/children.ts";
import { PawlError } from "../base/errors.ts";
import { orElse } from "../base/values.ts";

/** Linux's CAP_KILL, CAP_SETGID and CAP_SETUID. */
const CAPABILITIES = [5n, 6n, 7n];

/** Throws a "config" error whose message is meant to follow "shell.user: ". */
export function accountOf(name: string): Account {
  const row = passwdEntry(name).split(":");
  const [uid, gid] = [Number(row[2]), Number(row[3])];
  if (row[0] !== name || !Number.isInteger(uid) || !Number.isInteger(gid)) throw new PawlError("config", `user ${name} not found`);
  if (uid === 0) throw new PawlError("config", `user ${name} has full access to this machine`);
  if (!canSwitchUser()) throw new PawlError("config", `this process is not allowed to run commands as ${name}`);
  return { name, uid, gid, home: row[5] || "/" };
}

/** Returns the user's passwd entry, or "". Prefers getent, since users may be defined outside /etc/passwd. */
function passwdEntry(name: string): string {
  // Loaded lazily to keep startup fast.
  const { spawnSync } = process.getBuiltinModule("node:child_process");
  withholdDescriptors();
  const { status, stdout } = spawnSync("getent", ["passwd", "--", name], { encoding: "utf8" });
  if (status !== null) return (stdout.split("\n", 1)[0] ?? "").trim();
  return (
    readFileSync("/etc/passwd", "utf8")
      .split("\n")
      .find((line) => line.startsWith(`${name}:`)) ?? ""
  );
}

function canSwitchUser(): boolean {
  if (process.geteuid?.() === 0) return true;
  if (process.platform !== "linux") return false;
  const status = orElse(() => readFileSync("/proc/self/status", "utf8"), "");
  const effective = BigInt(`0x${/^CapEff:\s+([0-9a-f]+)$/m.exec(status)?.[1] ?? "0"}`);
  return CAPABILITIES.every((bit) => ((effective >> bit) & 1n) === 1n);
}
