// Finds members that don't run with the settings in their folder. Only the computer on which `pawl cluster init` ran can tell.

import { join } from "node:path";
import { PawlError } from "../../base/errors.ts";
import { shellQuote } from "../../base/values.ts";
import type { Client, ClusterHealth, ClusterMember } from "../../client/index.ts";
import { allKeys, keys, type KeySpec } from "../../config/keys.ts";
import { listSettings, type ListedSetting } from "../../config/listing.ts";
import { readToml } from "../../config/toml.ts";

/** A running member takes the member list from the cluster, so a change to these needs no installation. */
const IGNORED: readonly KeySpec[] = [keys.members, keys.join];

export async function pendingSettings(folder: string, members: readonly ClusterMember[], client: Client): Promise<ClusterHealth["notes"]> {
  const notes: ClusterHealth["notes"] = [];
  for (const { id } of members.filter(({ healthy }) => healthy)) {
    const names = await differences(folder, id, client);
    const text = `${id} doesn't have the settings in ${join(folder, id)} (${names.join(", ")})`;
    if (names.length > 0) notes.push({ code: "not_installed", text, command: `pawl cluster deploy ${shellQuote(folder)}`, node_id: id });
  }
  return notes;
}

async function differences(folder: string, id: string, client: Client): Promise<string[]> {
  try {
    const planned = listSettings({ toml: readToml(join(folder, id, "pawl.toml")), env: {}, flags: {} }).given;
    const running = await client.nodes.settings(id);
    const find = (list: readonly ListedSetting[], path: string): ListedSetting | undefined => list.find(({ name }) => name === path);
    const paths = allKeys.filter((key) => !IGNORED.includes(key)).map(({ path }) => path);
    return paths.filter((path) => {
      const { source = "file", value } = find(running, path) ?? {};
      return source === "file" && value !== find(planned, path)?.value;
    });
  } catch (error) {
    // The member has no folder here, or the caller isn't an admin.
    if (error instanceof PawlError) return [];
    throw error;
  }
}
