// Finds the local Docker or Podman when a node or worker starts, and creates the container executor.

import { existsSync } from "node:fs";
import { limits } from "../../limits.ts";
import type { System } from "../../system.ts";
import { containerExecutor } from "../container.ts";
import type { Executor, Logger } from "../executor.ts";
import { startGuardian, writeCleanupScript } from "../remote/start-guardian.ts";
import { Engine } from "./engine.ts";
import { isOrphan, listContainers, ownerIn, removeContainer, type Labels } from "./owner.ts";
import { EngineWatch } from "./watch.ts";

export type ContainerSettings = {
  /** The engine's socket. Defaults to the standard Docker or Podman path. */
  readonly socket?: string | undefined;
  /** Jobs may only mount paths under these directories. */
  readonly mounts: readonly string[];
  /** The Linux capabilities that every container gets. */
  readonly capabilities?: readonly string[] | undefined;
  /**
   * Whether to start a guardian, the process that removes containers if this process dies. True on a member. A worker starts its guardian
   * elsewhere, because that guardian also kills the worker's shell commands.
   */
  readonly needsGuardian?: boolean;
};

/** Connects to the engine and removes this node's leftover containers. If the engine is down, they are removed once it is back. */
export async function openEngine(
  { socket = usualSocket(), mounts, capabilities = [], needsGuardian }: ContainerSettings,
  dataDir: string,
  system: System,
  logger: Logger,
): Promise<Executor> {
  const options = { system, logger, engine: new Engine(socket, system), owner: ownerIn(dataDir, system) };
  if (needsGuardian === true) startGuardian({ socket, owner: options.owner }, logger);
  writeCleanupScript(socket, options.owner, logger);
  const watch = new EngineWatch(options);
  await watch.check(limits.engineHelloMs);
  return containerExecutor({ ...options, watch, folders: mounts, capabilities });
}

/** Removes the containers of an exited worker that used this data directory. */
export async function removeContainersOf(dataDir: string, socket: string, system: System): Promise<void> {
  const owner = ownerIn(dataDir, system);
  await removeContainers((labels) => isOrphan(labels, owner, false), socket, system);
}

export async function removeContainers(matches: (labels: Labels) => boolean, socket: string, system: System): Promise<void> {
  const engine = new Engine(socket, system);
  if (!(await engine.answers(limits.engineAnswerMs))) return;
  const containers = (await listContainers(engine)).filter(({ labels }) => matches(labels));
  await Promise.allSettled(containers.map(({ id }) => removeContainer(engine, id)));
}

export function usualSocket(env = process.env, exists = existsSync): string {
  const docker = "/var/run/docker.sock";
  const own = env["XDG_RUNTIME_DIR"] === undefined ? [] : [`${env["XDG_RUNTIME_DIR"]}/podman/podman.sock`];
  return [docker, "/run/podman/podman.sock", ...own].find((path) => exists(path)) ?? docker;
}
