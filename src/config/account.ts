// Owns: the system user as whom shell jobs run: whether there is one of that name, and whether this process may become it.

import { readFileSync } from "node:fs";
import { withholdDescriptors, type Account } from "../base/children.ts";
import { PawlError } from "../base/errors.ts";

/** Of Linux: to signal, and to take another group and user. */
const CAPABILITIES = [5n, 6n, 7n];

/** Throws PawlError("config") that completes "shell.user: ...". */
export function accountOf(name: string): Account {
  const row = rowOf(name).split(":");
  const [uid, gid] = [Number(row[2]), Number(row[3])];
  if (row[0] !== name || !Number.isInteger(uid) || !Number.isInteger(gid)) throw new PawlError("config", `user ${name} not found`);
  if (uid === 0) throw new PawlError("config", `user ${name} has full access to this machine`);
  if (!mayBecomeOthers()) throw new PawlError("config", `this process is not allowed to run commands as ${name}`);
  return { name, uid, gid, home: row[5] || "/" };
}

/** As the system has it, which may know users from elsewhere than its own file; "" where there is none. */
function rowOf(name: string): string {
  // Loaded here alone: a node that starts does not wait for it.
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

function mayBecomeOthers(): boolean {
  if (process.geteuid?.() === 0) return true;
  if (process.platform !== "linux") return false;
  const effective = BigInt(`0x${/^CapEff:\s+([0-9a-f]+)$/m.exec(readFileSync("/proc/self/status", "utf8"))?.[1] ?? "0"}`);
  return CAPABILITIES.every((bit) => ((effective >> bit) & 1n) === 1n);
}
