// Owns: a node inside a program: settings from an object instead of a file, in-process handlers, a client without a socket. The node is
// the same as that of `pawl start`; single by default, or a member of a cluster.

import { write } from "node:fs";
import { resolve } from "node:path";
import type { Door } from "./api/http/startup-server.ts";
import { whyHoldIsTooLow } from "./base/state-versions.ts";
import { PawlError, messageOf } from "./base/errors.ts";
import type { Client, Cluster, Transport } from "./client/index.ts";
import { loadConfig } from "./config/config.ts";
import type { Config } from "./config/config.ts";
import { makeAdminToken } from "./config/admin-token.ts";
import { keys } from "./config/keys.ts";
import { shown, variableOf } from "./config/place.ts";
import { holdText } from "./jobs/health/upgrades.ts";
import { serviceLimits } from "./limits/services.ts";
import { startNode, type RunningNode } from "./node.ts";
import { realSystem } from "./system.ts";
import { startRestarting } from "./threads/restarts.ts";
import type { Handler } from "./worker/plugin.ts";

export type EmbedOptions = {
  /** Where the node keeps its data; made if absent. */
  readonly dataDir: string;
  /** A TOML file as for `pawl start`, when the node is a member of a cluster or needs more settings. */
  readonly configFile?: string | undefined;
  /** Name of this node; "embedded" by default. */
  readonly id?: string | undefined;
  /** Name of the cluster; "embedded" by default. */
  readonly cluster?: string | undefined;
  /** Code to run by job_type. */
  readonly handlers?: Readonly<Record<string, Handler>> | undefined;
  /** Attempts that run here at a time. */
  readonly slots?: number | undefined;
  /** "host:port" to serve the HTTP API too; by default only `client` reaches the node. */
  readonly listen?: string | undefined;
  /** trace, debug, info, warn, error, fatal or silent. By default there is no log, but restarts and a long wait to start go to stderr. */
  readonly logLevel?: string | undefined;
  /** Holds the data format at this state version, so that you can roll back an upgrade. PAWL_CLUSTER_MAX_STATE_VERSION by default. */
  readonly maxStateVersion?: number | undefined;
  /** Starts the node again after a failure that can pass, such as a full disk. `failed` then settles only if a restart can't help. */
  readonly restartOnFailure?: boolean | undefined;
};

export type EmbeddedNode = {
  /** Speaks to this node without a socket. */
  readonly client: Client;
  /** How `connect({ node })` of the job library reaches this node, with all permissions. */
  readonly transport: Transport;
  /** URL of the HTTP API, "" when it does not listen. */
  readonly apiAddress: string;
  /** Settles only when the node cannot go on, with the reason. Unless you read this or called stop(), the reason goes to stderr and
   * the exit code is 1. */
  readonly failed: Promise<unknown>;
  /** Lets running work finish for a bounded time, flushes and ends. */
  stop(): Promise<void>;
};

/** Starts a node in this process; resolves when it is ready for changes. Rejects with a PawlError that says what to do. */
export async function createNode(options: EmbedOptions): Promise<EmbeddedNode> {
  const dataDir = resolve(options.dataDir);
  const config = configOf(options, dataDir);
  const listens = options.listen !== undefined || options.configFile !== undefined;
  const start = (settings: Config, door?: Door): Promise<RunningNode> => {
    const isTokenNew = makeAdminToken(settings.auth.adminTokenFile);
    return startNode(settings, { system: realSystem, handlers: options.handlers, listen: listens, logFd: 2, door, isTokenNew });
  };
  const report = (message: string): void => (options.logLevel === "silent" ? undefined : printNotice(message));
  const restarts = options.restartOnFailure === true;
  const node = await (restarts ? startRestarting(config, { system: realSystem, listens, start, report }) : start(config));
  const { state_version: stateVersion = 0 } = await ready(node.client, node.failed, report);
  const { heldVersion = stateVersion } = config.cluster;
  if (heldVersion < stateVersion) process.stderr.write(`pawl: the hold ${holdText(heldVersion, stateVersion)}\n`);
  let isWatched = false;
  void node.failed.then((reason) => {
    if (isWatched) return;
    process.stderr.write(`pawl: the embedded node has stopped permanently: ${messageOf(reason)}\n`);
    process.exitCode ||= 1;
  });
  return {
    ...node,
    stop() {
      isWatched = true;
      return node.stop();
    },
    get failed() {
      isWatched = true;
      return node.failed;
    },
  };
}

/** Ignores errors, unlike process.stderr, whose file may be on the disk that is full. */
function printNotice(message: string): void {
  write(2, `pawl: ${message}\n`, () => undefined);
}

function configOf(options: EmbedOptions, dataDir: string): Config {
  const flags: Record<string, string | undefined> = { "node-data-dir": dataDir, "log-level": options.logLevel ?? "silent" };
  if (options.id !== undefined || options.configFile === undefined) flags["node-id"] = options.id ?? "embedded";
  if (options.cluster !== undefined || options.configFile === undefined) flags["cluster-name"] = options.cluster ?? "embedded";
  if (options.slots !== undefined) flags["worker-slots"] = String(options.slots);
  if (options.listen !== undefined) flags["api-listen"] = options.listen;
  if (options.maxStateVersion !== undefined && !keys.maxStateVersion.accepts(options.maxStateVersion)) {
    throw new PawlError("config", `maxStateVersion: expected ${keys.maxStateVersion.expected}, got ${shown(options.maxStateVersion)}`);
  }
  const tooLow = whyHoldIsTooLow(options.maxStateVersion ?? Infinity);
  if (tooLow !== undefined) throw new PawlError("config", `maxStateVersion: ${tooLow}`);
  // No other environment variable counts. This one lets you set a hold without code that the older package's types would reject.
  const hold = variableOf(keys.maxStateVersion.path);
  const config = loadConfig({ file: options.configFile, flags, env: { [hold]: options.maxStateVersion?.toString() ?? process.env[hold] } });
  // A single node links with nobody: any free port of loopback will do, which a setting could not say.
  return options.configFile === undefined ? { ...config, peer: { host: "127.0.0.1", port: 0 } } : config;
}

const NO_MAJORITY = "this node can't reach a majority of its cluster; start the other members, or check the network and the disk";

/** A linearizable read is answered once there is a leader; a node that fails first says why. */
async function ready(client: Client, failed: Promise<unknown>, report: (message: string) => void): Promise<Cluster> {
  const failure = failed.then((reason) => {
    throw reason instanceof Error ? reason : new PawlError("unavailable", String(reason));
  });
  for (let reportAtMs = realSystem.monotonicMs() + serviceLimits.waitReportFirstMs; ; ) {
    try {
      return await Promise.race([client.cluster.status(), failure]);
    } catch (error) {
      const waits = error instanceof PawlError && (error.code === "no_quorum" || error.code === "unavailable");
      if (!waits) throw error;
      if (realSystem.monotonicMs() < reportAtMs) continue;
      reportAtMs = realSystem.monotonicMs() + serviceLimits.waitReportEveryMs;
      report(`createNode is waiting: ${error.code === "no_quorum" ? NO_MAJORITY : error.message}`);
    }
  }
}
