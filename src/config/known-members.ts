// Keeps the other members' API addresses in <data_dir>/members, one per line. `pawl resync` needs them when the settings are outdated and
// the log can't be read. The file is only a hint, so a node runs without it.

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { parseAddress } from "./address.ts";
import type { Config } from "./config.ts";
import { writeDurably } from "./durable.ts";

const FILE = "members";

/** Returns addresses as "host:port". Skips anything unreadable, because the disk may be damaged. */
export function readKnownMembers(dataDir: string): readonly string[] {
  try {
    const lines = readFileSync(join(dataDir, FILE), "utf8").split("\n");
    return lines.filter((line) => parseAddress(line) !== undefined);
  } catch (error) {
    if (error instanceof Error && "code" in error) return [];
    throw error;
  }
}

/** As far as that can be told before the log is read. */
export function isSoleMember({ node, cluster }: Config): boolean {
  return !cluster.join && cluster.members.every(({ id }) => id === node.id) && readKnownMembers(node.dataDir).length === 0;
}

export function writeKnownMembers(dataDir: string, apis: readonly string[]): void {
  const text = apis.map((api) => api.replaceAll(/^https?:\/\/|\/$/g, "")).join("\n");
  if (text !== readKnownMembers(dataDir).join("\n")) writeDurably(join(dataDir, FILE), `${text}\n`);
}
