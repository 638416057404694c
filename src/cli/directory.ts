// Owns: the options of commands that work on the data directory of a node which does not run, and the settings that they name.

import type { Command } from "commander";
import { loadAlsoFrom } from "../base/packed.ts";
import { parseToken } from "../base/token.ts";
import { loadConfig } from "../config/config.ts";
import type { Config } from "../config/config.ts";
import type { Context, GlobalOptions } from "./context.ts";

export type DirectoryOptions = GlobalOptions & {
  readonly config?: string | undefined;
  readonly nodeId?: string | undefined;
  readonly clusterName?: string | undefined;
  readonly dataDir?: string | undefined;
};

export function addDirectory(command: Command): Command {
  return command
    .option("--config <file>", "TOML settings file, as for `pawl start`")
    .option("--node-id <value>", "node name (PAWL_NODE_ID)")
    .option("--cluster-name <value>", "cluster name (PAWL_CLUSTER_NAME)")
    .option("--data-dir <value>", "data directory (PAWL_NODE_DATA_DIR)");
}

export function configOf({ config, nodeId, clusterName, dataDir }: DirectoryOptions, { io }: Context): Config {
  const loaded = loadConfig({ file: config, flags: { "node-id": nodeId, "cluster-name": clusterName, "data-dir": dataDir }, env: io.env });
  loadAlsoFrom(loaded.node.dataDir);
  return loaded;
}

/** Counter of a fencing token as targets see it; 0 when none is given. */
export function floorOf(token: string | undefined): number {
  return token === undefined ? 0 : parseToken(token).counter + 1;
}

export const floorOption = [
  "--token-floor <token>", "start fencing tokens above this one; needed if an earlier restore ran with its clock ahead",
] as const;
