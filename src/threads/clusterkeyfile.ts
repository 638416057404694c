// Reads and writes the data directory's cluster.key file, which has one key per line, newest first.

import { randomBytes } from "node:crypto";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { PawlError, messageOf } from "../base/errors.ts";
import type { KeyFile } from "../cluster/members/clusterkey.ts";
import { writeDurably } from "../config/durable.ts";

const KEY_BYTES = 32;
const IS_KEY = /^[\w-]{43}$/;

export function clusterKeyFile(dataDir: string, warn?: (fields: object, message: string) => void): KeyFile {
  const file = join(dataDir, "cluster.key");
  return {
    read: () => clusterKeysIn(file, true),
    write: (keys) => writeDurably(file, `${keys.join("\n")}\n`),
    draw: () => randomBytes(KEY_BYTES).toString("base64url"),
    lost: () => warn?.({ file }, "no member has the cluster key, so Pawl makes a new one; older secrets need the old file back"),
  };
}

/** Throws PawlError("config") if the file is unreadable or contains anything but keys. */
export function clusterKeysIn(file: string, mayBeAbsent = false): readonly string[] {
  let text: string;
  try {
    text = readFileSync(file, "utf8");
  } catch (error) {
    if (mayBeAbsent && error instanceof Error && "code" in error && error.code === "ENOENT") return [];
    throw new PawlError("config", `${file} cannot be read (${messageOf(error).split(":", 1)[0]})`, { cause: error });
  }
  const keys = text
    .split("\n")
    .map((line) => line.trim())
    .filter((line) => line !== "");
  if (keys.length > 0 && keys.every((key) => IS_KEY.test(key))) return keys;
  throw new PawlError("config", `${file} is not a cluster key; restore this cluster's copy, or remove the file`);
}
